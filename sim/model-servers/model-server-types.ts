/** What tests know of a simulated LLM server. This file imports nothing, because its types reach every agent's project. */

export interface SimulatedRequest {
  /** The content of the last message. */
  readonly prompt: string;
  /** The whole body, with `messages`, `max_tokens` and `stream`. */
  readonly body: Readonly<Record<string, unknown>>;
  /** A token has four characters. */
  readonly inputTokens: number;
}

interface ShareLimit {
  readonly tokens?: number | undefined;
  readonly cost?: number | undefined;
}

/** The default speeds are estimates for a model of 8B parameters on one H100. */
export interface SimulatedModelInit {
  /** Servers of the same model form a pool. @default 'simulated' */
  readonly model?: string | undefined;
  /** A text, or a number of tokens of filler. If the request has a JSON Schema, the filler is a value of it. @default 20 */
  readonly reply?: string | number | ((request: SimulatedRequest) => string | number) | undefined;
  /** The calls that the server runs at once. It queues the others. @default 256 */
  readonly slots?: number | undefined;
  /** How fast it writes one reply alone. Each further call slows all of them a little. @default 160 */
  readonly tokensPerSecond?: number | undefined;
  /** How fast it reads prompts that are not cached. @default 25,000 */
  readonly promptTokensPerSecond?: number | undefined;
  /** The size of the KV cache, which holds the running calls and the prefix cache. @default 450,000 */
  readonly cacheTokens?: number | undefined;
  /** The context window. @default 131,072, or the cache's size if that is smaller */
  readonly window?: number | undefined;
  /** After its first token, a stream gets one event in this time. More makes a large pool cheaper to simulate. @default 100 */
  readonly streamIntervalMs?: number | undefined;
  /** It answers further calls with 429 and `retry-after`. A second's calls may come at once. */
  readonly callsPerMinute?: number | undefined;
  /** In US dollars for a million tokens. */
  readonly price?:
    | { readonly in: number; readonly out: number; readonly cacheRead?: number | undefined }
    | undefined;
  /** A provider runs it, so it has no `/metrics`, and outlives the sharing machine. @default whether it has a price */
  readonly hosted?: boolean | undefined;
  /** The calls that the mesh sends to it at once, as with `ampmesh add --concurrency`. */
  readonly concurrency?: number | undefined;
  /** The share's budget for each day, as with `ampmesh add --budget`. */
  readonly budget?: ShareLimit | 'none' | undefined;
  readonly personBudget?: ShareLimit | undefined;
}

/** How a call fails. */
export interface ModelFailure {
  /** @default 500 */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** A text is sent as it is, and anything else as JSON. In a stream that has begun, JSON becomes its last event. */
  readonly body?: unknown;
  /** Instead of a reply, the server resets the connection, or sends nothing more. */
  readonly connection?: 'reset' | 'silent';
  /** The server first writes and bills this many tokens of the reply. Without it, the call fails at once and is free. */
  readonly afterTokens?: number;
}

export interface ModelBill {
  readonly inputTokens: number;
  /** Those of the input tokens that were in the prefix cache. */
  readonly cachedTokens: number;
  readonly outputTokens: number;
  /** In US dollars. */
  readonly cost: number;
}

/** One call that has ended. A server bills the prompt once it has begun to read it, and each token that it has written. */
export interface ModelLogEntry extends ModelBill {
  /** The first 200 characters. */
  readonly prompt: string;
  /** In Unix ms. */
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  /** `refused` before any work, `failed` by a script or a stop of the server, and `cancelled` by the caller. */
  readonly end: 'done' | 'refused' | 'failed' | 'cancelled';
}

export interface SimulatedModel {
  /** The base URL of its OpenAI API. Inside the test, `fetch` reaches it, and `/metrics` beside it. */
  readonly url: string;
  readonly log: readonly ModelLogEntry[];
  /** The sum of the log. `calls` leaves out those that used no token. */
  bill(): ModelBill & { readonly calls: number };
  /** The calls that it runs and queues now. */
  load(): { readonly running: number; readonly waiting: number };
  /** Lets new calls fail: all, or those for which a function returns a failure. Returns a function that ends this. */
  fail(
    failure: ModelFailure | ((request: SimulatedRequest) => ModelFailure | undefined),
    init?: { readonly forMs?: number },
  ): () => void;
  /** Kills the server. Its connections are reset, new ones are refused, and its cache is lost. */
  stop(): void;
  /** Starts it again. For `loadMs`, it answers every request with 503 "Loading model", as llama-server does. */
  start(init?: { readonly loadMs?: number }): void;
}
