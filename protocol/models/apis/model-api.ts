/** What the mesh needs to know of a model API. Only the implementations of `ModelApi` know an API's fields. */
import type { TokenCounts } from '../model-prices.ts';
import type { HostedApi, InferenceRoute } from '../shared-models.ts';

export type RequestFields = Record<string, unknown>;
/** Unchecked data of a caller or a server. */
export type Json = ReturnType<typeof JSON.parse>;

/** `count` is free. `compact` shortens a conversation, and takes no limit for its answer. */
export type RouteKind = 'generate' | 'embed' | 'count' | 'compact';

/** A part of a prompt that is not text. `file` includes audio and video. */
export interface Media {
  readonly kind: 'image' | 'file';
  /** The encoded content, or its URL. */
  readonly data: unknown;
}

export interface Turn {
  readonly role: 'system' | 'user' | 'assistant' | 'tool';
  readonly text: string;
  /** The id of its first tool call. */
  readonly callId?: unknown;
}

/** Prompts have the form of OpenTelemetry's GenAI conventions. Media are left out. */
export type PromptPart =
  | { readonly type: 'text'; readonly content: string }
  | { readonly type: 'tool_call'; readonly id: string; readonly name: string; readonly arguments: string }
  | { readonly type: 'tool_call_response'; readonly id: string; readonly response: string };

export interface PromptMessage {
  readonly role: string;
  readonly parts: readonly PromptPart[];
}

export interface Prompt {
  readonly system: string | undefined;
  readonly messages: readonly PromptMessage[];
}

export interface ToolCall {
  /** The id is empty if the server states none. */
  readonly id: string;
  name: string;
  input: string;
}

export interface RequestFacts {
  readonly turns: readonly Turn[];
  readonly media: readonly Media[];
  readonly hasTools: boolean;
  /** What an application sends with every request of one kind. Stored ratings have its digest, so its form must stay. */
  readonly task: unknown;
  /** The caller's name for requests that share a prompt cache. */
  readonly cacheKey?: string | undefined;
  /** Names a conversation that only one server has stored. */
  readonly storedId?: string | undefined;
  /** Values from earlier replies that another account may refuse, such as encrypted reasoning. The latest is last. */
  readonly accountState: readonly string[];
  /** The caller's limit for one answer. */
  readonly outputMax: number | undefined;
  readonly answers: number;
  readonly isStream: boolean;
  readonly isBackground: boolean;
  readonly serviceTier: string | undefined;
  /** Why the request would escape the owner's limits. */
  readonly forbidden: string | undefined;
}

/** A failure within a reply that has status 200. `status` is the one that such a failure usually has. */
export interface Fault {
  readonly status: number;
  readonly message: string;
  /** The error as the provider sent it. */
  readonly error?: Json;
}

/** What has been read of a reply so far. Of several choices, `text` and `calls` are the first one's. */
export interface Completion {
  id?: string | undefined;
  /** The model that has answered, as its server names it. */
  model?: string | undefined;
  text: string;
  readonly calls: Map<unknown, ToolCall>;
  readonly accountState: string[];
  /** The number of parts with text, reasoning, a tool call or other output. */
  contentCount: number;
  usage?: TokenCounts | undefined;
  /** What a gateway such as OpenRouter has charged. */
  cost?: number | undefined;
  /** `usage` does not include the answer yet. */
  isUsagePartial?: boolean;
  /** Why the model stopped. `limit` includes content filters. */
  stop?: 'done' | 'limit';
  /** A content filter has stopped the reply. */
  isFiltered?: boolean;
  /** Chat completions only: why the model has refused to answer. */
  refusal?: string;
  /** The last event has been read. */
  isEnded?: boolean;
  fault?: Fault;
  /** The stream has ended with neither its last event, nor a reason, nor an error. */
  isBroken?: boolean;
}

export interface UpstreamOptions {
  readonly route: InferenceRoute;
  readonly provider: HostedApi | undefined;
  /** The limit that a budget sets for each answer. */
  readonly outputMax: number | undefined;
  /** The fields that this model has refused in earlier calls. */
  readonly refusedFields: Set<string>;
}

export interface PreparedRequest {
  /** Changes the fields after the server has refused them. Returns whether to send them again. */
  adapt?(refusal: string): boolean;
  /** Whether only the node has asked for this event. */
  isHidden?(event: Json): boolean;
}

export interface ModelApi {
  readonly routes: Partial<Record<InferenceRoute, RouteKind>>;
  /** Where this API's clients send their key, if not as a bearer token. */
  readonly keyHeader?: string;
  /** The only headers of a caller that reach the server. */
  readonly requestHeaders: readonly string[];
  /** The server's headers that reach the caller, besides the headers that all APIs share. */
  readonly replyHeaders: readonly string[];
  /** The data of a stream's last event, if that is no JSON. */
  readonly endMarker?: string;
  /** This API's servers announce hidden reasoning, and may then send nothing for minutes. */
  readonly maySilentlyReason?: boolean;
  isServedBy(provider: HostedApi, route: InferenceRoute): boolean;
  mergeHeaders(owner: Record<string, string>, caller: Record<string, string>): Record<string, string>;
  readRequest(fields: RequestFields): RequestFacts;
  readPrompt(fields: RequestFields): Prompt;
  /** Changes `fields` into what the server gets. */
  prepare(fields: RequestFields, options: UpstreamOptions): PreparedRequest;
  /** Returns a function that adds an event, or a whole reply, to `completion`. Its text goes through `addText`. */
  openReply(completion: Completion, addText: (delta: string) => void): (event: Json) => void;
  toError(status: number, code: string | null, message: string): object;
  /** The event that makes the API's clients throw. */
  toErrorEvent(code: string, message: string): string;
}
