/**
 * Computes embedding model vectors for queries, and a signed annex for each record that this node announces. If the
 * model fails or is slow, the caller gets the reason and uses the built-in vectors. Vectors of different spaces are
 * never compared.
 */
import type { SealedCapability } from '../../../discovery/capability-record.ts';
import { capabilityKey, capabilityText, examplesOf } from '../../../discovery/capability-record.ts';
import { mixExamples, quantizeDense } from '../../../discovery/embed/index.ts';
import { draftAnnex, type SealedAnnex, sealAnnex } from '../../../discovery/vector-annex.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { EmbedderEvent } from '../../../protocol/ports.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';

/** An embedder that reports when it falls back. */
export interface DenseEmbedder {
  readonly space: string;
  readonly dimensions: number;
  /** `onReady` is called when the model becomes available after the start. */
  start(listener: (event: EmbedderEvent | FellBack) => void, onReady?: () => void): void;
  embed(request: string, texts: readonly string[]): void;
}

interface FellBack {
  readonly type: 'fell-back';
  readonly request: string;
  readonly reason: string;
}

export type QueryVectors = { readonly space: string; readonly vectors: readonly Int8Array[] };

export interface DenseService {
  readonly space: string;
  /**
   * Embeds a capability and calls `done` with its annex. If that fails, `done` is not called and the record has no
   * annex.
   */
  annexFor(capability: SealedCapability, done: (annex: Verified<SealedAnnex>) => void): void;
  /** Cancels a pending annex for this capability, because the agent has supplied its own vector. */
  cancelAnnex(capability: SealedCapability): void;
  /** `done` is called exactly once, after `queryMs` at the latest. */
  queryVectors(
    texts: readonly string[],
    done: (vectors: QueryVectors | { readonly reason: string }) => void,
  ): void;
  /** Embeds texts without the cache, so that no trace of them is stored. The vectors are `undefined` if the model fails. */
  embedUncached(texts: readonly string[], done: Embedded): void;
  /** The vector of a text that was embedded before, if it is still kept. */
  keptVector(text: string): Int8Array | undefined;
  /** Stops the service and ignores pending results. */
  stop(): void;
}

/** Time limit for embedding a query, kept short because a user is waiting. */
const queryMs = 3_000;

/** The delay before capabilities are embedded again after the model has failed. */
const retryMs = 30_000;
/** The on-disk vector cache. The digest of space and text selects one of 65,536 rows, and overwrites it. */
const keptBucket = 'model-vector-1';
const digestBytes = 16;

type Embedded = (vectors: readonly Int8Array[] | undefined) => void;

export function createDenseService(core: PeerCore, embedder: DenseEmbedder): DenseService {
  const waiting = new Map<string, Embedded>();
  /**
   * The latest record of each capability that has no annex yet. One record is embedded at a time, so queries get
   * their turn.
   */
  const unsigned = new Map<string, Parameters<DenseService['annexFor']>>();
  /** Rows that the store does not show before this turn's commit. */
  const uncommitted = new Map<string, Int8Array>();
  let isSigning = false;
  let isWaitingToRetry = false;
  let requestCount = 0;
  let isStopped = false;

  embedder.start(onEvent, () => {
    if (isWaitingToRetry) after(0, 'annex', signNext);
  });

  function onEvent(event: EmbedderEvent | FellBack): void {
    if (isStopped) return;
    const done = waiting.get(event.request);
    waiting.delete(event.request);
    if (event.type === 'embedded') return done?.(event.vectors.map(quantizeDense));
    core.note({ kind: 'embedder-failed', space: embedder.space, reason: event.reason.slice(0, 200) });
    done?.(undefined);
  }

  function placeOf(text: string): { readonly key: string; readonly digest: Uint8Array } {
    const digest = core.keys.hash(utf8(`${embedder.space}\n${text}`)).subarray(0, digestBytes);
    return { key: toHex(digest.subarray(0, 2)), digest };
  }

  function keptVector(text: string): Int8Array | undefined {
    const { key, digest } = placeOf(text);
    const row = core.store.get(keptBucket, key);
    const isKept = row instanceof Uint8Array && digest.every((byte, at) => row[at] === byte);
    return isKept ? Int8Array.from(row.subarray(digestBytes)) : uncommitted.get(text);
  }

  function keep(text: string, vector: Int8Array): Int8Array {
    const { key, digest } = placeOf(text);
    core.turn.persist(keptBucket, key, Uint8Array.from([...digest, ...vector]));
    uncommitted.set(text, vector);
    core.turn.afterCommit(() => uncommitted.delete(text));
    return vector;
  }

  /** Embeds the texts that are not cached. If all are cached, `done` is called synchronously. */
  function embed(texts: readonly string[], done: Embedded): void {
    const kept = texts.map(keptVector);
    const missing = texts.filter((_, at) => kept[at] === undefined);
    const finish: Embedded = (made) =>
      done(made && texts.map((text, at) => kept[at] ?? keep(text, made[missing.indexOf(text)]!)));
    if (missing.length === 0) return finish([]);
    embedUncached(missing, finish);
  }

  function embedUncached(texts: readonly string[], done: Embedded): void {
    const request = `dense/${++requestCount}`;
    waiting.set(request, done);
    embedder.embed(request, texts);
  }

  function signNext(): void {
    const [next] = unsigned;
    isSigning = next !== undefined;
    isWaitingToRetry = false;
    if (next === undefined || isStopped) return;
    const [key, wanted] = next;
    const [capability, done] = wanted;
    const { body } = capability;
    embed([capabilityText(body), ...examplesOf(body)], ([own, ...examples] = []) => {
      const vector = own && examples.length > 0 ? quantizeDense(mixExamples(own, examples)) : own;
      isWaitingToRetry = vector === undefined;
      const isLatest = unsigned.get(key) === wanted;
      if (isLatest) unsigned.delete(key);
      if (isLatest && body.expiresAt > core.clock.nowMs()) {
        // Requeue at the end, so that a text that always fails does not block the others.
        if (vector === undefined) unsigned.set(key, wanted);
        else done(sealAnnex(draftAnnex(capability, embedder.space, vector), core.keys));
      }
      after(vector === undefined ? retryMs : 0, 'annex', signNext);
    });
  }

  function after(ms: number, timer: string, act: () => void): void {
    core.timers.apply('dense', { type: 'set-timer', timer, dueAtMs: core.clock.nowMs() + ms }, act);
  }

  return {
    get space() {
      return embedder.space;
    },
    keptVector,
    embedUncached,
    annexFor(capability, done) {
      const key = capabilityKey(capability.body);
      if (capability.body.withdrawn === true) unsigned.delete(key);
      else unsigned.set(key, [capability, done]);
      if (!isSigning) signNext();
    },
    cancelAnnex: ({ body }) => void unsigned.delete(capabilityKey(body)),
    queryVectors(texts, done) {
      const timer = `query/${++requestCount}`;
      let isLate = false;
      after(queryMs, timer, () => {
        isLate = true;
        done({ reason: 'embedder-slow' });
      });
      embed(texts, (vectors) => {
        if (isLate) return;
        core.timers.apply('dense', { type: 'cancel-timer', timer }, () => undefined);
        done(vectors === undefined ? { reason: 'embedder-failed' } : { space: embedder.space, vectors });
      });
    },
    stop() {
      isStopped = true;
      waiting.clear();
    },
  };
}
