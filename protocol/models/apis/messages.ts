/** Anthropic's Messages API. */

import { fieldsOf } from '../../fields-of.ts';
import type { TokenCounts } from '../model-prices.ts';
import {
  addCall,
  describeError,
  isText,
  limitAnswer,
  listOf,
  readCommonFacts,
  readCost,
  readText,
  textOf,
  toCallPart,
  tokensOf,
  toPrompt,
  toResultPart,
  toTextParts,
} from './common-fields.ts';
import type { Completion, Json, Media, ModelApi, PromptMessage, PromptPart, Turn } from './model-api.ts';

const errorTypes = new Map([
  [400, 'invalid_request_error'],
  [401, 'authentication_error'],
  [403, 'permission_error'],
  [404, 'not_found_error'],
  [429, 'rate_limit_error'],
  [529, 'overloaded_error'],
]);
const limitReasons = ['max_tokens', 'model_context_window_exceeded', 'refusal'];
/** A tool's result may hold a fetched page, which holds a document, which holds images. */
const nestingMax = 4;

export const messages: ModelApi = {
  routes: { '/messages': 'generate', '/messages/count_tokens': 'count' },
  keyHeader: 'x-api-key',
  requestHeaders: ['anthropic-version', 'anthropic-beta'],
  replyHeaders: ['request-id'],
  isServedBy: (provider) => provider === 'anthropic',

  /** The caller's version decides the format of the reply. The betas of both apply. */
  mergeHeaders(owner, caller) {
    const betas = [owner, caller].flatMap((headers) => headers['anthropic-beta'] ?? []).join(',');
    return { ...owner, ...caller, ...(betas !== '' && { 'anthropic-beta': betas }) };
  },

  readRequest(fields) {
    const all = listOf(fields.messages);
    const blocks = all.flatMap(({ content }) => listOf(content));
    const container = fieldsOf(fields.container).id ?? fields.container;
    return {
      ...readCommonFacts(fields),
      turns: all.map(readTurn),
      media: blocks.flatMap((block) => readMedia(block, nestingMax)),
      task: [fields.system, fields.tools, fieldsOf(fields.output_config).format ?? fields.output_format],
      storedId: textOf(fieldsOf(fields.thread).previous_message_id),
      accountState: [...blocks.map(readAccountState), container].filter(isText),
      ...(Boolean(fields.fallbacks) && {
        forbidden: 'A shared model takes one "model", and no "fallbacks".',
      }),
    };
  },

  readPrompt: (fields) => toPrompt(fields.system, listOf(fields.messages).map(readMessage)),

  prepare(fields, { outputMax }) {
    limitAnswer(fields, 'max_tokens', outputMax);
    return {};
  },

  openReply(completion, addText) {
    const usage: Json = Object.create(null);
    return (event) => {
      const message = event.message ?? event;
      readContent(completion, event, message, addText);
      readEnd(completion, event, message);
      if (!message.usage) return;

      // The counts are cumulative, and a later event may leave out those that have not changed.
      for (const [name, value] of Object.entries(message.usage)) if (value) usage[name] = value;
      completion.usage = readUsage(usage);
      completion.cost = readCost(message.usage) ?? completion.cost;
      completion.isUsagePartial = event.type === 'message_start';
    };
  },

  toError,
  toErrorEvent: (code, message) => `event: error\ndata: ${JSON.stringify(toError(502, code, message))}\n\n`,
};

function toError(status: number, code: string | null, message: string) {
  const type = errorTypes.get(status) ?? (status < 500 ? 'invalid_request_error' : 'api_error');
  return { type: 'error', error: { type, message, param: null, code } };
}

function readTurn({ role, content }: Json): Turn {
  const blocks = listOf(content);
  if (role !== 'user' && role !== 'assistant') return { role: 'system', text: '' };
  if (role === 'user' && blocks.some(({ type }) => type === 'tool_result')) return { role: 'tool', text: '' };
  return { role, text: readText(content), callId: blocks.find(({ type }) => type === 'tool_use')?.id };
}

