/** A model's reply in each API, whole and as events, in the forms that the official clients' types describe. */
import { randomUUID } from 'node:crypto';

export type Json = ReturnType<typeof JSON.parse>;

export interface Output {
  readonly text?: string;
  readonly refusal?: string;
  readonly isReasoning?: boolean;
  /** A text as input makes it a custom tool, or in the Messages API a tool of the server. */
  readonly tool?: { readonly name: string; readonly namespace?: string; readonly input: object | string };
}

/** The counts do not overlap. */
export type Tokens = Record<
  'in' | 'out' | 'cacheRead' | 'cacheWrite' | 'cacheWriteLong' | 'reasoning',
  number
>;

export interface Reply {
  readonly whole: object;
  /** The events before any content, those with content, and those that follow it. */
  readonly opening: readonly Json[];
  readonly content: readonly Json[];
  readonly closing: readonly Json[];
  readonly error: Json;
}

type WriteReply = (request: Json, output: Output, tokens: Tokens, seal: string) => Reply;

const halve = (text: string) => [text.slice(0, 3), text.slice(3)];
const toArguments = (input: object | string) => (typeof input === 'string' ? input : JSON.stringify(input));
const overloaded = { type: 'server_error', code: 'server_error', message: 'Overloaded' };

function toOpenAiUsage(tokens: Tokens, input: string, output: string) {
  const written = tokens.cacheWrite + tokens.cacheWriteLong;
  const read = tokens.in + tokens.cacheRead + written;
  const lifetimes = { ttl_30m_tokens: tokens.cacheWrite, ttl_12h_tokens: tokens.cacheWriteLong };
  return {
    [`${input}_tokens`]: read,
    [`${input}_tokens_details`]: {
      cached_tokens: tokens.cacheRead,
      cache_write_tokens: written,
      cache_write_tokens_details: lifetimes,
    },
    [`${output}_tokens`]: tokens.out + tokens.reasoning,
    [`${output}_tokens_details`]: { reasoning_tokens: tokens.reasoning },
    total_tokens: read + tokens.out + tokens.reasoning,
  };
}

const writeChat: WriteReply = (request, { text, refusal, tool, isReasoning }, tokens) => {
  const head = { id: `chatcmpl-${randomUUID()}`, created: 1, model: request.model };
  const usage = toOpenAiUsage(tokens, 'prompt', 'completion');
  const chunk = (delta: object, finish_reason: string | null = null) => ({
    ...head,
    object: 'chat.completion.chunk',
    choices: [{ index: 0, delta, finish_reason }],
  });
  const call =
    tool &&
    (typeof tool.input === 'string'
      ? { type: 'custom', custom: tool }
      : { type: 'function', function: { name: tool.name, arguments: toArguments(tool.input) } });
  const deltas = [
    ...(isReasoning ? [{ reasoning_content: 'Hm.' }] : []),
    ...(text ? halve(text).map((content) => ({ content })) : []),
    ...(refusal ? [{ refusal }] : []),
    ...(call ? [{ tool_calls: [{ index: 0, id: `call_${randomUUID()}`, ...call }] }] : []),
  ];
  const message = Object.assign({ role: 'assistant' }, ...deltas, { content: text ?? null });
  const finish_reason = tool ? 'tool_calls' : 'stop';

  return {
    whole: {
      ...head,
      object: 'chat.completion',
      usage,
      choices: deltas.length === 0 ? [] : [{ index: 0, message, finish_reason }],
    },
    opening: [chunk({ role: 'assistant', content: '', refusal: null })],
    content: deltas.map((delta) => chunk(delta)),
    closing: [
      chunk({}, finish_reason),
      ...(request.stream_options?.include_usage ? [{ ...head, choices: [], usage }] : []),
      '[DONE]',
    ],
    error: { error: overloaded },
  };
};

