/**
 * The model APIs. Each has one file with its routes, headers, content, usage and errors, so that routing and accounting
 * work alike for all. To add one, implement `ModelApi`, and list it here and its routes in `inferenceRoutes`.
 * The node, the model client and the spans read requests and replies with this code. Its twins are
 * `reply_reader.py` and `read_prompt.py` in `python/ampmesh/define/llm/`, and `python/tests/model_apis.json` has the cases of both.
 */
import { chatCompletions } from './chat-completions.ts';
import { messages } from './messages.ts';
import type { ModelApi } from './model-api.ts';
import { responses } from './responses.ts';

export { askForUsage } from './chat-completions.ts';
export { joinParts, parseFields, parseJson, toCallPart, toTextParts } from './common-fields.ts';
export type {
  Completion,
  Fault,
  ModelApi,
  PreparedRequest,
  Prompt,
  PromptMessage,
  RequestFacts,
  RequestFields,
  RouteKind,
  ToolCall,
  Turn,
} from './model-api.ts';
export {
  answerBytesMax,
  answerOf,
  createReplyReader,
  estimateOutput,
  explainNoAnswer,
  finishReasonOf,
  isEventStream,
  type ReplyReader,
} from './read-reply.ts';

export { writeChatCompletion } from './write-chat-completion.ts';

type HttpHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;

const apis = [chatCompletions, responses, messages];
const commonReplyHeaders = ['content-type', 'retry-after', 'retry-after-ms', 'x-should-retry'];

/** LiteLLM states the cost of a reply that is not streamed in this header. */
export const costHeader = 'x-litellm-response-cost';

export function readGatewayCost(header: unknown, isWhole: boolean): number | undefined {
  const cost = isWhole ? Number.parseFloat(String(header)) : Number.NaN;
  return cost >= 0 && cost < Infinity ? cost : undefined;
}

/** The API of a path below `/v1`. Paths such as `/models` have the errors of chat completions. */
export function apiOf(route: string): ModelApi {
  return apis.find(({ routes }) => Object.hasOwn(routes, route)) ?? chatCompletions;
}

/** The key that a client has sent in its API's own header. */
export function readApiKey(headers: HttpHeaders): string | undefined {
  return Object.values(
    pickHeaders(
      headers,
      apis.flatMap(({ keyHeader }) => keyHeader ?? []),
    ),
  )[0];
}

/** Whether a header chooses a version or feature of an API, and so holds no secret. */
export function isPublicHeader(name: string): boolean {
  return apis.some(({ requestHeaders }) => requestHeaders.includes(name.toLowerCase()));
}

export function pickReplyHeaders(api: ModelApi, headers: HttpHeaders): Record<string, string> {
  return pickHeaders(headers, [...commonReplyHeaders, ...api.replyHeaders]);
}

export function pickHeaders(headers: HttpHeaders, names: readonly string[]): Record<string, string> {
  const picked: Record<string, string> = {};
  for (const name of names) if (typeof headers[name] === 'string') picked[name] = headers[name];
  return picked;
}
