/** An embedder that answers by a promise, behind the `Embedder` port, which answers by an event. */
import type { Embedder, EmbedderEvent } from '../../../protocol/ports.ts';

export interface PromisedEmbedderInit {
  readonly space: string;
  readonly dimensions: number;
  /** Returns one unit vector per text, or rejects. */
  readonly embedAll: (texts: readonly string[], signal: AbortSignal) => Promise<readonly Float32Array[]>;
  /** The same for a long backlog. @default embedAll */
  readonly embedInBackground?: PromisedEmbedderInit['embedAll'];
  readonly close?: () => Promise<void> | void;
}

/** An embedder with resources that must be released. */
export interface StoppableEmbedder extends Embedder {
  /** The same as `embed`, for callers that can await. */
  embedAll(texts: readonly string[]): Promise<readonly Float32Array[]>;
  /** The same for a long backlog. A local model then uses idle cores, and does not delay other requests. */
  embedInBackground(texts: readonly string[]): Promise<readonly Float32Array[]>;
  /** Cancel what is under way (its requests get `embed-failed`) and free the model. May be called twice. */
  stop(): Promise<void>;
}

/** Requests under way at once; more are answered `embed-failed` at once (judgement: a node's own agents). */
const requestsMax = 256;

export function createPromisedEmbedder(init: PromisedEmbedderInit): StoppableEmbedder {
  const aborter = new AbortController();
  let listener: ((event: EmbedderEvent) => void) | undefined;
  let underWay = 0;
  let closing: Promise<void> | undefined;

  const answer = async (
    texts: readonly string[],
    embedAll = init.embedAll,
  ): Promise<readonly Float32Array[]> => {
    if (aborter.signal.aborted) throw new Error('the embedder is stopped');
    if (underWay > requestsMax) throw new Error(`more than ${requestsMax} requests are under way`);
    const vectors = await embedAll(texts, aborter.signal);
    if (vectors.length !== texts.length || vectors.some(({ length }) => length !== init.dimensions)) {
      throw new Error(`the model returned vectors that are not in the vector space ${init.space}`);
    }
    return vectors;
  };
  return {
    space: init.space,
    dimensions: init.dimensions,
    embedAll: (texts) => answer(texts),
    embedInBackground: (texts) => answer(texts, init.embedInBackground),
    start(next) {
      listener = next;
    },
    embed(request, texts) {
      underWay++;
      answer([...texts])
        .then(
          (vectors): EmbedderEvent => ({ type: 'embedded', request, vectors }),
          (error: unknown): EmbedderEvent => ({ type: 'embed-failed', request, reason: textOf(error) }),
        )
        .then((event) => {
          underWay--;
          listener?.(event);
        })
        .catch((error: unknown) => queueMicrotask(() => throwAgain(error)));
    },
    stop() {
      aborter.abort(new Error('the embedder is stopped'));
      closing ??= Promise.resolve(init.close?.());
      return closing;
    },
  };
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A listener that throws is a broken invariant: it must surface, not end as a lost promise. */
function throwAgain(error: unknown): never {
  throw error;
}
