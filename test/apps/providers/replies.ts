/** Replies of providers, as their documentation describes them, and what an agent must make of each. */
import type { HeldCall } from '../../node/model-sharing/scene.ts';

interface Reply {
  readonly message?: object;
  readonly finish?: string;
  readonly usage?: object | null;
  /** Instead of a completion. */
  readonly body?: object;
  readonly status?: number;
  readonly headers?: Record<string, string>;
}

export interface ReplyCase {
  /** One for each request. The last one is repeated. */
  readonly replies: readonly Reply[];
  /** The answer, or the reason in the error. */
  readonly result: string | RegExp;
  /** @default 1 */
  readonly requestCount?: number;
}

const say = (content: unknown, more: Reply = {}): Reply => ({ message: { content }, ...more });
const paris = say('Paris');
const billed = (usage: object | null): ReplyCase => ({ replies: [{ ...paris, usage }], result: 'Paris' });

export const replyCases: Readonly<Record<string, ReplyCase>> = {
  plain: { replies: [paris], result: 'Paris' },
  'content filter': {
    replies: [say('Take the tablets, unless', { finish: 'content_filter' })],
    result: /content filter/,
  },
  refusal: { replies: [{ message: { content: null, refusal: 'I cannot help.' } }], result: /I cannot help/ },
  'failure midway': {
    replies: [say('The total is 12', { finish: 'error' }), paris],
    result: 'Paris',
    requestCount: 2,
  },
  'error with status 200': {
    replies: [{ body: { error: { code: 502, message: 'The provider is overloaded.' } } }, paris],
    result: 'Paris',
    requestCount: 2,
  },
  'parts of Mistral': {
    replies: [
      say([
        { type: 'thinking', thinking: [{ type: 'text', text: 'Let me see.' }] },
        { type: 'text', text: 'Paris' },
      ]),
    ],
    result: 'Paris',
  },
  'pause in milliseconds': {
    replies: [
      { status: 429, headers: { 'retry-after-ms': '2000' }, body: { error: { message: 'Slow down.' } } },
      paris,
    ],
    result: 'Paris',
    requestCount: 2,
  },
  'usage of OpenAI': billed({
    prompt_tokens: 100,
    completion_tokens: 2_000,
    total_tokens: 2_100,
    prompt_tokens_details: { cached_tokens: 50 },
    completion_tokens_details: { reasoning_tokens: 1_900 },
  }),
  'usage of Gemini': billed({ prompt_tokens: 100, completion_tokens: 10, total_tokens: 2_110 }),
  'usage of DeepSeek': billed({
    prompt_tokens: 50_000,
    completion_tokens: 10,
    total_tokens: 50_010,
    prompt_cache_hit_tokens: 49_000,
  }),
};

/** Sends the reply whole, or as a stream if the request asks for one. */
export function sendReply({ body: asked, response }: HeldCall, reply: Reply): void {
  const {
    message,
    finish = 'stop',
    usage = { prompt_tokens: 20, completion_tokens: 5, total_tokens: 25 },
  } = reply;
  const choice = {
    index: 0,
    [asked.stream ? 'delta' : 'message']: { role: 'assistant', ...message },
    finish_reason: finish,
  };
  const body = JSON.stringify(reply.body ?? { id: 'c', model: asked.model, choices: [choice], usage });
  const isStream = asked.stream === true && reply.status === undefined;

  response.writeHead(reply.status ?? 200, {
    'content-type': isStream ? 'text/event-stream' : 'application/json',
    ...reply.headers,
  });
  response.end(isStream ? `data: ${body}\n\ndata: [DONE]\n\n` : body);
}
