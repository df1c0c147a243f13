/** OpenAI's Responses API. */

import { fieldsOf } from '../../fields-of.ts';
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
import type { Completion, Json, Media, ModelApi, PromptMessage, RequestFields, Turn } from './model-api.ts';
import { openAi, readFault, readUsage } from './openai.ts';

const lastEvents = ['response.completed', 'response.incomplete', 'response.failed'];

export const responses: ModelApi = {
  ...openAi,
  routes: { '/responses': 'generate', '/responses/compact': 'compact', '/responses/input_tokens': 'count' },
  maySilentlyReason: true,
  isServedBy: (provider) => provider === 'openai',

  readRequest(fields) {
    const items = listItems(fields);
    const common = readCommonFacts(fields);
    return {
      ...common,
      turns: items.map(readTurn),
      media: items.flatMap((item) => listOf([item, item.content, item.output].flat()).flatMap(readMedia)),
      hasTools: common.hasTools || items.some(({ type }) => type === 'additional_tools'),
      task: [readSystemMessage(items) ?? fields.instructions, fields.tools, fields.text],
      storedId: [fields.previous_response_id, fieldsOf(fields.conversation).id, fields.conversation].find(
        isText,
      ),
      accountState: items.map(readAccountState).filter(isText),
    };
  },

  readPrompt: (fields) => toPrompt(fields.instructions, listItems(fields).flatMap(readMessage)),

  prepare(fields, { route, outputMax }) {
    if (route === '/responses') limitAnswer(fields, 'max_output_tokens', outputMax);
    return {};
  },

  openReply: (completion, addText) => (event) => {
    if (event.type === 'error' || event.error) completion.fault ??= readFault(event.error || event);
    if (isText(event.delta) || isText(event.partial_image_b64)) completion.contentCount += 1;
    if (event.type === 'response.output_text.delta') addText(readText(event.delta));
    if (event.item) noteItem(completion, event.item);
    if (event.type === 'response.output_item.done') readCall(completion, Object(event.item));
    if (event.response || event.type === undefined) {
      readResponse(completion, event.response || event, addText);
    }

    if (!lastEvents.includes(event.type)) return;
    completion.isEnded = true;
    completion.stop ??= 'done';
  },

  toErrorEvent(code, message) {
    const { error } = openAi.toError(502, code, message);
    return `event: error\ndata: ${JSON.stringify({ ...error, type: 'error', sequence_number: 0, error })}\n\n`;
  },
};

const isResult = ({ type }: Json) => isText(type) && /_(output|response)$/.test(type);
/** Each kind of tool has its own type of item. The tools that the caller runs have a `call_id`. */
const isCall = (item: Json) => isText(item.call_id) && !isResult(item);

const listItems = ({ input }: RequestFields) =>
  isText(input) ? [{ role: 'user', content: input }] : listOf(input);

function readMessage(item: Json): PromptMessage[] {
  if (isResult(item)) return [{ role: 'tool', parts: [toResultPart(item.call_id, item.output)] }];
  if (isCall(item)) return [{ role: 'assistant', parts: [toCallPart(toCall(item))] }];
  return isText(item.role) ? [{ role: item.role, parts: toTextParts(item.content) }] : [];
}

function readTurn(item: Json): Turn {
  if (isResult(item)) return { role: 'tool', text: '' };
  if (isCall(item)) return { role: 'assistant', text: '', callId: item.call_id };
  if (item.role !== 'user' && item.role !== 'assistant') return { role: 'system', text: '' };
  return { role: item.role, text: readText(item.content) };
}

function readMedia(part: Json): Media[] {
  switch (part.type) {
    case 'input_image':
    case 'computer_screenshot':
      return [{ kind: 'image', data: part.image_url }];
    case 'image_generation_call':
      return [{ kind: 'image', data: part.result }];
    case 'input_file':
      return [{ kind: 'file', data: part.file_data }];
    case 'input_audio':
      return [{ kind: 'file', data: part.input_audio?.data }];
    default:
      return [];
  }
}

/** Reasoning that has no content of its own refers to a stored item. */
function readAccountState({ type, id, content, encrypted_content: encrypted }: Json): unknown {
  const isReference = type === 'item_reference' || (type === 'reasoning' && listOf(content).length === 0);
  return encrypted ?? (isReference ? id : undefined);
}

function readResponse(completion: Completion, response: Json, addText: (delta: string) => void): void {
  if (completion.id === undefined && isText(response.id)) {
    completion.id = response.id;
    completion.accountState.push(response.id);
  }
  completion.usage = withServiceTier(readUsage(response.usage), response.service_tier) ?? completion.usage;
  completion.model ??= textOf(response.model);
  completion.cost = readCost(response.usage) ?? completion.cost;
  if (response.incomplete_details?.reason === 'content_filter') completion.isFiltered = true;
  if (response.status === 'completed') completion.stop = 'done';
  if (response.status === 'incomplete') completion.stop = 'limit';
  if (response.error || response.status === 'failed') {
    completion.fault ??= readFault(response.error ?? 'the model failed');
  }

  // Most servers repeat the whole output in the last event.
  const items = listOf(response.output);
  if (items.length === 0) return;
  const text = items.map(({ type, content }) => (type === 'message' ? readText(content) : '')).join('');
  if (completion.text === '') addText(text);
  else completion.text = text;

  completion.calls.clear();
  for (const item of items) {
    noteItem(completion, item);
    readCall(completion, item);
  }
}

/** The start of reasoning counts as content, because minutes may pass before the next event. */
function noteItem(completion: Completion, item: Json): void {
  const isEmpty =
    item.type === 'message' && !listOf(item.content).some(({ text, refusal }) => text || refusal);
  if (!isEmpty) completion.contentCount += 1;
  completion.accountState.push(...[item.id, item.encrypted_content].filter(isText));
}

function readCall(completion: Completion, item: Json): void {
  if (isCall(item)) addCall(completion, completion.calls.size, toCall(item));
}

function toCall(item: Json) {
  const input = item.arguments ?? item.input ?? item.action ?? item.actions ?? item.operation;
  return { id: item.call_id, name: textOf(item.name) ?? item.type, input };
}
