/**
 * Opens the configured embedder. While it is loading, and whenever it fails, the built-in embedder answers instead;
 * each such answer is marked as `fell-back`.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { BuiltinEmbedder } from '../../../discovery/embed/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Clock, EmbedderEvent } from '../../../protocol/ports.ts';
import type { EmbeddingsClientInit } from './embeddings-client.ts';
import { type DownloadProgress, findModelFiles } from './model-files.ts';
import type { StoppableEmbedder } from './promised-embedder.ts';
import { openRemoteEmbedder } from './remote-embedder.ts';
import { defaultModelHome, openSentenceEmbedder, type SentenceEmbedderInit } from './sentence-embedder.ts';
import { isSentenceModelInstalled, type SentenceModelKind, sentenceModels } from './sentence-model.ts';
import { openTransformersEmbedder, type TransformersEmbedderInit } from './transformers-embedder.ts';

export type EmbedderChoice =
  | { readonly kind: 'builtin' }
  /** `auto` is the English model, if ONNX Runtime is installed. */
  | { readonly kind: SentenceModelKind; readonly modelsFolder?: string }
  | ({ readonly kind: 'remote' } & EmbeddingsClientInit)
  | ({ readonly kind: 'transformers' } & TransformersEmbedderInit);

export interface OpenEmbedderComponents {
  /** Answers when the chosen one fails. */
  readonly builtin: BuiltinEmbedder;
  readonly clock: Pick<Clock, 'defer'>;
  readonly log: Pick<EmbedderLog, 'warn'>;
  readonly onProgress?: (progress: DownloadProgress) => void;
  readonly fetchFromPeer?: SentenceEmbedderInit['fetchFromPeer'];
  /** An attempt to open the embedder failed after `openEmbedder` had returned. */
  readonly onFailure?: (reason: string) => void;
}

/** Structured: facts first, then a sentence, as pino takes them. */
export interface EmbedderLog {
  warn(facts: object, message: string): void;
}

/** The chosen embedder failed on this request; the vectors are of `space`, never of the chosen space. */
export interface FellBack {
  readonly type: 'fell-back';
  readonly request: string;
  readonly chosenSpace: string;
  readonly space: string;
  readonly reason: string;
  readonly vectors: readonly Float32Array[];
}

/** An embedder that always returns vectors, and always labels them with the embedding space that produced them. */
export interface FallbackEmbedder {
  /** The chosen space; the built-in one as long as the chosen embedder could not be opened. */
  readonly space: string;
  readonly dimensions: number;
  /** Whether a model was chosen, though it may not answer yet. */
  readonly hasModel: boolean;
  /** Why the chosen embedder is not available now, if so. */
  readonly openFailure: string | undefined;
  /** `onReady` is called when the chosen embedder becomes available after the start. */
  start(listener: (event: EmbedderEvent | FellBack) => void, onReady?: () => void): void;
  embed(request: string, texts: readonly string[]): void;
  /** Tries a failed download again, because a new neighbour may have the model. */
  retryDownload(): void;
  stop(): Promise<void>;
}

/** How long node startup waits for an embeddings service. If it responds later, it is used from then on. */
const openMs = 1_500;
/** After a failure to open the service, the first request after this long tries again. */
const reopenMs = 5_000;
/** A failed download is tried again less often. */
const redownloadMs = 300_000;

