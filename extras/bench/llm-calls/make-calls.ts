/** The calls of `bench llm-calls`. `llm_party.py` makes the same. */
import { model, tokenCount } from './mock-server.ts';

/**
 * - `llm`: `self.llm`, at a server with vLLM's gauges.
 * - `collected`: `self.llm`, at a server without gauges, whose reply the node reads as a stream.
 * - `whole` and `streamed`: requests to OpenAI's API.
 */
export type CallKind = 'llm' | 'collected' | 'whole' | 'streamed';

export interface CallOrder {
  readonly kind: CallKind;
  readonly count: number;
  readonly concurrency: number;
}

export interface Endpoint {
  readonly baseURL: string;
  readonly apiKey: string;
  readonly fetch: typeof fetch;
}

const prose = 'So the "sum" of both terms must equal that value,\nand hence we check each option in turn. ';
let promptCount = 0;

/** It has 2 kB, and its opening is its own. */
export const makePrompt = () => `${++promptCount} ${prose.repeat(22)}`;

export async function postPrompt(
  { baseURL, apiKey, fetch }: Endpoint,
  kind: CallKind,
  name = model,
): Promise<string> {
  const messages = [{ role: 'user', content: makePrompt() }];
  const response = await fetch(`${baseURL}/chat/completions`, {
    method: 'POST',
    headers: { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json' },
    body: JSON.stringify({ model: name, messages, stream: kind === 'streamed' }),
  });
  return response.text();
}

/** @throws Error if a reply lacks a token */
export async function makeCalls(
  { count, concurrency }: CallOrder,
  call: () => Promise<string>,
): Promise<void> {
  let leftCount = count;

  async function work(): Promise<void> {
    while (leftCount-- > 0) {
      const reply = await call();
      if (reply.match(/tok\b/g)?.length !== tokenCount) {
        throw new Error(`A wrong reply: ${reply.slice(-400)}`);
      }
    }
  }
  await Promise.all(Array.from({ length: concurrency }, work));
}
