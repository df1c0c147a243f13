/** What a requester can follow of its job, which may start as a direct job and go on in a space. */
import type { Space } from '../../../../client/space/index.ts';

export interface JobLog extends Pick<Space, 'id' | 'entries' | 'view' | 'members' | 'onChange'> {
  /** The job's space is on the node, so it has a knowledge graph. */
  readonly isStored: boolean;
}

/** Returns a function to call with each space of one job. The first call passes the log to `onLog`. */
export function createJobLog(...listenersOfLog: readonly (((log: JobLog) => void) | undefined)[]) {
  const listeners = new Set<() => void>();
  const notify = () => listeners.forEach((listener) => void listener());
  let current: { readonly space: Space; readonly isStored: boolean; stop(): void } | undefined;
  return (space: Space, isStored: boolean): void => {
    const earlier = current;
    earlier?.stop();
    current = { space, isStored, stop: space.onChange(notify) };
    if (earlier !== undefined) return notify();
    const log: JobLog = {
      id: space.id,
      get isStored() {
        return current!.isStored;
      },
      entries: () => current!.space.entries(),
      view: () => current!.space.view(),
      members: () => current!.space.members(),
      onChange(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
    for (const onLog of listenersOfLog) onLog?.(log);
  };
}
