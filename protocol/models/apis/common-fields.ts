/** Reads the fields that all APIs share, and those that servers such as llama.cpp accept on every route. */
import type { TokenCounts } from '../model-prices.ts';
import type { Completion, Json, Prompt, PromptMessage, PromptPart, RequestFields } from './model-api.ts';

const limitFields = ['max_tokens', 'max_completion_tokens', 'max_output_tokens', 'n_predict'] as const;
/** The other fields of a message, such as its id, differ between the conversations of one task. */
const taskFields = ['type', 'role', 'name', 'content', 'tools'];

export const listOf = (value: unknown): Json[] => (Array.isArray(value) ? value.map(Object) : []);
export const isText = (value: unknown): value is string => typeof value === 'string' && value !== '';
export const textOf = (value: unknown) => (isText(value) ? value : undefined);
export const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) > 0;
export const tokensOf = (value: unknown) => (isCount(value) ? value : 0);

/** The text of a message's `content`, which is a string or a list of parts. */
export function readText(content: unknown): string {
  if (typeof content === 'string') return content;
  return listOf(content)
    .map(({ text }) => textOf(text) ?? '')
    .join('');
}

export function readCommonFacts(fields: RequestFields) {
  const limits = limitFields.map((name) => fields[name]).filter(isCount);
  const copies = Math.max(1, ...[fields.n, fields.best_of, fields.n_cmpl].filter(isCount));
  const prompts = Array.isArray(fields.prompt) && !isCount(fields.prompt[0]) ? fields.prompt.length : 1;
  return {
    outputMax: limits.length > 0 ? Math.min(...limits) : undefined,
    answers: Math.min(1e6, copies * Math.max(1, prompts)),
    hasTools: listOf(fields.tools).length > 0,
    cacheKey: textOf(fields.prompt_cache_key),
    isStream: fields.stream === true,
    isBackground: fields.service_tier === 'flex',
    serviceTier: textOf(fields.service_tier),
    forbidden: findForbiddenField(fields),
  };
}

function findForbiddenField({ background, models }: RequestFields): string | undefined {
  if (background === true) return 'A shared model does not run a response with "background".';
  return models === undefined ? undefined : 'A shared model takes one "model", and no list of "models".';
}

/** Sets the limit of the answer, if there is one, under `name` and under every name that the caller has used. */
export function limitAnswer(fields: RequestFields, name: string, tokens: number | undefined): void {
  if (tokens === undefined) return;
  for (const other of limitFields) if (other in fields) fields[other] = tokens;
  fields[name] = tokens;
}

/** The first message, if it has the application's instructions. */
export function readSystemMessage([first]: readonly Json[]): object | undefined {
  if (!['system', 'developer'].includes(first?.role)) return undefined;
  return Object.fromEntries(Object.entries(first).filter(([name]) => taskFields.includes(name)));
}

/** Adds a tool call, or a further piece of the call with this key. */
export function addCall({ calls }: Completion, key: unknown, { id, name, input }: Json): void {
  const call = calls.get(key) ?? { id: textOf(id) ?? '', name: '', input: '' };
  call.name = textOf(name) ?? call.name;
  call.input += toArguments(input);
  calls.set(key, call);
}

export const describeError = (error: Json): string => textOf(error.message) ?? JSON.stringify(error);

const toArguments = (input: unknown) =>
  typeof input === 'string' ? input : (JSON.stringify(input ?? undefined) ?? '');

export function toTextParts(content: unknown): PromptPart[] {
  const text = readText(content);
  return text === '' ? [] : [{ type: 'text', content: text }];
}

export function toCallPart({ id, name, input }: Json): PromptPart {
  return { type: 'tool_call', id: textOf(id) ?? '', name: textOf(name) ?? '', arguments: toArguments(input) };
}

export function toResultPart(id: unknown, content: unknown): PromptPart {
  return { type: 'tool_call_response', id: textOf(id) ?? '', response: readText(content) };
}

/** The text of a message, with the results of its tools. */
export function joinParts(parts: readonly PromptPart[]): string {
  const textOfPart = (part: PromptPart) => (part.type === 'text' ? part.content : '');
  return parts
    .map((part) => (part.type === 'tool_call_response' ? part.response : textOfPart(part)))
    .join('');
}

/** Without `instructions`, the first system message is the system prompt. */
export function toPrompt(instructions: unknown, messages: readonly PromptMessage[]): Prompt {
  const given = textOf(readText(instructions));
  const first = given ? undefined : messages.find(({ role }) => role === 'system' || role === 'developer');
  const system = given ?? first?.parts.find((part) => part.type === 'text')?.content;
  return { system, messages: messages.filter((message) => message !== first) };
}

/** Adds the service tier that a reply states to its usage, because the price follows it. */
export function withServiceTier(usage: TokenCounts | undefined, stated: unknown): TokenCounts | undefined {
  const isUsual = !isText(stated) || ['default', 'standard', 'auto'].includes(stated);
  return isUsual || usage === undefined ? usage : { ...usage, serviceTier: stated };
}

export function readCost(usage: Json): number | undefined {
  return Number.isFinite(usage?.cost) && usage.cost >= 0 ? usage.cost : undefined;
}

export function parseJson(text: string, revive?: Parameters<typeof JSON.parse>[1]): unknown {
  try {
    return JSON.parse(text, revive);
  } catch {
    return undefined;
  }
}

/** Reads the body of a request. Returns `undefined` for anything but a JSON object. */
export function parseFields(text: string): RequestFields | undefined {
  // A 64-bit seed, or a limit in a schema, must keep its digits.
  const keepDigits = (_key: string, value: unknown, { source = '' } = {}) =>
    typeof value === 'number' && /^-?\d{16,}$/.test(source)
      ? (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(source)
      : value;

  const fields = parseJson(text, /[:,[]\s*-?\d{16}/.test(text) ? keepDigits : undefined);
  const isObject = typeof fields === 'object' && fields !== null && !Array.isArray(fields);
  return isObject ? (fields as RequestFields) : undefined;
}
