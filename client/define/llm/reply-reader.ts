/**
 * Reads the text, the tool calls and the usage of a reply of OpenAI's Chat Completions or Responses API, whole or as
 * events. Servers differ in what they leave out, so a field that does not fit counts as absent.
 */
import * as z from 'zod';
import type { CompletionUsage } from './shared-llm.ts';

export interface ToolCall {
  readonly call: string;
  readonly name: string;
  readonly input: string;
}

const maybe = <Form extends z.ZodType>(form: Form) => form.optional().catch(undefined);
const text = maybe(z.string());
const count = z.number().min(0).catch(0);

const usageForm = z.object({
  total_tokens: count,
  prompt_tokens: count,
  completion_tokens: count,
  input_tokens: count,
  output_tokens: count,
  prompt_tokens_details: maybe(z.object({ cached_tokens: count })),
  input_tokens_details: maybe(z.object({ cached_tokens: count })),
  completion_tokens_details: maybe(z.object({ reasoning_tokens: count })),
  output_tokens_details: maybe(z.object({ reasoning_tokens: count })),
});
const messageForm = z.object({
  content: text,
  tool_calls: maybe(
    z.array(
      z.object({
        index: maybe(z.int()),
        id: text,
        function: maybe(z.object({ name: text, arguments: text })),
      }),
    ),
  ),
});
const itemForm = z.object({
  type: text,
  call_id: text,
  name: text,
  arguments: text,
  content: maybe(z.array(z.object({ type: text, text }))),
});
const responseForm = z.object({ usage: maybe(usageForm), output: maybe(z.array(itemForm)) });
const replyForm = responseForm.extend({
  type: text,
  delta: text,
  response: maybe(responseForm),
  choices: maybe(
    z.array(
      z.object({ index: count, finish_reason: text, message: maybe(messageForm), delta: maybe(messageForm) }),
    ),
  ),
});

const contentForm = z.union([z.string(), z.array(z.object({ text }))]);
const turnForm = z.object({
  role: text,
  type: text,
  tool_call_id: text,
  call_id: text,
  content: maybe(contentForm),
  output: maybe(contentForm),
});
const requestForm = z.object({
  model: text,
  stream: maybe(z.boolean()),
  stream_options: maybe(z.looseObject({ include_usage: maybe(z.boolean()) })),
  messages: maybe(z.array(turnForm)),
  input: maybe(z.array(turnForm)),
});

export type ModelRequest = z.infer<typeof requestForm>;

export class ReplyReader {
  usage: CompletionUsage | undefined;
  /** The model has said all that it will. */
  isComplete = false;
  /** The event after which clients stop reading has come. */
  isEnded = false;
  readonly #onText: (delta: string) => void;
  readonly #calls = new Map<number, ToolCall>();
  #hasText = false;

  constructor(onText: (delta: string) => void) {
    this.#onText = onText;
  }

  get toolCalls(): readonly ToolCall[] {
    return [...this.#calls.values()];
  }

  /** Takes a whole reply, or the data of one event. Returns whether it holds nothing but the usage. */
  take(json: string): boolean {
    this.isEnded ||= json === '[DONE]';
    const reply = replyForm.safeParse(parseJson(json)).data;
    if (reply === undefined) return false;

    const choice = reply.choices?.find(({ index }) => index === 0);
    this.#takeMessage(choice?.delta ?? choice?.message);
    this.isComplete ||= Boolean(choice?.finish_reason);

    if (reply.type === 'response.output_text.delta') this.#takeText(reply.delta);
    const isLast = /^response\.(completed|incomplete|failed)$/.test(reply.type ?? '');
    this.isEnded ||= isLast;
    const { output, usage } = (isLast && reply.response) || reply;
    if (output !== undefined) this.#takeOutput(output);
    if (output !== undefined && reply.type !== 'response.failed') this.isComplete = true;

    if (usage !== undefined) this.usage = toCompletionUsage(usage);
    return usage !== undefined && reply.choices?.length === 0;
  }

  #takeText(delta: string | undefined): void {
    if (!delta) return;
    this.#hasText = true;
    this.#onText(delta);
  }

  #takeMessage(message: z.infer<typeof messageForm> | undefined): void {
    this.#takeText(message?.content);

    for (const [at, { index = at, id, function: called }] of (message?.tool_calls ?? []).entries()) {
      const { call = `${index}`, name = '', input = '' } = this.#calls.get(index) ?? {};
      this.#calls.set(index, {
        call: id || call,
        name: called?.name || name,
        input: input + (called?.arguments ?? ''),
      });
    }
  }

  #takeOutput(items: readonly z.infer<typeof itemForm>[]): void {
    const parts = items.flatMap(({ content = [] }) => content).filter(({ type }) => type === 'output_text');
    if (!this.#hasText) this.#takeText(joinText(parts));

    for (const [index, { type, call_id: call = '', name = '', arguments: input = '' }] of items.entries())
      if (type === 'function_call') this.#calls.set(index, { call, name, input });
  }
}

/** Returns `undefined` for a body that is no JSON object. */
export const readModelRequest = (body: string) => requestForm.safeParse(parseJson(body)).data;

/** The results of tools with which a request ends. Earlier ones were shown with an earlier request. */
export function listToolResults({ messages, input }: ModelRequest) {
  const turns = messages ?? input ?? [];
  const start =
    turns.findLastIndex(({ role, type }) => role !== 'tool' && type !== 'function_call_output') + 1;

  return turns.slice(start).map((turn) => ({
    call: turn.tool_call_id ?? turn.call_id ?? '',
    content: joinText(turn.content ?? turn.output),
  }));
}

/** For the span of the call. The Responses API may have one text as its `input`, which is left out. */
export function describeChat({ model = 'another library', messages, input }: ModelRequest) {
  const turns = (messages ?? input ?? []).map((turn) => ({
    role: turn.role ?? (turn.type === 'function_call_output' ? 'tool' : 'assistant'),
    content: joinText(turn.content ?? turn.output),
  }));
  const system = turns.find(({ role }) => role === 'system' || role === 'developer');
  return { model, system: system?.content, messages: turns.filter((turn) => turn !== system) };
}

export function joinText(content: z.infer<typeof contentForm> | undefined = ''): string {
  return typeof content === 'string' ? content : content.map((part) => part.text ?? '').join('');
}

function toCompletionUsage(usage: z.infer<typeof usageForm>): CompletionUsage {
  const input = usage.prompt_tokens + usage.input_tokens;
  const output = usage.completion_tokens + usage.output_tokens;
  return {
    total_tokens: usage.total_tokens || input + output,
    completion_tokens: output,
    prompt_tokens_details: usage.prompt_tokens_details ?? usage.input_tokens_details ?? {},
    completion_tokens_details: usage.completion_tokens_details ?? usage.output_tokens_details ?? {},
  };
}

function parseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
