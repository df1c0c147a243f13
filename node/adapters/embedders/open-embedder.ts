/**
 * Opens the embedder that the configuration chose. When it fails, at the start or later, the built-in one
 * answers instead, and that is said aloud: an event of its own kind, and a line in the log.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { BuiltinEmbedder } from '../../../discovery/embed/index.ts';
import type { Clock, EmbedderEvent } from '../../../protocol/ports.ts';
import type { EmbeddingsClientInit } from './embeddings-client.ts';
import type { StoppableEmbedder } from './promised-embedder.ts';
import { openRemoteEmbedder } from './remote-embedder.ts';
import { openSentenceEmbedder } from './sentence-embedder.ts';
import { isSentenceModelInstalled } from './sentence-model.ts';
import { openTransformersEmbedder, type TransformersEmbedderInit } from './transformers-embedder.ts';

export type EmbedderChoice =
  | { readonly kind: 'builtin' }
  /** The sentence model where it is installed. */
  | { readonly kind: 'auto' }
  | ({ readonly kind: 'remote' } & EmbeddingsClientInit)
  | ({ readonly kind: 'transformers' } & TransformersEmbedderInit);

export interface OpenEmbedderComponents {
  /** Answers when the chosen one fails. */
  readonly builtin: BuiltinEmbedder;
  readonly clock: Pick<Clock, 'defer'>;
  readonly log: Pick<EmbedderLog, 'warn'>;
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

/** An embedder that never leaves a request without vectors and never passes off one space as another. */
export interface FallbackEmbedder {
  /** The chosen space; the built-in one as long as the chosen embedder could not be opened. */
  readonly space: string;
  readonly dimensions: number;
  /** Whether a model was chosen, though it may not answer yet. */
  readonly hasModel: boolean;
  /** Why the chosen embedder could not be opened, if so. */
  readonly openFailure: string | undefined;
  start(listener: (event: EmbedderEvent | FellBack) => void): void;
  embed(request: string, texts: readonly string[]): void;
  stop(): Promise<void>;
}

/** The start of a node waits so long for a service; one that answers later is used from then on. Judgement. */
const openMs = 1_500;
/** A service that could not be opened is tried again by the first request after so long. */
const reopenMs = 5_000;

/** Open the chosen embedder; never throws because of it. */
export async function openEmbedder(
  { builtin, clock, log }: OpenEmbedderComponents,
  choice: EmbedderChoice,
): Promise<FallbackEmbedder> {
  const hasModel = choice.kind === 'auto' ? isSentenceModelInstalled() : choice.kind !== 'builtin';
  const stopping = new AbortController();
  const waiting = new Map<string, readonly string[]>();
  let listener: ((event: EmbedderEvent | FellBack) => void) | undefined;
  let chosen: StoppableEmbedder | undefined;
  let failure = hasModel ? 'it has not answered yet' : 'no model is chosen';
  let reopenAtMs = Number.POSITIVE_INFINITY;

  async function open(): Promise<void> {
    reopenAtMs = Number.POSITIVE_INFINITY;
    try {
      chosen = await openChosen(choice, stopping.signal);
      chosen.start(answer);
    } catch (error) {
      failure = error instanceof Error ? error.message : String(error);
      reopenAtMs = Date.now() + reopenMs;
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

  if (choice.kind === 'remote') await Promise.race([open(), sleep(openMs, undefined, { ref: false })]);
  else if (hasModel) await open();
  const openFailure = hasModel && chosen === undefined ? failure : undefined;
  if (openFailure !== undefined)
    log.warn(
      { embedder: choice.kind, space: builtin.space, reason: openFailure },
      'embedder unavailable, using built-in',
    );
  return {
    get space() {
      return (chosen ?? builtin).space;
    },
    get dimensions() {
      return (chosen ?? builtin).dimensions;
    },
    hasModel,
    openFailure,
    start(next) {
      listener = next;
    },
    embed(request, texts) {
      waiting.set(request, [...texts]);
      if (chosen !== undefined) return chosen.embed(request, texts);
      if (Date.now() >= reopenAtMs) void open();
      clock.defer(() => answer({ type: 'embed-failed', request, reason: failure }));
    },
    async stop() {
      stopping.abort();
      await chosen?.stop();
    },
  };
}

async function openChosen(choice: EmbedderChoice, signal: AbortSignal): Promise<StoppableEmbedder> {
  if (choice.kind === 'remote') return openRemoteEmbedder(choice, signal);
  return choice.kind === 'transformers' ? openTransformersEmbedder(choice) : openSentenceEmbedder();
}
