/** One author's log in a real replica, with scripted epochs, times and checkpoints. */
import { toCopyEpoch } from '../../../crdt/frames/index.ts';
import type { Checkpoint, Edit, EntryChange, Membership, ReplicaEffect } from '../../../crdt/index.ts';
import type { Compaction } from '../../../crdt/replica/index.ts';
import type { PeerCore } from '../../../node/runtime/core/index.ts';
import { readWrites } from '../../../node/runtime/graph/compaction/replaced-epochs.ts';
import type { MemorySpace } from '../../../node/runtime/graph/memory-space.ts';
import { partial } from '../../harness/partial.ts';
import { didOf, everyoneMayWrite, hash, members, mesh, space, TestNode } from '../harness.ts';

export const author = didOf('author');
export const first = 'a'.repeat(32);
export const second = 'b'.repeat(32);
/** The copy of a release up to 0.9.0. */
export const oldCopy = 'c'.repeat(32);
export const copy = toCopyEpoch('d'.repeat(32));

/** The stub of a claim in the log. */
export const expiringAt = (atMs: number) => ({ sealed: `${'t'.repeat(16)}.${'d'.repeat(27)}.9.${atMs}` });

export function ofType<Type extends ReplicaEffect['type']>(effects: readonly ReplicaEffect[], type: Type) {
  return effects.filter((effect) => effect.type === type) as Extract<ReplicaEffect, { type: Type }>[];
}

export class AuthorLog extends TestNode {
  constructor(membership: Partial<Membership> = {}) {
    super('node', { nowMs: 0, membership: { ...everyoneMayWrite, ...membership } });
  }

  /** Writes one frame. Times must rise. */
  write(epoch: string, atMs: number, entries: Record<string, unknown>): this {
    this.nowMs = atMs;
    this.give({ type: 'open-writer', author, freshEpoch: epoch });
    this.edit(
      author,
      Object.entries(entries).map(([key, value]) => ({ key, value }) as Edit),
    );
    return this;
  }

  compact(compaction: Compaction = {}, freshEpoch = copy): this {
    this.give({ type: 'compact-author', author, request: 'c', members, freshEpoch, ...compaction });
    return this;
  }

  /** Receives a checkpoint that replaces the first epoch up to `seq` by the first frame of `next`. */
  replaceFirst(seq: number, next: string, changes: Partial<Checkpoint> = {}): this {
    const head = this.replica.heads().find(({ epoch }) => epoch === next)?.hash;
    const checkpoint = {
      record: 'checkpoint',
      v: 1,
      mesh,
      space,
      author,
      supersedes: [{ epoch: first, seq, head: '0'.repeat(64) }],
      next: { epoch: next, seq: 0, head },
      at: this.nowMs,
      sig: 'A'.repeat(86),
      ...changes,
    };
    this.give({ type: 'checkpoint-received', from: this.node, checkpoint: partial(checkpoint) });
    return this;
  }

  get epochs(): string[] {
    return this.replica.epochsOf(author).map(({ epoch }) => epoch);
  }

  /** Such as `key=value@time`, in the order of writing. */
  listWrites(epoch: string): string[] {
    return [...readWrites(this.toCore(), this.toSpace(), author, epoch)]
      .filter(({ key }) => key !== 't/copied')
      .map(({ key, value, mark }) => `${key}=${value ?? null}@${mark.at}`);
  }

  toCore(more: object = {}): PeerCore {
    const { rows } = this;
    const store = {
      get: (bucket: string, key: string) => rows.buckets.get(bucket)?.get(key),
      scan: (bucket: string, from: string, to: string, limit: number) =>
        rows.scan(bucket, from, to || '~', limit),
    };
    const turn = { persist: rows.write.bind(rows), flush: () => undefined };
    return partial({ mesh, store, turn, keys: { hash }, clock: { nowMs: () => this.nowMs }, ...more });
  }

  toSpace(more: object = {}): MemorySpace {
    const versions = ({ key }: EntryChange): EntryChange[] =>
      [first, second, oldCopy, copy]
        .flatMap((epoch) => [...readWrites(this.toCore(), this.toSpace(), author, epoch)])
        .filter((write) => write.key === key)
        .sort((a, b) => a.mark.at - b.mark.at);
    const texts = { open: (entry: EntryChange) => entry, isErased: () => false, sealOf: () => undefined };
    return partial({ id: space, replica: this.replica, history: () => ({ versions }), texts, ...more });
  }
}
