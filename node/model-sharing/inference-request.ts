/** The few fields of an inference request that the mesh reads or sets. All others pass through. */
import type { InferenceRoute } from '../../protocol/shared-models.ts';
import type { Demand } from './wire.ts';

export type RequestFields = Record<string, unknown>;

/** More than the large providers count for one image. */
const imageTokens = 4_096;
/** A chat template adds a few tokens, and sometimes a system prompt. */
const templateTokens = 64;
const limitFields = ['max_tokens', 'max_completion_tokens', 'max_output_tokens', 'n_predict'] as const;

/** Returns `undefined` for anything but a JSON object. */
export function parseRequest(body: Buffer): RequestFields | undefined {
  const text = body.toString();
  // A 64-bit seed, or a limit in a schema, must keep its digits.
  const keepDigits = (_key: string, value: unknown, { source = '' } = {}) =>
    typeof value === 'number' && /^-?\d{16,}$/.test(source)
      ? (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(source)
      : value;
  try {
    const fields = JSON.parse(text, /[:,[]\s*-?\d{16}/.test(text) ? keepDigits : undefined);
    return typeof fields === 'object' && fields !== null && !Array.isArray(fields) ? fields : undefined;
  } catch {
    return undefined;
  }
}

/** A token has at least one byte, and ordinary text has more than three bytes per token. */
export function measureDemand(route: InferenceRoute, body: Buffer, fields: RequestFields): Demand {
  let images = 0;
  let bytes = body.length;
  for (const [, url = ''] of body
    .toString('latin1')
    .matchAll(/"(?:image_)?url":\s*"(data:image[^"]*|http)/g)) {
    images += 1;
    bytes -= url.length;
  }
  const extra = images * imageTokens + templateTokens;
  const limits = limitFields.map((name) => fields[name]).filter(isCount);
  const copies = Math.max(1, ...[fields.n, fields.best_of, fields.n_cmpl].filter(isCount));
  const prompts = Array.isArray(fields.prompt) && !isCount(fields.prompt[0]) ? fields.prompt.length : 1;
  return {
    inputMax: bytes + extra,
    input: Math.ceil(bytes / 3) + extra,
    ...(limits.length > 0 && { output: Math.min(...limits) }),
    answers: route === '/embeddings' ? 0 : Math.min(1e6, copies * Math.max(1, prompts)),
    isContinued: (fields.previous_response_id ?? fields.conversation ?? undefined) !== undefined,
  };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) > 0;
}

/** Returns why a request would escape the owner's limits. */
export function findForbiddenField({ background, models }: RequestFields): string | undefined {
  if (background === true) return 'A shared model does not run a response with "background".';
  return models === undefined ? undefined : 'A shared model takes one "model", and no list of "models".';
}

/** Sets the limit of the answer, if there is one, under the name that the server knows. */
export function limitAnswer(
  route: InferenceRoute,
  fields: RequestFields,
  refusesMaxTokens: boolean,
  tokens: number | undefined,
) {
  // OpenAI's reasoning models refuse the older name, and Ollama ignores the newer one.
  const isRenamed = route === '/chat/completions' && refusesMaxTokens;
  if (isRenamed && 'max_tokens' in fields) {
    fields.max_completion_tokens ??= fields.max_tokens;
    delete fields.max_tokens;
  }
  if (tokens === undefined) return;
  for (const name of limitFields) if (name in fields) fields[name] = tokens;
  fields[route === '/responses' ? 'max_output_tokens' : isRenamed ? 'max_completion_tokens' : 'max_tokens'] =
    tokens;
}

/** Returns true if it had to ask for the usage of a stream, which the caller then does not expect. */
export function askForUsage(route: InferenceRoute, fields: RequestFields): boolean {
  const options = Object(fields.stream_options);
  if (['/responses', '/messages'].includes(route) || fields.stream !== true || options.include_usage === true)
    return false;
  fields.stream_options = { ...options, include_usage: true };
  return true;
}

/** The part of a request that stays the same throughout a conversation: all messages up to the user's first. */
export function readOpening({
  prompt_cache_key: key,
  messages,
  input,
  instructions,
}: RequestFields): unknown {
  const turns = messages ?? input;
  if (typeof key === 'string' || !Array.isArray(turns)) return key;
  return [instructions, turns.slice(0, turns.findIndex((turn) => turn?.role === 'user') + 1)];
}
