/** OpenAI's chat completions, with the text completions and embeddings that have the same usage and errors. */

import { fieldsOf } from '../../fields-of.ts';
import { maxTokensRefusal } from '../shared-models.ts';
import {
  addCall,
  isText,
  limitAnswer,
  listOf,
  readCommonFacts,
  readCost,
  readSystemMessage,
  readText,
  textOf,
  toCallPart,
  toPrompt,
  toResultPart,
  toTextParts,
  withServiceTier,
} from './common-fields.ts';
import type {
  Completion,
  Json,
  Media,
  ModelApi,
  PreparedRequest,
  PromptMessage,
  RequestFields,
  Turn,
  UpstreamOptions,
} from './model-api.ts';
import { openAi, readFault, readUsage } from './openai.ts';

export const chatCompletions: ModelApi = {
  ...openAi,
  routes: { '/chat/completions': 'generate', '/completions': 'generate', '/embeddings': 'embed' },
  endMarker: '[DONE]',
  isServedBy: (provider, route) => provider === 'openai' || route === '/chat/completions',

  readRequest(fields) {
    const messages = listOf(fields.messages);
    const common = readCommonFacts(fields);
    return {
      ...common,
      turns: isText(fields.prompt) ? [{ role: 'user', text: fields.prompt }] : messages.map(readTurn),
      media: messages.flatMap(({ content }) => listOf(content).flatMap(readMedia)),
      hasTools: common.hasTools || listOf(fields.functions).length > 0,
      task: [readSystemMessage(messages), fields.tools, fields.response_format],
      accountState: messages.flatMap(readAccountState),
    };
  },

  readPrompt({ prompt, messages }) {
    const given = isText(prompt) ? [{ role: 'user', content: prompt }] : listOf(messages);
    return toPrompt(undefined, given.map(readMessage));
  },

  prepare,

  openReply(completion, addText) {
    const addPiece = openCalls(completion);
    return (event) => {
      completion.id ??= textOf(event.id);
      completion.model ??= textOf(event.model);
      completion.usage = withServiceTier(readUsage(event.usage), event.service_tier) ?? completion.usage;
      completion.cost = readCost(event.usage) ?? completion.cost;
      if (event.error || event.type === 'error') completion.fault ??= readFault(event.error || event);
      for (const choice of listOf(event.choices)) readChoice(completion, choice, { addText, addPiece });
    };
  },

  toErrorEvent: (code, message) => `data: ${JSON.stringify(openAi.toError(502, code, message))}\n\n`,
};

function readTurn({ role, content, tool_calls: calls }: Json): Turn {
  if (role === 'tool' || role === 'function') return { role: 'tool', text: '' };
  if (role !== 'user' && role !== 'assistant') return { role: 'system', text: '' };
  return { role, text: readText(content), callId: listOf(calls)[0]?.id };
}

function readMessage({ role, content, tool_calls: calls, tool_call_id: id }: Json): PromptMessage {
  if (role === 'tool') return { role, parts: [toResultPart(id, content)] };
  const called = listOf(calls).map((call) => toCallPart(readCall(call)));
  return { role: textOf(role) ?? 'user', parts: [...toTextParts(content), ...called] };
}

function readCall(call: Json) {
  const tool = Object(call.function ?? call.custom);
  return { id: textOf(call.id), name: textOf(tool.name), input: tool.arguments ?? tool.input };
}

/** Returns a function that adds a piece of a tool call. Some servers give parallel calls one index, or none. */
function openCalls(completion: Completion): (piece: Json, isWhole: boolean) => void {
  const keyByIndex = new Map<unknown, number>();

  return (piece, isWhole) => {
    const call = readCall(piece);
    const index = piece.index ?? undefined;
    const open = completion.calls.get(keyByIndex.get(index));
    const isNext =
      call.id === undefined ? index === undefined && call.name !== undefined : call.id !== open?.id;
    if (isWhole || isNext || open === undefined) keyByIndex.set(index, completion.calls.size);
    addCall(completion, keyByIndex.get(index), call);
  };
}