/** Open the chosen embedder; never throws because of it. */
export async function openEmbedder(
  { builtin, clock, log, onProgress, onFailure, fetchFromPeer }: OpenEmbedderComponents,
  choice: EmbedderChoice,
): Promise<FallbackEmbedder> {
  const hasModel = choice.kind === 'auto' ? isSentenceModelInstalled() : choice.kind !== 'builtin';
  const stopping = new AbortController();
  const waiting = new Map<string, readonly string[]>();
  let listener: ((event: EmbedderEvent | FellBack) => void) | undefined;
  let onReady: (() => void) | undefined;
  /** Set after startup. A failure during startup is reported by the warning below instead. */
  let reportLateFailure: OpenEmbedderComponents['onFailure'];
  let chosen: StoppableEmbedder | undefined;
  let failure = hasModel ? 'it has not answered yet' : 'no model is chosen';
  let reopenAtMs = Number.POSITIVE_INFINITY;
  /** Whether `retryDownload` was called during the current attempt to open. */
  let isRetryWanted = false;

  async function open(): Promise<void> {
    reopenAtMs = Number.POSITIVE_INFINITY;
    isRetryWanted = false;
    try {
      chosen = await openModelEmbedder(choice, { signal: stopping.signal, onProgress, fetchFromPeer });
      chosen.start(answer);
      if (stopping.signal.aborted) await chosen.stop();
      else onReady?.();
    } catch (error) {
      failure = error instanceof Error ? error.message : String(error);
      reopenAtMs = Date.now() + (choice.kind === 'remote' ? reopenMs : redownloadMs);
      if (stopping.signal.aborted) return;
      if (isRetryWanted) await open();
      else reportLateFailure?.(failure);
    }
  }

  function answer(event: EmbedderEvent): void {
    const texts = waiting.get(event.request) ?? [];
    waiting.delete(event.request);
    if (event.type === 'embedded') return listener?.(event);
    const { request, reason } = event;
    const facts = { request, chosenSpace: chosen?.space ?? choice.kind, space: builtin.space, reason };
    log.warn(facts, 'embedder failed, answered by built-in');
    listener?.({ type: 'fell-back', ...facts, vectors: texts.map((text) => builtin.embed(text)) });
  }

  if (hasModel && needsDownload(choice)) {
    failure = 'the model is being downloaded';
    void open();
  } else if (hasModel) {
    await Promise.race([open(), sleep(openMs, undefined, { ref: false })]);
  }

  reportLateFailure = onFailure;
  if (hasModel && chosen === undefined) {
    log.warn(
      { embedder: choice.kind, space: builtin.space, reason: failure },
      'embedder unavailable, using built-in',
    );
  }
  return {
    get space() {
      return (chosen ?? builtin).space;
    },
    get dimensions() {
      return (chosen ?? builtin).dimensions;
    },
    hasModel,
    get openFailure() {
      return hasModel && chosen === undefined ? failure : undefined;
    },
    start(next, ready) {
      listener = next;
      onReady = ready;
    },
    embed(request, texts) {
      waiting.set(request, [...texts]);
      if (chosen !== undefined) return chosen.embed(request, texts);
      if (Date.now() >= reopenAtMs) void open();
      clock.defer(() => answer({ type: 'embed-failed', request, reason: failure }));
    },
    retryDownload() {
      if (!hasModel || chosen !== undefined || !needsDownload(choice)) return;
      if (reopenAtMs === Number.POSITIVE_INFINITY) isRetryWanted = true;
      else void open();
    },
    async stop() {
      stopping.abort();
      await chosen?.stop();
    },
  };
}

/**
 * Opens the chosen model without a fallback.
 * @throws AmpError AMP-1690
 */
export async function openModelEmbedder(
  choice: EmbedderChoice,
  init: Pick<SentenceEmbedderInit, 'signal' | 'onProgress' | 'fetchFromPeer'> = {},
): Promise<StoppableEmbedder> {
  if (choice.kind === 'builtin') throw new AmpError('AMP-1690', 'No embedding model is chosen.');
  if (choice.kind === 'remote') return openRemoteEmbedder(choice, init.signal);
  if (choice.kind === 'transformers') return openTransformersEmbedder(choice);
  if (!isSentenceModelInstalled()) {
    throw new AmpError('AMP-1690', 'The optional package onnxruntime-node is not installed.');
  }
  return openSentenceEmbedder({ ...choice, ...init });
}

function needsDownload(choice: EmbedderChoice): boolean {
  if ((choice.kind !== 'auto' && choice.kind !== 'multilingual') || choice.modelsFolder !== undefined) {
    return false;
  }
  return findModelFiles(sentenceModels[choice.kind], { home: defaultModelHome() }) === undefined;
}
