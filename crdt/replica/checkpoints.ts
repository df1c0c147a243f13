/** Applies checkpoints. Earlier epochs are dropped once the replica has their successor up to the named head. */
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import type { Checkpoint } from '../frames/checkpoint.ts';
import { checkpointBucket } from './frame-rows.ts';
import { type AuthorState, epochCostBytes, type ReplicaState } from './replica-state.ts';
import { touch } from './sync.ts';

export function admitCheckpoint(state: ReplicaState, checkpoint: Checkpoint, isOwn = false): undefined {
  const { mesh, space } = state.settings;
  if (checkpoint.mesh !== mesh || checkpoint.space !== space) return state.ignore('wrong-space');
  if (!state.components.membership.isKnown(checkpoint.author)) return state.ignore('unknown-author');
  const { author, key, at, next } = checkpoint;
  if (key !== undefined && state.components.membership.maySign(author, key, at) !== 'yes') {
    return state.ignore('not-a-writer');
  }
  const known = state.author(author);
  if (isKnown(known, checkpoint)) return state.ignore('duplicate');
  if (!isOwn && !state.spend(known, epochCostBytes, true)) return state.ignore('over-quota');
  storeCheckpoint(known, checkpoint);
  const value = toCanonicalJson(checkpoint);
  state.effects.push({
    type: 'persist',
    bucket: checkpointBucket,
    key: `${space}/${author}/${next.epoch}/${next.head}`,
    value,
  });
  applyCheckpoints(state, known, next.epoch);
}

function isKnown(author: AuthorState, { sig, next, supersedes }: Checkpoint): boolean {
  const isWaiting = author.unapplied?.get(next.epoch)?.some((checkpoint) => checkpoint.sig === sig) === true;
  return isWaiting || supersedes.every(({ epoch }) => author.replaced?.has(epoch));
}

export function storeCheckpoint(author: AuthorState, checkpoint: Checkpoint): undefined {
  const { epoch } = checkpoint.next;
  author.unapplied ??= new Map();
  author.unapplied.set(epoch, [...(author.unapplied.get(epoch) ?? []), checkpoint]);
}

/** Applies the checkpoints whose copy in `epoch` is complete, and then the checkpoints whose copies they replace. */
export function applyCheckpoints(state: ReplicaState, author: AuthorState, epoch: string): undefined {
  const { unapplied } = author;
  if (!unapplied?.has(epoch)) return;

  function isComplete({ next }: Checkpoint): boolean {
    // Nobody serves a copy that was replaced in turn.
    if (author.replaced?.has(next.epoch)) return true;

    const log = author.epochs.get(next.epoch);
    return log !== undefined && next.seq <= (log.cutAt ?? next.seq) && log.hasName(next.seq, next.head);
  }

  const due = [epoch];
  for (const copy of due) {
    const { complete = [], waiting } = Object.groupBy(unapplied.get(copy) ?? [], (checkpoint) =>
      isComplete(checkpoint) ? 'complete' : 'waiting',
    );
    if (waiting === undefined) unapplied.delete(copy);
    else unapplied.set(copy, waiting);

    for (const checkpoint of complete) {
      supersede(state, author, checkpoint);
      due.push(...checkpoint.supersedes.map((head) => head.epoch));
    }
  }
}

function supersede(state: ReplicaState, author: AuthorState, checkpoint: Checkpoint): undefined {
  author.replaced ??= new Set();
  author.checkpoints ??= new Map();
  for (const { epoch } of checkpoint.supersedes) {
    author.replaced.add(epoch);
    if (!author.checkpoints.has(epoch)) author.checkpoints.set(epoch, checkpoint);
  }

  // All epochs end before any change is reported, so that no overwritten value shows in between.
  const logs = checkpoint.supersedes.flatMap(({ epoch }) => author.epochs.get(epoch) ?? []);
  const slots = logs.flatMap((log) => [...log.index.entries()]);
  for (const log of logs) {
    touch(state, log);
    log.isSuperseded = true;
    log.stored?.supersede();
  }

  state.reportChanges(author, slots);
  for (const { epoch } of logs) author.epochs.delete(epoch);
}
