/** How each provider refuses a request, after the pages that `protocol/models/provider-refusals.ts` names. */
import type { FailureCause } from '../../../protocol/calls/index.ts';

export interface DocumentedFailure {
  readonly provider: string;
  readonly name: string;
  readonly fault: FailureCause['fault'];
  readonly status: number;
  readonly message: string;
  /** Further fields of `error`. */
  readonly error?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

const google = (type: string, fields: object) => ({
  status: 'RESOURCE_EXHAUSTED',
  details: [{ '@type': `type.googleapis.com/google.rpc.${type}`, ...fields }],
});
const retryAfter = { 'retry-after': '2' };

const byProvider: Record<string, readonly Omit<DocumentedFailure, 'provider'>[]> = {
  OpenAI: [
    {
      name: 'rate',
      fault: 'rate',
      status: 429,
      message: 'Rate limit reached: Limit 30000, Used 29990, Requested 50.',
      error: { code: 'rate_limit_exceeded' },
      headers: retryAfter,
    },
    {
      name: 'too large',
      fault: 'input',
      status: 429,
      message: 'Request too large: Limit 30000, Requested 45000.',
      error: { code: 'rate_limit_exceeded' },
    },
    {
      name: 'no credit',
      fault: 'account',
      status: 429,
      message: 'You exceeded your current quota.',
      error: { code: 'insufficient_quota' },
    },
  ],
  Anthropic: [
    {
      name: 'overloaded',
      fault: 'service',
      status: 529,
      message: 'Overloaded',
      error: { type: 'overloaded_error' },
    },
    {
      name: 'no credit',
      fault: 'account',
      status: 400,
      message: 'Your credit balance is too low to access the API.',
      error: { type: 'invalid_request_error' },
    },
    {
      name: 'too long',
      fault: 'input',
      status: 400,
      message: 'prompt is too long',
      error: { type: 'invalid_request_error' },
    },
  ],
  Gemini: [
    {
      name: 'rate',
      fault: 'rate',
      status: 429,
      message: 'Quota exceeded.',
      error: google('RetryInfo', { retryDelay: '2s' }),
    },
    {
      name: 'daily quota',
      fault: 'account',
      status: 429,
      message: 'Quota exceeded.',
      error: google('QuotaFailure', {
        violations: [{ quotaId: 'GenerateRequestsPerDayPerProjectPerModel' }],
      }),
    },
  ],
  Azure: [
    {
      name: 'too large',
      fault: 'input',
      status: 429,
      message: 'Please retry after 86400 seconds.',
      headers: { 'retry-after': '86400' },
    },
    {
      name: 'filter',
      fault: 'input',
      status: 400,
      message: 'The response was filtered.',
      error: { code: 'content_filter' },
    },
  ],
  Groq: [
    {
      name: 'too large',
      fault: 'input',
      status: 413,
      message: 'Request too large: Limit 6000, Requested 9000.',
    },
    { name: 'capacity', fault: 'service', status: 498, message: 'Flex tier capacity exceeded.' },
  ],
  OpenRouter: [
    { name: 'no credit', fault: 'account', status: 402, message: 'Insufficient credits.' },
    {
      name: 'moderation',
      fault: 'input',
      status: 403,
      message: 'Your input was flagged.',
      error: { metadata: { reasons: ['violence'] } },
    },
  ],
  LiteLLM: [
    {
      name: 'budget',
      fault: 'account',
      status: 400,
      message: 'Budget has been exceeded!',
      error: { type: 'budget_exceeded' },
    },
  ],
  vLLM: [{ name: 'dead engine', fault: 'service', status: 500, message: 'EngineCore encountered an issue.' }],
  SGLang: [{ name: 'full queue', fault: 'service', status: 503, message: 'The request queue is full.' }],
  'llama.cpp': [
    {
      name: 'loading',
      fault: 'service',
      status: 503,
      message: 'Loading model',
      error: { type: 'unavailable_error' },
    },
    {
      name: 'too long',
      fault: 'input',
      status: 400,
      message: 'the request exceeds the available context size',
      error: { type: 'exceed_context_size_error' },
    },
  ],
  Ollama: [{ name: 'full queue', fault: 'service', status: 503, message: 'server busy, please try again.' }],
};

export const documentedFailures: readonly DocumentedFailure[] = Object.entries(byProvider).flatMap(
  ([provider, failures]) => failures.map((failure) => ({ provider, ...failure })),
);
