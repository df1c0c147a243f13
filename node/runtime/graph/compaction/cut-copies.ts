/** A space's owner may remove a member before it has seen that member's last compaction. */
import { findCut, readCut } from '../../../../crdt/exchange/index.ts';
import type { Checkpoint, Replica } from '../../../../crdt/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Members } from '../../../../protocol/records.ts';

/**
 * Whether a removal keeps an epoch that this replica has replaced, and cuts off its copy. The replica must then be built
 * again from its log, or it would show none of that epoch's writes.
 */
export function hasCutCopy(replica: Replica, record: Members | undefined): boolean {
  return (record?.removed ?? []).some(({ agent, lastHead }) => {
    const kept = readCut(lastHead);
    const copy = kept && findLastCheckpoint(replica, agent as Did, kept.epoch)?.next;
    return copy !== undefined && (findCut(record, agent as Did, copy.epoch) ?? copy.seq) < copy.seq;
  });
}

function findLastCheckpoint(replica: Replica, author: Did, epoch: string): Checkpoint | undefined {
  // The set ends a cycle, which a faulty author can sign.
  const epochs = new Set([epoch]);
  let last: Checkpoint | undefined;

  for (const epoch of epochs) {
    const checkpoint = replica.checkpointOf(author, epoch);
    if (checkpoint === undefined) return last;
    last = checkpoint;
    epochs.add(checkpoint.next.epoch);
  }
  return undefined;
}
