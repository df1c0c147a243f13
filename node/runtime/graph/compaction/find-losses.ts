/**
 * Finds the entries of a replaced epoch that its checkpoint has dropped. Releases up to 0.9.0 signed checkpoints after
 * incomplete copies, and for epochs whose last frames they had not seen.
 */
import { copyTimesKey, isCheckedCopy } from '../../../../crdt/frames/index.ts';
import { type EditHistory, entityId } from '../../../../crdt/graph/index.ts';
import type { EntryChange } from '../../../../crdt/index.ts';
import {
  checkpointBucket,
  frameBucket,
  frameRowKey,
  readCheckpointRow,
  spaceRange,
} from '../../../../crdt/replica/index.ts';
import { hasExpired } from '../../../../crdt/texts/index.ts';
import { strengthAt, vanishedBelow } from '../../../../crdt/traces/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import type { PeerCore } from '../../core/index.ts';
import type { MemorySpace } from '../memory-space.ts';
import { type ReplacedEpoch, readWrites } from './replaced-epochs.ts';

export interface Loss {
  readonly key: string;
  /** A write of the key at this time or later ends the loss. For a restorable entry, it is the original time. */
  readonly at: number;
  /**
   * - `restorable`: nothing has changed the entry since.
   * - `uncertain`: this node lacks frames that may have changed it.
   * - `diverged`: its author has gone on without it, as with a counter that began again at 0.
   */
  readonly state: 'restorable' | 'uncertain' | 'diverged';
}

/** Each write of a counter or a set builds on the one before. */
export const isCumulative = (key: string) => /^c\/(counter|set|lww)\//.test(key);
/** Authors delete traces and a document's updates all the time, so their absence proves nothing. */
const isOftenDeleted = (key: string) => /^[dy]\//.test(key);

function lastSeqOf({ checkpoint, epoch }: ReplacedEpoch): number {
  return checkpoint.supersedes.find((head) => head.epoch === epoch)!.seq;
}

function hasFrame(
  { store }: PeerCore,
  { checkpoint, author }: ReplacedEpoch,
  epoch: string,
  seq: number,
): boolean {
  return store.get(frameBucket, frameRowKey(checkpoint.space, author, epoch, seq)) !== undefined;
}

export function mayHaveLosses(core: PeerCore, replaced: ReplacedEpoch): boolean {
  return (
    !isCheckedCopy(replaced.checkpoint) || hasFrame(core, replaced, replaced.epoch, lastSeqOf(replaced) + 1)
  );
}

/** The last write of each key in an epoch. */
export function readEntries(core: PeerCore, space: MemorySpace, { author, epoch }: ReplacedEpoch) {
  return new Map(readWrites(core, space, author, epoch).map((write) => [write.key, write]));
}

export function findLosses(core: PeerCore, space: MemorySpace, replaced: ReplacedEpoch): Loss[] {
  const { author, checkpoint } = replaced;
  const { next, supersedes } = checkpoint;
  const lastSeq = lastSeqOf(replaced);

  const copied = new Set<string>();
  for (const { key, mark } of readWrites(core, space, author, next.epoch)) {
    if (mark.seq > next.seq) break;
    copied.add(key);
  }

  const uncopied = [...readEntries(core, space, replaced).values()]
    .filter(({ key, mark }) => {
      const isCopied = () => isCheckedCopy(checkpoint) || copied.has(key);
      return mark.seq > lastSeq || !isCopied();
    })
    .filter((entry) => isAlive(entry, core.clock.nowMs()));
  if (uncopied.length === 0) return [];

  const history = space.history();
  const isRedated = createRedatingTest(core, space, author);
  const hasAllFrames = [next, ...supersedes].every(({ epoch, seq }) => hasFrame(core, replaced, epoch, seq));

  function judge(entry: EntryChange): Loss | undefined {
    const { key, value, mark } = entry;
    const isUnseen = mark.seq > lastSeq;
    const writes = history.versions(entry).filter((version) => !isRedated(version));

    const later = writes.find((write) => write.mark.at > mark.at);
    if (later !== undefined) {
      const hasRestarted = isCumulative(key) && hasAllFrames && !isUnseen && later.mark.at >= checkpoint.at;
      return hasRestarted ? { key, at: mark.at, state: 'diverged' } : undefined;
    }

    // A copy hides the entry. It may repeat an earlier write, or a later one that never came here.
    const current = space.replica.entry(author, key);
    if (current !== undefined && current.mark.at > mark.at) {
      const differs = isUnseen && JSON.stringify(current.value) !== JSON.stringify(value);
      return differs ? { key, at: current.mark.at + 1, state: 'uncertain' } : undefined;
    }

    if (isRetracted(entry, history)) return undefined;
    const at = (isRedated(entry) ? (writes.at(-1) ?? entry) : entry).mark.at;
    if (isUnseen || hasAllFrames) {
      return { key, at, state: hasNewerValue(space, entry) ? 'diverged' : 'restorable' };
    }
    return isOftenDeleted(key) ? undefined : { key, at, state: 'uncertain' };
  }

  return uncopied.flatMap((entry) => judge(entry) ?? []);
}

/** What is left of a loss now. */
export function reviewLoss(space: MemorySpace, author: Did, loss: Loss): Loss | undefined {
  const { key, at, state } = loss;
  if (key.startsWith('e/') && space.texts.isErased(entityId(author, key))) return undefined;

  const current = space.replica.entry(author, key);
  return state === 'diverged' || current === undefined || current.mark.at < at ? loss : undefined;
}

/** Whether a claim's author has since claimed a value for the same subject and predicate. */
export function hasNewerValue({ texts, graph }: MemorySpace, entry: EntryChange): boolean {
  if (!entry.key.startsWith('e/')) return false;

  const { subject, predicate, value } = fieldsOf(texts.open(entry).value);
  if (typeof subject !== 'string' || typeof predicate !== 'string' || value === undefined) return false;
  if (graph.view.policy.multiValued?.includes(predicate)) return false;

  const newer = {
    subject,
    predicate,
    hasValue: true,
    authors: [entry.author],
    writtenAfterMs: entry.mark.at,
  } as const;
  return graph.view.nodes.select(newer, 1).length > 0;
}

function isAlive({ key, value }: EntryChange, nowMs: number): boolean {
  if (value === undefined || key === copyTimesKey || hasExpired(value, nowMs)) return false;
  return !key.startsWith('d/') || Math.abs(strengthAt(Object(value), nowMs)) >= vanishedBelow;
}

function isRetracted({ author, key }: EntryChange, history: EditHistory): boolean {
  return history.versions({ author, key: `x/${key}` }).length > 0;
}

/** Tells the copies of earlier releases, which bear the time of their compaction, from real writes. */
function createRedatingTest({ store }: PeerCore, space: MemorySpace, author: Did) {
  const copies = store
    .scan(checkpointBucket, ...spaceRange(`${space.id}/${author}`), Number.MAX_SAFE_INTEGER)
    .flatMap((row) => readCheckpointRow(row) ?? [])
    .filter((checkpoint) => !isCheckedCopy(checkpoint));
  const lastSeqs = new Map(copies.map(({ next }) => [next.epoch, next.seq]));

  return ({ mark }: EntryChange) => mark.seq <= (lastSeqs.get(mark.epoch) ?? -1);
}
