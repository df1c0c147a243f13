/** Writes a scripted reply in each API. `python/ampmesh/define/llm/write_reply.py` does the same. */
import { parseJson, type ToolCall } from '../../../protocol/models/apis/index.ts';

interface ScriptedReply {
  readonly id: string;
  readonly model: string;
  readonly text: string;
  readonly calls: readonly ToolCall[];
  readonly tokens: number;
  readonly isCutOff: boolean;
}

type WriteReply = (reply: ScriptedReply) => { whole: object; events: readonly (object | string)[] };

const writeChat: WriteReply = ({ id, model, text, calls, isCutOff }) => {
  const called = calls.map(({ id, name, input }, index) => ({
    index,
    id,
    type: 'function',
    function: { name, arguments: input },
  }));
  const message = { role: 'assistant', content: text, ...(calls.length > 0 && { tool_calls: called }) };
  const usual = calls.length > 0 ? 'tool_calls' : 'stop';
  const choice = { index: 0, finish_reason: isCutOff ? 'length' : usual };
  const head = { id, created: 0, model };

  return {
    whole: { ...head, object: 'chat.completion', choices: [{ ...choice, message }] },
    events: [
      { ...head, object: 'chat.completion.chunk', choices: [{ ...choice, delta: message }] },
      '[DONE]',
    ],
  };
};

const writeResponse: WriteReply = ({ id, model, text, calls, tokens, isCutOff }) => {
  const output: object[] = [];
  const events: object[] = [];

  function add(fields: object, empty: object, steps: readonly object[]): void {
    const item = { ...fields, id: `${id}-${output.length}`, status: 'completed' };
    const place = { output_index: output.length };
    output.push(item);
    events.push(
      { type: 'response.output_item.added', ...place, item: { ...item, ...empty } },
      ...steps.map((step) => ({ ...step, ...place, item_id: item.id, content_index: 0 })),
      { type: 'response.output_item.done', ...place, item },
    );
  }

  const part = { type: 'output_text', text, annotations: [] };
  if (text !== '' || calls.length === 0) {
    add({ type: 'message', role: 'assistant', content: [part] }, { content: [] }, [
      { type: 'response.content_part.added', part: { ...part, text: '' } },
      { type: 'response.output_text.delta', delta: text, logprobs: [] },
    ]);
  }
  for (const { id: callId, name, input } of calls) {
    add({ type: 'function_call', call_id: callId, name, arguments: input }, { arguments: '' }, [
      { type: 'response.function_call_arguments.delta', delta: input },
    ]);
  }

  const head = { id, object: 'response', created_at: 0, model };
  const status = isCutOff ? 'incomplete' : 'completed';
  const usage = { input_tokens: tokens, output_tokens: 0, total_tokens: tokens };
  const details = isCutOff ? { reason: 'max_output_tokens' } : null;
  const whole = { ...head, status, incomplete_details: details, output, usage };
  const first = { type: 'response.created', response: { ...head, status: 'in_progress', output: [] } };
  const all = [first, ...events, { type: `response.${status}`, response: whole }];
  return { whole, events: all.map((event, at) => ({ ...event, sequence_number: at })) };
};

const writeMessage: WriteReply = ({ id, model, text, calls, tokens, isCutOff }) => {
  const content: object[] = [];
  const events: object[] = [];

  function add(block: object, empty: object, delta: object): void {
    const index = content.length;
    content.push(block);
    events.push(
      { type: 'content_block_start', index, content_block: { ...block, ...empty } },
      { type: 'content_block_delta', index, delta },
      { type: 'content_block_stop', index },
    );
  }

  if (text !== '' || calls.length === 0) {
    add({ type: 'text', text }, { text: '' }, { type: 'text_delta', text });
  }
  for (const { id: callId, name, input } of calls) {
    const block = { type: 'tool_use', id: callId, name, input: parseJson(input) ?? {} };
    add(block, { input: {} }, { type: 'input_json_delta', partial_json: input });
  }

  const usage = { input_tokens: tokens, output_tokens: 0 };
  const head = { id, type: 'message', role: 'assistant', model, usage };
  const usual = calls.length > 0 ? 'tool_use' : 'end_turn';
  const end = { stop_reason: isCutOff ? 'max_tokens' : usual, stop_sequence: null };
  return {
    whole: { ...head, ...end, content },
    events: [
      { type: 'message_start', message: { ...head, content: [] } },
      ...events,
      { type: 'message_delta', delta: end, usage },
      { type: 'message_stop' },
    ],
  };
};

export const replyWriters: Readonly<Partial<Record<string, WriteReply>>> = {
  '/chat/completions': writeChat,
  '/responses': writeResponse,
  '/messages': writeMessage,
};