function readMessage({ role, content }: Json): PromptMessage {
  const parts = isText(content) ? toTextParts(content) : listOf(content).flatMap(readPart);
  return { role: textOf(role) ?? 'user', parts };
}

function readPart(block: Json): PromptPart[] {
  if (block.type === 'tool_use') return [toCallPart(block)];
  return block.type === 'tool_result'
    ? [toResultPart(block.tool_use_id, block.content)]
    : toTextParts(block.text);
}

function readMedia({ type, source, content }: Json, depth: number): Media[] {
  if (type === 'image') return [{ kind: 'image', data: source?.data }];
  if (type === 'document' && !['text', 'content'].includes(source?.type)) {
    return [{ kind: 'file', data: source?.data }];
  }

  const inner = content ?? source?.content;
  if (depth === 0 || typeof inner !== 'object') return [];
  return listOf([inner].flat()).flatMap((block) => readMedia(block, depth - 1));
}

function readAccountState(block: Json): unknown {
  return block.type === 'redacted_thinking' ? block.data : (block.signature ?? block.encrypted_content);
}

function readContent(
  completion: Completion,
  event: Json,
  message: Json,
  addText: (delta: string) => void,
): void {
  completion.id ??= textOf(message.id);
  completion.model ??= textOf(message.model);
  completion.accountState.push(...[message.id, (event.delta ?? message).container?.id].filter(isText));

  const read = (index: unknown, block: Json) => {
    readBlock(completion, index, block);
    addText(textOf(block.text) ?? '');
  };
  for (const [at, block] of listOf(message.content).entries()) read(at, block);
  if (event.content_block) read(event.index, { ...event.content_block, input: '' });
  if (event.type !== 'message_delta' && event.delta) read(event.index, event.delta);

  // A call without arguments has no pieces.
  const ended = event.type === 'content_block_stop' ? completion.calls.get(event.index) : undefined;
  if (ended !== undefined) ended.input ||= '{}';
}

/** Reads a whole block, its start, or a further piece of it. */
function readBlock(completion: Completion, index: unknown, block: Json): void {
  if (block.text !== '') completion.contentCount += 1;

  if (block.type === 'tool_use') addCall(completion, index, block);
  else if (completion.calls.has(index)) addCall(completion, index, { input: block.partial_json });

  const state = readAccountState(block);
  if (isText(state)) completion.accountState.push(state);
}

function readEnd(completion: Completion, event: Json, message: Json): void {
  const reason = (event.delta ?? message).stop_reason;
  if (reason) completion.stop = limitReasons.includes(reason) ? 'limit' : 'done';
  if (reason === 'refusal') completion.isFiltered = true;
  if (event.type === 'message_stop') completion.isEnded = true;
  if (!event.error && event.type !== 'error') return;

  const error = event.error || event;
  const status = [...errorTypes].find(([, type]) => type === error.type)?.[0] ?? 502;
  completion.fault ??= { status, message: describeError(error), error };
}

/** `input_tokens` leaves out the cached tokens, and all sums leave out compactions. */
function readUsage(usage: Json): TokenCounts | undefined {
  const parts = [usage, ...listOf(usage.iterations).filter(({ type }) => type === 'compaction')];
  const sum = (read: (part: Json) => unknown): number =>
    parts.reduce((total, part) => total + tokensOf(read(part)), 0);

  const cacheRead = sum((part) => part.cache_read_input_tokens);
  const written = sum((part) => part.cache_creation_input_tokens);
  const cacheWriteLong = sum((part) => part.cache_creation?.ephemeral_1h_input_tokens);
  const input = sum((part) => part.input_tokens) + cacheRead + written;
  const output = sum((part) => part.output_tokens);
  const reasoning = sum((part) => part.output_tokens_details?.thinking_tokens);
  if (input + output === 0) return undefined;
  return {
    input,
    output,
    cacheRead,
    cacheWrite: tokensOf(written - cacheWriteLong),
    cacheWriteLong,
    reasoning,
  };
}