const writeResponse: WriteReply = ({ model }, { text, refusal, tool, isReasoning }, tokens, seal) => {
  const output: Json[] = [];
  const events: Json[] = [];
  function add(fields: object, empty: object, steps: readonly object[]): void {
    const item = { id: `item_${randomUUID()}`, status: 'completed', ...fields };
    const output_index = output.push(item) - 1;
    events.push(
      {
        type: 'response.output_item.added',
        output_index,
        item: { ...item, ...empty, status: 'in_progress' },
      },
      ...steps.map((step) => ({ ...step, output_index, content_index: 0, item_id: item.id })),
      { type: 'response.output_item.done', output_index, item },
    );
  }

  if (isReasoning) add({ type: 'reasoning', summary: [], encrypted_content: seal }, {}, []);
  if (text ?? refusal) {
    const toPart = (words?: string) =>
      text ? { type: 'output_text', text: words, annotations: [] } : { type: 'refusal', refusal: words };
    add({ type: 'message', role: 'assistant', content: [toPart(text ?? refusal)] }, { content: [] }, [
      { type: 'response.content_part.added', part: toPart('') },
      ...halve(text ?? refusal!).map((delta) => ({ type: `response.${toPart().type}.delta`, delta })),
    ]);
  }
  if (tool) {
    const [type, field] =
      typeof tool.input === 'string' ? ['custom_tool_call', 'input'] : ['function_call', 'arguments'];
    const input = toArguments(tool.input);
    const steps = halve(input).map((delta) => ({ type: `response.${type}_${field}.delta`, delta }));
    add(
      {
        type,
        call_id: `call_${randomUUID()}`,
        name: tool.name,
        ...(tool.namespace && { namespace: tool.namespace }),
        [field]: input,
      },
      { [field]: '' },
      steps,
    );
  }

  const begun = {
    id: `resp_${randomUUID()}`,
    object: 'response',
    created_at: 1,
    model,
    status: 'in_progress',
    error: null,
    output: [],
  };
  const whole = { ...begun, status: 'completed', output, usage: toOpenAiUsage(tokens, 'input', 'output') };
  const emptyCount = output[0]?.type === 'message' ? 2 : 0;
  return {
    whole,
    opening: [{ type: 'response.created', response: begun }, ...events.slice(0, emptyCount)],
    content: events.slice(emptyCount),
    closing: [{ type: 'response.completed', response: whole }],
    error: {
      type: 'response.failed',
      sequence_number: 9,
      response: { ...begun, status: 'failed', error: overloaded },
    },
  };
};

const writeMessage: WriteReply = ({ model }, { text, refusal, tool, isReasoning }, tokens, signature) => {
  const content: Json[] = [];
  const events: Json[] = [];
  function add(block: object, empty: object, deltas: readonly object[]): void {
    const index = content.push(block) - 1;
    events.push(
      { type: 'content_block_start', index, content_block: { ...block, ...empty } },
      ...deltas.map((delta) => ({ type: 'content_block_delta', index, delta })),
      { type: 'content_block_stop', index },
    );
  }

  if (isReasoning) {
    add({ type: 'thinking', thinking: 'Hm.', signature }, { thinking: '', signature: '' }, [
      { type: 'thinking_delta', thinking: 'Hm.' },
      { type: 'signature_delta', signature },
    ]);
  }
  if (text) {
    add(
      { type: 'text', text },
      { text: '' },
      halve(text).map((half) => ({ type: 'text_delta', text: half })),
    );
  }
  if (tool) {
    const [type, input] =
      typeof tool.input === 'string' ? ['server_tool_use', { query: tool.input }] : ['tool_use', tool.input];
    const deltas = halve(toArguments(input)).map((partial_json) => ({
      type: 'input_json_delta',
      partial_json,
    }));
    add({ type, id: `toolu_${randomUUID()}`, name: tool.name, input }, { input: {} }, deltas);
  }

  const read = {
    input_tokens: tokens.in,
    cache_read_input_tokens: tokens.cacheRead,
    cache_creation_input_tokens: tokens.cacheWrite + tokens.cacheWriteLong,
    cache_creation: {
      ephemeral_5m_input_tokens: tokens.cacheWrite,
      ephemeral_1h_input_tokens: tokens.cacheWriteLong,
    },
  };
  const written = {
    output_tokens: tokens.out + tokens.reasoning,
    output_tokens_details: { thinking_tokens: tokens.reasoning },
  };
  const head = { id: `msg_${randomUUID()}`, type: 'message', role: 'assistant', model };
  let stop_reason = 'end_turn';
  if (refusal) stop_reason = 'refusal';
  else if (tool) stop_reason = 'tool_use';

  const emptyCount = content[0]?.type === 'text' ? 1 : 0;
  return {
    whole: { ...head, content, stop_reason, usage: { ...read, ...written } },
    opening: [
      {
        type: 'message_start',
        message: { ...head, content: [], stop_reason: null, usage: { ...read, output_tokens: 0 } },
      },
      { type: 'ping' },
      ...events.slice(0, emptyCount),
    ],
    content: events.slice(emptyCount),
    closing: [
      { type: 'message_delta', delta: { stop_reason }, usage: { input_tokens: null, ...written } },
      { type: 'message_stop' },
    ],
    error: { type: 'error', error: { type: 'overloaded_error', message: 'Overloaded' } },
  };
};

export const replyWriters: Readonly<Record<string, WriteReply>> = {
  '/v1/chat/completions': writeChat,
  '/v1/responses': writeResponse,
  '/v1/responses/compact': writeResponse,
  '/v1/messages': writeMessage,
};
