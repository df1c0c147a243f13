import type { CapabilityAnnouncement } from './agent-types.ts';

/** Tracks the agent's capabilities by name, to announce them at each join. */
export function createAnnouncements(given: readonly CapabilityAnnouncement[]) {
  const known = new Map<string, readonly CapabilityAnnouncement[]>();
  const add = (announcement: CapabilityAnnouncement): void => {
    const name = announcement.capability ?? 'main';
    known.set(name, [announcement, ...(known.get(name) ?? []).slice(0, 1)]);
  };
  given.forEach(add);
  return {
    add,
    remove: (name: string) => void known.delete(name),
    /** Drops an announcement that the node rejected, and reverts to the previous version if there is one. */
    refused(name: string) {
      const [, before] = known.get(name) ?? [];
      if (before === undefined) known.delete(name);
      else known.set(name, [before]);
    },
    list: () => [...known.values()].map(([newest]) => newest!),
  };
}
