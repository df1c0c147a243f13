/** The entries of a direct job, in the memory of one agent. To the code of a job it is a space like any other. */
import type { Agent } from '../../../client/connection/index.ts';
import { makeId } from '../../../client/internal.ts';
import type { Space } from '../../../client/space/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { compareEntries, type JobView, viewJob } from '../../../protocol/job/job-view.ts';
import { limits } from '../../../protocol/limits.ts';
import type { Envelope } from '../../../protocol/messages.ts';

export interface MemorySpace extends Space {
  /** The entries in the order in which this agent got them. */
  readonly log: readonly Envelope[];
  /** Adds an entry at once. The default author is this agent. */
  write(
    message: Parameters<Space['post']>[0],
    author?: { readonly from: Did; readonly name: string },
  ): Envelope;
  add(entries: readonly Envelope[]): void;
  setMembers(members: readonly Did[]): void;
}

/** As many as a node stores of one space. */
const entriesMax = 10_000;

export function createMemorySpace(agent: Agent, id: string, firstMembers: readonly Did[]): MemorySpace {
  const log: Envelope[] = [];
  const ids = new Set<string>();
  const listeners = new Set<() => void>();
  let members = firstMembers;
  let view: JobView | undefined;
  let isNotifying = false;
  let latestAt = 0;

  function changed(): void {
    view = undefined;
    if (isNotifying) return;
    isNotifying = true;
    queueMicrotask(() => {
      isNotifying = false;
      for (const listener of listeners) listener();
    });
  }

  function add(entries: readonly Envelope[]): void {
    for (const entry of entries) {
      if (ids.has(entry.id)) continue;
      if (log.length >= entriesMax) {
        throw new AmpError('AMP-1002', `A job has at most ${entriesMax} entries.`);
      }
      ids.add(entry.id);
      log.push(entry);
      latestAt = Math.max(latestAt, Math.min(entry.at, Date.now() + limits.clockSkewMs));
    }
    if (entries.length > 0) changed();
  }

  const write: MemorySpace['write'] = (message, author = { from: agent.did, name: agent.name }) => {
    // Entries are ordered by time, so an entry must be later than all that its author has seen.
    const at = Math.max(Date.now(), latestAt + 1);
    const entry: Envelope = JSON.parse(
      JSON.stringify({ ...message, ...author, id: makeId(at), at, space: id }),
    );
    add([entry]);
    return entry;
  };

  const needsNode = async (): Promise<never> => {
    throw new AmpError('AMP-1402', 'A direct job has no space on a node.');
  };

  return {
    id,
    log,
    add,
    write,
    isClosed: false,
    digest: needsNode,
    leave: needsNode,
    entries: () => log.toSorted(compareEntries),
    members: () => members,
    setMembers(next) {
      if (String(next) !== String(members)) changed();
      members = next;
    },
    view: () => (view ??= viewJob(log)),
    post: async (message) => write(message).id,
    dissolve: async (reason) => void write({ type: 'dissolve', reason }),
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    forget: () => listeners.clear(),
  };
}
