/**
 * What the refusals of providers mean. The status decides, except where a row of this table says otherwise. A gateway
 * passes on the errors of the provider behind it, so every row applies to every server.
 */
import type { FailureCause } from '../calls/index.ts';
import { cutText } from '../text/cut-text.ts';
import { parseJson } from './apis/index.ts';
import type { Json } from './apis/model-api.ts';
import { causeOfStatus, readPauseMs } from './reply-cause.ts';

export interface ProviderReply {
  readonly status: number;
  readonly body: string;
  readonly nowMs: number;
  readHeader(name: string): string | undefined;
}

interface Refusal {
  readonly status: number;
  readonly error: Json;
  readonly message: string;
  /** The error's `type`, `code` and `status`, and the codes in its details. */
  readonly names: readonly unknown[];
  readonly pauseMs: number | undefined;
}

interface ProviderRow {
  readonly provider: string;
  readonly source: string;
  /** No credit, a spent quota or a wrong key. */
  isOfAccount?(refusal: Refusal): boolean;
  /** The provider will never take this request. */
  isOfInput?(refusal: Refusal): boolean;
  isOutage?(refusal: Refusal): boolean;
  /** The cause may be the request or the account, so the refusal fails one call, and pauses nobody. */
  isAmbiguous?(refusal: Refusal): boolean;
}

const isNamed =
  (...wanted: readonly string[]) =>
  ({ names }: Refusal) =>
    wanted.some((name) => names.includes(name));

/** A limit of tokens per minute answers alike if it is used up, and if the request alone exceeds it. */
function exceedsLimit({ status, message }: Refusal): boolean {
  const [, limit, requested] = /\bLimit:? (\d+), Requested:? ~?(\d+)/.exec(message) ?? [];
  return (status === 429 || status === 413) && Number(requested) > Number(limit);
}

const listDetails = (error: Json): Json[] => [error.details ?? []].flat().map(Object);

export const providerRows: readonly ProviderRow[] = [
  {
    provider: 'OpenAI',
    source: 'https://developers.openai.com/api/docs/guides/error-codes',
    isOfAccount: isNamed(
      'insufficient_quota',
      'credit_balance_exhausted',
      'organization_spend_limit_exceeded',
      'project_spend_limit_exceeded',
      'organization_usage_limit_exceeded',
      'billing_hard_limit_reached',
    ),
    isOfInput: exceedsLimit,
  },
  {
    provider: 'Anthropic',
    source: 'https://platform.claude.com/docs/en/api/errors',
    isOfAccount: (refusal) =>
      isNamed('billing_error', 'enforced_spend_limit_reached')(refusal) ||
      /^(Your credit balance is too low|You have reached your specified [\w ]*usage limits)/.test(
        refusal.message,
      ),
    isOutage: isNamed('overloaded_error'),
  },
  {
    provider: 'Gemini',
    source: 'https://ai.google.dev/gemini-api/docs/troubleshooting',
    isOfAccount: (refusal) =>
      isNamed('FAILED_PRECONDITION', 'API_KEY_INVALID')(refusal) ||
      listDetails(refusal.error)
        .flatMap(({ violations }) => violations ?? [])
        .some((violation) => String(violation?.quotaId).includes('PerDay')),
  },
  {
    provider: 'Azure',
    source: 'https://learn.microsoft.com/azure/ai-foundry/openai/quotas-limits',
    // Azure asks for a pause of a whole day if a request exceeds the tokens of a minute, and states no sizes.
    isAmbiguous: ({ status, pauseMs }) => status === 429 && pauseMs === 86_400_000,
  },
  {
    provider: 'Groq',
    source: 'https://console.groq.com/docs/errors',
    isOfAccount: isNamed('blocked_api_access'),
    isOfInput: exceedsLimit,
  },
  {
    provider: 'OpenRouter',
    source: 'https://openrouter.ai/docs/errors',
    // OpenRouter's moderation answers with 403.
    isOfInput: ({ status, error }) => status === 403 && Array.isArray(error.metadata?.reasons),
  },
  {
    provider: 'LiteLLM',
    source: 'https://docs.litellm.ai/docs/proxy/users',
    isOfAccount: isNamed('budget_exceeded'),
  },
  {
    provider: 'vLLM',
    source: 'https://github.com/vllm-project/vllm/tree/main/vllm/entrypoints/openai',
    // The server ends after this error.
    isOutage: ({ status, message }) =>
      status === 500 && message.startsWith('EngineCore encountered an issue'),
  },
  // The status says all: 400 for a prompt that is too long, and 503 for a full queue.
  {
    provider: 'SGLang',
    source: 'https://github.com/sgl-project/sglang/tree/main/python/sglang/srt/entrypoints',
  },
  {
    provider: 'llama.cpp',
    source: 'https://github.com/ggml-org/llama.cpp/blob/master/tools/server/README.md#api-errors',
    isOfInput: isNamed('exceed_context_size_error'),
    isOutage: isNamed('unavailable_error'),
  },
  // The status says all: 503 for a full queue, and 404 for a model that is not installed.
  { provider: 'Ollama', source: 'https://docs.ollama.com/api/errors' },
];

/** No call waits for a longer pause, such as the pause after a daily limit. */
export const pauseMsMax = 300_000;
const reasonCharsMax = 300;

export function classifyRefusal(reply: ProviderReply): FailureCause {
  const refusal = readRefusal(reply);
  const { status, pauseMs = 0 } = refusal;
  const says = (test: 'isOfAccount' | 'isOfInput' | 'isOutage' | 'isAmbiguous') =>
    providerRows.some((row) => row[test]?.(refusal));
  const reason = cutText(refusal.message, reasonCharsMax).toWellFormed();
  const account = { fault: 'account', isCommon: true, reason } as const;

  if (says('isOfAccount')) return account;
  if (says('isOfInput')) return { fault: 'input', isRefused: true };
  if (says('isAmbiguous')) return { fault: 'input' };
  if (status === 429 && pauseMs > pauseMsMax) return { ...account, resetsAt: reply.nowMs + pauseMs };

  const retryAfterMs =
    reply.readHeader('x-should-retry') === 'false' ? undefined : Math.min(pauseMs, pauseMsMax);
  const cause = causeOfStatus(says('isOutage') ? 503 : status, retryAfterMs);
  if (cause.fault === 'account') return account;
  return cause.fault === 'input' ? cause : { ...cause, reason };
}

/** Whether a smaller limit for the answer may make the provider take the request. */
export function mayBeAboutSize(reply: ProviderReply): boolean {
  return /token/i.test(readRefusal(reply).message);
}

function readRefusal({ status, body, nowMs, readHeader }: ProviderReply): Refusal {
  // Gemini's OpenAI API puts its error into a list.
  const [top] = [parseJson(body) ?? { message: body }].flat() as Json[];
  const given = top?.error ?? top;
  const error: Json = typeof given === 'object' && given !== null ? given : { message: given };
  const details = listDetails(error);

  // Gemini states its pause as a `google.rpc.RetryInfo`, such as "20s".
  const delaysMs = details.map(({ retryDelay }) => Number.parseFloat(retryDelay) * 1_000);
  return {
    status,
    error,
    message: typeof error.message === 'string' ? error.message : body,
    names: [
      error.type,
      error.code,
      error.status,
      ...details.flatMap((detail) => [detail.error_code, detail.reason]),
    ],
    pauseMs: readPauseMs(readHeader, nowMs) ?? delaysMs.find(Number.isFinite),
  };
}
