/** Reads a model's reply in any of the shared APIs, whole or streamed, and adds the field `ampmesh` to it. */
import { compareText } from '../../../protocol/bytes.ts';
import type { TokenCounts } from '../ledger.ts';
import { parseJson } from '../wire.ts';

export interface Completion {
  /** The id that the model's server gave it. */
  readonly id: string | undefined;
  /** What is compared: its tool calls as JSON, or else its text. */
  readonly answer: string;
  /** The id of its first tool call, or else its text. A conversation that continues it repeats this. */
  readonly mark: string;
  readonly usage: Partial<TokenCounts>;
  /** It stopped at a limit of length, or its stream reported an error. */
  readonly isCutOff: boolean;
  /** The message of the first error that it reports. */
  readonly error: string | undefined;
}

type Json = ReturnType<typeof JSON.parse>;
type ToolCall = { id?: string; name: string; input: string };

const listOf = (value: unknown): Json[] => (Array.isArray(value) ? value.map(Object) : []);

/** The text of a message's `content`, which is a string or a list of parts. */
export function readText(content: unknown): string {
  return typeof content === 'string'
    ? content
    : listOf(content)
        .map(({ text }) => (typeof text === 'string' ? text : ''))
        .join('');
}

/** Chat completions, completions, responses and Anthropic's messages. Of several choices, the first counts. */
export function readCompletion(body: string): Completion {
  const isWhole = /^\s*\{/.test(body);
  const events: Json[] = (isWhole ? [body] : (body.match(/(?<=^data:).*/gm) ?? [])).map((one) =>
    Object(parseJson(one)),
  );
  const calls = new Map<unknown, ToolCall>();
  const usage: { input?: number; output?: number } = {};
  let [id, text, isCutOff] = [undefined as unknown, '', false];
  let error: string | undefined;

  function addCall(key: unknown, part: Json, input: unknown): void {
    const call = calls.get(key) ?? { id: part.call_id ?? part.id, name: '', input: '' };
    call.name += part.function?.name ?? part.name ?? '';
    call.input += typeof input === 'string' ? input : (JSON.stringify(input) ?? '');
    calls.set(key, call);
  }

  for (const event of events) {
    const whole = Object(event.response ?? event.message ?? event);
    const choice = listOf(event.choices).find(({ index }) => !index) ?? {};
    const message = Object(choice.message ?? choice.delta);
    id ??= whole.id;
    text += readText(message.content ?? choice.text ?? whole.content ?? event.delta?.text);
    for (const [at, call] of listOf(message.tool_calls).entries())
      addCall(call.index ?? call.id ?? at, call, call.function?.arguments);
    for (const item of [...listOf(whole.output), ...listOf(whole.content)]) {
      if (item.type === 'message') text += readText(item.content);
      if (item.type === 'function_call' || item.type === 'tool_use')
        addCall(item, item, item.arguments ?? item.input);
    }
    if (event.content_block?.type === 'tool_use') addCall(event.index, event.content_block, '');
    if (event.delta?.partial_json !== undefined) addCall(event.index, {}, event.delta.partial_json);
    const [input, output] = [
      whole.usage?.prompt_tokens ?? whole.usage?.input_tokens,
      whole.usage?.completion_tokens ?? whole.usage?.output_tokens,
    ];
    if (Number.isSafeInteger(input) && input >= 0) usage.input = input;
    if (Number.isSafeInteger(output) && output >= 0) usage.output = output;
    const end = choice.finish_reason ?? whole.stop_reason ?? event.delta?.stop_reason ?? whole.status;
    isCutOff ||= ['length', 'max_tokens', 'incomplete', 'failed'].includes(end) || Boolean(event.error);
    const failure = event.error || (event.type === 'error' && event);
    if (failure) error ??= typeof failure.message === 'string' ? failure.message : JSON.stringify(failure);
  }
  const called = [...calls.values()]
    .map(({ name, input }) => ({ name, arguments: parseJson(input || '{}') ?? input }))
    .sort((a, b) => compareText(a.name, b.name));
  return {
    id: typeof id === 'string' ? id.slice(0, 200) : undefined,
    answer: called.length === 0 ? text : JSON.stringify(called.length === 1 ? called[0] : called),
    mark: String([...calls.values()][0]?.id ?? text.trim()),
    ...{ usage, isCutOff, error },
  };
}

/** The mark of the first reply in a conversation, or `undefined` if it has none yet. */
export function findFirstMark(turns: unknown): string | undefined {
  const all = listOf(turns);
  const isOwn = ({ role, type }: Json) => role === 'assistant' || type === 'function_call';
  const start = all.findIndex(isOwn);
  if (start < 0) return undefined;
  const [first, next] = [all[start], all[start + 1]];
  const call =
    listOf(first.tool_calls)[0] ??
    [first, next, ...listOf(first.content)].find((one) => ['function_call', 'tool_use'].includes(one?.type));
  return String(call?.call_id ?? call?.id ?? readText(first.content).trim());
}

/** Whether the request returns the results of tool calls. */
export function endsWithToolResult(turns: unknown): boolean {
  const last = listOf(turns).at(-1) ?? {};
  return (
    last.role === 'tool' ||
    last.type === 'function_call_output' ||
    listOf(last.content).some(({ type }) => type === 'tool_result')
  );
}

/** Adds the field to the first JSON object in a piece, and leaves every other byte. `undefined`: it has no object. */
export function addField(piece: Buffer, value: object): Buffer | undefined {
  const opening =
    /^\s*\{(?=\s*")/.exec(piece.toString('latin1', 0, 64)) ??
    /^data: ?\{(?=\s*")/m.exec(piece.toString('latin1'));
  if (opening === null) return undefined;
  const at = opening.index + opening[0].length;
  return Buffer.concat([
    piece.subarray(0, at),
    Buffer.from(`"ampmesh":${JSON.stringify(value)},`),
    piece.subarray(at),
  ]);
}
