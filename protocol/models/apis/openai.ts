/** What OpenAI's two APIs share: headers, usage and errors. */
import type { TokenCounts } from '../model-prices.ts';
import { describeError, tokensOf } from './common-fields.ts';
import type { Fault, Json, ModelApi } from './model-api.ts';

const statusByCode = new Map<unknown, number>([
  ['rate_limit_exceeded', 429],
  ['invalid_request_error', 400],
  ['invalid_prompt', 400],
  ['invalid_encrypted_content', 400],
  ['context_length_exceeded', 400],
]);

export const openAi = {
  requestHeaders: ['openai-beta'],
  replyHeaders: ['x-request-id'],
  mergeHeaders: (owner, caller) => ({ ...caller, ...owner }),
  toError(status, code, message) {
    const type = status < 500 ? 'invalid_request_error' : 'server_error';
    return { error: { message, type, param: null, code } };
  },
} satisfies Partial<ModelApi>;

export function readFault(error: Json): Fault {
  // OpenRouter and vLLM state the status as the code.
  const stated = error.code >= 400 && error.code < 600 ? Number(error.code) : undefined;
  const status = stated ?? statusByCode.get(error.code) ?? statusByCode.get(error.type) ?? 502;
  return { status, message: describeError(error), error };
}

/** Compatible servers mix the names of both APIs. Cached and reasoning tokens are included in the sums. */
export function readUsage(usage: Json): TokenCounts | undefined {
  const stated = usage?.prompt_tokens ?? usage?.input_tokens;
  if (!Number.isSafeInteger(stated)) return undefined;

  const input = tokensOf(stated);
  const written = tokensOf(usage.completion_tokens ?? usage.output_tokens);
  // Gemini counts reasoning only in the total.
  const output = Math.max(written, tokensOf(usage.total_tokens) - input);
  if (input + output === 0) return undefined;

  const inputDetails = usage.prompt_tokens_details ?? usage.input_tokens_details;
  const outputDetails = usage.completion_tokens_details ?? usage.output_tokens_details;
  const cacheWriteLong = tokensOf(inputDetails?.cache_write_tokens_details?.ttl_12h_tokens);
  return {
    input,
    output,
    // The second name is DeepSeek's.
    cacheRead: tokensOf(inputDetails?.cached_tokens ?? usage.prompt_cache_hit_tokens),
    cacheWrite: tokensOf(tokensOf(inputDetails?.cache_write_tokens) - cacheWriteLong),
    cacheWriteLong,
    reasoning: tokensOf(outputDetails?.reasoning_tokens) || output - written,
  };
}
