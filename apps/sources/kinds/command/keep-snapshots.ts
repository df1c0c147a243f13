/** Keeps the recent outputs of a command that describes a state, so that a later question can ask what changed. */
import { hash } from 'node:crypto';
import type { AgentStore } from '../../../../client/connection/index.ts';
import { listStateLines, pastCount, type Snapshot } from '../../scan/collectors/compare-snapshots.ts';

/** A day, if the state changes every five minutes. */
const snapshotsMax = 288;
const storedCharsMax = 8 * 2 ** 20;
export const snapshotCharsMax = 2 ** 20;
const recentCount = 24;
const bucket = 'source-snapshots-1';

/** The snapshots of another command under the same name are deleted. */
export function keepSnapshots(
  store: AgentStore,
  words: readonly string[],
  mask: (text: string) => Promise<string>,
) {
  const prefix = `${hash('sha256', JSON.stringify(words)).slice(0, 12)} `;
  const snapshots: Snapshot[] = [];
  for (const key of store.keys(bucket).toSorted()) {
    if (key.startsWith(prefix)) {
      snapshots.push({ at: Number(key.slice(prefix.length)), text: store.load(bucket, key)! });
    } else {
      store.save(bucket, key, null);
    }
  }

  const states = new WeakMap<Snapshot, string>();
  function stateOf(snapshot: Snapshot): string {
    if (!states.has(snapshot)) {
      states.set(snapshot, hash('sha256', [...listStateLines(snapshot).keys()].join('\n')));
    }
    return states.get(snapshot)!;
  }

  /** Older snapshots that differ only in values go first, so that ages and counters do not push out the edits. */
  function dropOne(): void {
    const alike = snapshots
      .slice(0, -recentCount)
      .findIndex((snapshot, at) => at > 0 && stateOf(snapshot) === stateOf(snapshots[at - 1]!));
    const [dropped] = snapshots.splice(Math.max(0, alike), 1);
    store.save(bucket, `${prefix}${dropped!.at}`, null);
  }

  const isFull = () =>
    snapshots.length > snapshotsMax ||
    snapshots.reduce((sum, { text }) => sum + text.length, 0) > storedCharsMax;

  /** Masks the stored snapshots again, because they may have been stored under other rules. */
  async function maskStored(): Promise<void> {
    for (const [position, { at, text: stored }] of snapshots.entries()) {
      const text = await mask(stored);
      snapshots[position] = { at, text };
      if (text !== stored) store.save(bucket, `${prefix}${at}`, text);
    }
  }
  let masking: Promise<void> | undefined;

  return {
    /** Call `add` first. */
    list: (): readonly Snapshot[] => snapshots,
    /** Stores a masked output. An unchanged one is stored a few times, which shows that its values are steady. */
    async add(text: string): Promise<void> {
      masking ??= maskStored();
      await masking;
      const snapshot = { at: Date.now(), text };
      if (snapshots.slice(-pastCount).filter((snapshot) => snapshot.text === text).length === pastCount) {
        return;
      }

      snapshots.push(snapshot);
      store.save(bucket, `${prefix}${snapshot.at}`, text);
      while (isFull()) dropOne();
    },
  };
}
