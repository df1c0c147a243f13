/** The `Model` interface: any LLM behind one function. */

import type { CallTerms } from '../../../client/internal.ts';
import type { ModelPrice, TokenCounts } from '../../../protocol/models/model-prices.ts';

export interface ModelRequest {
  /** The system prompt. */
  readonly system: string;
  readonly prompt: string;
  /** The earlier turns of the conversation that `prompt` continues. Only for a model that calls tools. */
  readonly history?: readonly { readonly role: 'user' | 'assistant'; readonly text: string }[];
  /** Attached images, in the order in which the prompt names them. Only for a model with `images: true`. */
  readonly images?: readonly ModelImage[];
  /**
   * JSON Schema of the answer, for models that can be held to one. The prompt asks for the same in words: many models
   * cannot.
   */
  readonly schema?: Readonly<Record<string, unknown>>;
  /** The tools that the model may call instead of answering. */
  readonly tools?: readonly ToolDescription[];
  /** The model's tool calls since the prompt, with their results. */
  readonly turns?: readonly ToolTurn[];
  /** Set when a budget leaves less than the window. */
  readonly answerTokensMax?: number;
  /** Override the model's sampling settings for this call. */
  readonly temperature?: number;
  readonly seed?: number;
  /** Set in a private job: the only servers of shared models that may read the request. */
  readonly readers?: readonly string[] | undefined;
  /** For a shared model: who pays, what the call may use, and whether the call lets other calls go first. */
  readonly terms?: CallTerms | undefined;
  /** Receives the answer as it is streamed. */
  readonly onText?: (piece: string) => void;
  readonly signal: AbortSignal;
}

export interface ModelImage {
  readonly mediaType: string;
  readonly base64: string;
}

export interface ToolDescription {
  readonly name: string;
  readonly description: string;
  /** JSON Schemas of its arguments and, where it answers with data, of that. */
  readonly input: Readonly<Record<string, unknown>>;
  readonly output?: Readonly<Record<string, unknown>> | undefined;
}

export interface ToolCall {
  readonly id: string;
  readonly name: string;
  readonly input: unknown;
  /** Opaque JSON that the provider requires back with the call, such as Google's thought signatures. */
  readonly echo?: string;
  /** On the first call of an answer: the reasoning that the provider requires back with it, as JSON. */
  readonly reasoning?: string;
}

/** One turn of the model. A turn without calls or feedback is a truncated text that the model should continue. */
export interface ToolTurn {
  readonly text: string;
  readonly calls: readonly ToolCall[];
  /** The tool results, in the order of the calls. */
  readonly results: readonly string[];
  /** The user's reply to a turn without calls: what a check found in its text. */
  readonly feedback?: string;
}

export interface ModelAnswer {
  readonly text: string;
  /** Input plus output tokens. */
  readonly tokenCount: number;
  /** The number of output tokens within `tokenCount`. @default estimated */
  readonly writtenCount?: number | undefined;
  /** The input tokens that came from the provider's prompt cache. */
  readonly cachedCount?: number | undefined;
  /** The kinds of tokens that may have their own price. */
  readonly details?: Omit<TokenCounts, 'input' | 'output'> | undefined;
  readonly calls?: readonly ToolCall[];
  /** The model stopped at a limit of length, before its end. */
  readonly isCutOff?: boolean;
  /** The server cut the prompt, so it was sent again with less of its material. */
  readonly isShortened?: boolean;
  /** For a shared model: the machine that ran the model. `writtenBy` names the model and the machine in words. */
  readonly machine?: string | undefined;
  readonly writtenBy?: string | undefined;
  /** That of the shared model and the server that answered, which may not be the first choice. */
  readonly price?: ModelPrice | undefined;
  /** An earlier try was lost with its server's machine, and these counts lack it. */
  readonly hasBillGap?: boolean;
}

/**
 * @throws AmpError AMP-1507 if the call fails. Its facts give a retry delay (`retryAfterMs`) or rule out retries
 * (`isFinal`).
 */
export interface Model {
  (request: ModelRequest): Promise<ModelAnswer>;
  /** The context window that the server really runs with, in tokens, if the server states its window. */
  readWindow?(readers?: ModelRequest['readers']): Promise<number | undefined>;
  /** Whether it handles `tools`, `turns` and `history`, as far as its server has shown. */
  canCallTools?(readers?: ModelRequest['readers']): Promise<boolean>;
  /** The number of its parameters, if that is known. */
  readSize?(readers?: ModelRequest['readers']): Promise<number | undefined>;
}