function readMedia(part: Json): Media[] {
  switch (part.type) {
    case 'image_url':
      return [{ kind: 'image', data: part.image_url?.url ?? part.image_url }];
    case 'input_audio':
      return [{ kind: 'file', data: part.input_audio?.data }];
    case 'file':
      return [{ kind: 'file', data: part.file?.file_data }];
    case 'audio_url':
    case 'video_url':
      return [{ kind: 'file', data: part[part.type]?.url }];
    default:
      return [];
  }
}

/** OpenAI's stored audio, Gemini's thought signatures and OpenRouter's encrypted reasoning. */
function readAccountState(message: Json): string[] {
  if (!(message.audio || message.tool_calls || message.reasoning_details)) return [];
  return [
    message.audio?.id,
    ...listOf(message.tool_calls).map((call) => call.extra_content?.google?.thought_signature),
    ...listOf(message.reasoning_details).map(({ signature, data }) => signature ?? data),
  ].filter(isText);
}

function prepare(
  fields: RequestFields,
  { route, provider, outputMax, refusedFields }: UpstreamOptions,
): PreparedRequest {
  const isChat = route === '/chat/completions';

  function setLimit(): void {
    // OpenAI's reasoning models refuse the older name, and Ollama ignores the newer one.
    const isRenamed = isChat && (provider === 'openai' || refusedFields.has('max_tokens'));
    if (isRenamed && 'max_tokens' in fields) {
      fields.max_completion_tokens ??= fields.max_tokens;
      delete fields.max_tokens;
    }
    limitAnswer(fields, isRenamed ? 'max_completion_tokens' : 'max_tokens', outputMax);
  }
  setLimit();

  const usage = askForUsage(fields);

  return {
    ...usage,
    adapt(refusal) {
      if (isChat && 'max_tokens' in fields && maxTokensRefusal.test(refusal)) {
        refusedFields.add('max_tokens');
        setLimit();
        return true;
      }

      return usage?.adapt(refusal) ?? false;
    },
  };
}

/** A stream states its usage only on request. Returns `undefined` if `fields` need no change for that. */
export function askForUsage(fields: RequestFields): Required<PreparedRequest> | undefined {
  const { stream_options: given } = fields;
  if (fields.stream !== true || fieldsOf(given).include_usage === true) return undefined;
  fields.stream_options = { ...fieldsOf(given), include_usage: true };

  return {
    isHidden: (event) => event.choices?.length === 0 && Boolean(event.usage) && !event.error,
    // Some servers do not know the field.
    adapt(refusal) {
      if (fields.stream_options === given || !/stream_options|include_usage/.test(refusal)) return false;
      fields.stream_options = given;
      return true;
    },
  };
}

interface Sinks {
  addText(delta: string): void;
  addPiece(piece: Json, isWhole: boolean): void;
}

function readChoice(completion: Completion, choice: Json, { addText, addPiece }: Sinks): void {
  const message = Object(choice.message ?? choice.delta);
  if (isText(choice.text) || hasContent(message)) completion.contentCount += 1;
  for (const state of readAccountState(message)) completion.accountState.push(state);
  if (choice.index) return;

  addText(readText(message.content ?? choice.text));
  if (isText(message.refusal)) completion.refusal = (completion.refusal ?? '') + message.refusal;
  for (const piece of listOf(message.tool_calls)) addPiece(piece, !choice.delta);
  const { function_call: legacy } = message;
  if (legacy) addCall(completion, 'function', { name: legacy.name, input: legacy.arguments });

  const reason = choice.finish_reason;
  if (reason === 'content_filter') completion.isFiltered = true;
  if (reason === 'error') completion.fault ??= readFault(choice.error ?? 'the model failed');
  else if (reason) completion.stop = ['length', 'content_filter'].includes(reason) ? 'limit' : 'done';
}

/** Servers have many names for reasoning, audio and images, so every field with a value counts. */
function hasContent(message: Json): boolean {
  if (isText(message.content)) return true;
  return Object.entries(message).some(
    ([name, value]) => name !== 'role' && (isText(value) || Object.values(value ?? {}).some(Boolean)),
  );
}
