/** Reads the fields that all APIs share, and those that servers such as llama.cpp accept on every route. */
import type { Completion, Json, RequestFields } from './model-api.ts';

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
  const call = calls.get(key) ?? { id, name: '', input: '' };
  call.name += textOf(name) ?? '';
  call.input += typeof input === 'string' ? input : (JSON.stringify(input ?? undefined) ?? '');
  calls.set(key, call);
}

export const describeError = (error: Json): string => textOf(error.message) ?? JSON.stringify(error);
