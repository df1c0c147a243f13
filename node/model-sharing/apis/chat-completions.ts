/** OpenAI's chat completions, with the text completions and embeddings that have the same usage and errors. */
import { maxTokensRefusal } from '../../../protocol/models/shared-models.ts';
import {
  addCall,
  isText,
  limitAnswer,
  listOf,
  readCommonFacts,
  readSystemMessage,
  readText,
  textOf,
} from './common-fields.ts';
import type {
  Completion,
  Json,
  Media,
  ModelApi,
  PreparedRequest,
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

  prepare,

  openReply: (completion) => (event) => {
    completion.id ??= textOf(event.id);
    completion.usage = readUsage(event.usage) ?? completion.usage;
    if (event.error || event.type === 'error') completion.fault ??= readFault(event.error || event);
    for (const choice of listOf(event.choices)) readChoice(completion, choice);
  },

  toErrorEvent: (code, message) => `data: ${JSON.stringify(openAi.toError(502, code, message))}\n\n`,
};

function readTurn({ role, content, tool_calls: calls }: Json): Turn {
  if (role === 'tool' || role === 'function') return { role: 'tool', text: '' };
  if (role !== 'user' && role !== 'assistant') return { role: 'system', text: '' };
  return { role, text: readText(content), callId: listOf(calls)[0]?.id };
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

  const { stream_options: given } = fields;
  const addsUsage = fields.stream === true && Object(given).include_usage !== true;
  if (addsUsage) fields.stream_options = { ...Object(given), include_usage: true };

  return {
    isHidden: (event) => addsUsage && event.choices?.length === 0 && Boolean(event.usage) && !event.error,
    adapt(refusal) {
      if (isChat && 'max_tokens' in fields && maxTokensRefusal.test(refusal)) {
        refusedFields.add('max_tokens');
        setLimit();
        return true;
      }

      // Some servers do not know `stream_options`.
      if (fields.stream_options === given) return false;
      fields.stream_options = given;
      return true;
    },
  };
}

function readChoice(completion: Completion, choice: Json): void {
  const message = Object(choice.message ?? choice.delta);
  if (isText(choice.text) || hasContent(message)) completion.contentCount += 1;
  for (const state of readAccountState(message)) completion.accountState.push(state);
  if (choice.index) return;

  completion.text += readText(message.content ?? choice.text);
  if (isText(message.refusal)) completion.refusal = (completion.refusal ?? '') + message.refusal;
  for (const [at, call] of listOf(message.tool_calls).entries()) {
    const tool = Object(call.function ?? call.custom);
    addCall(completion, call.index ?? call.id ?? at, {
      id: call.id,
      name: tool.name,
      input: tool.arguments ?? tool.input,
    });
  }
  const { function_call: legacy } = message;
  if (legacy) addCall(completion, 'function', { name: legacy.name, input: legacy.arguments });

  const reason = choice.finish_reason;
  if (reason === 'content_filter') completion.isFiltered = true;
  if (reason === 'error') completion.fault ??= readFault(choice.error ?? 'the model failed');
  else if (reason) completion.stop = ['length', 'content_filter'].includes(reason) ? 'limit' : 'done';
}

/** Servers have many names for reasoning, audio and images, so every field with a value counts. */
function hasContent(message: Json): boolean {
  return Object.entries(message).some(
    ([name, value]) => name !== 'role' && (isText(value) || Object.values(value ?? {}).some(Boolean)),
  );
}
