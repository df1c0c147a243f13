/** A provider for `testMesh` that takes its time, refuses some calls, and keeps a bill. */
import { Limiter } from '../../../client/calls/index.ts';
import { sleep } from '../../../client/connection/index.ts';
import type { LlmRequest } from '../../../client/define/llm/shared-llm.ts';
import { type AgentDefinition, defineAgent, defineSkill } from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

export interface Pace {
  /** A prompt with `wait:SECONDS` overrides it. */
  readonly ms?: (prompt: string) => number;
  readonly isSerial?: boolean;
  /** The share of the prompts whose first call gets a 429. */
  readonly limitedShare?: number;
}

/** It replies with the word after `say:`, or else with the prompt. */
export function createSlowLlm({ ms = () => 0, isSerial, limitedShare = 0 }: Pace) {
  const limiter = new Limiter(isSerial ? 1 : 10_000);
  const limited = new Set<string>();
  const llm = { bill: { calls: 0, tokens: 0, cost: 0 }, requests: [] as LlmRequest[], runningCount: 0, call };

  async function call(request: LlmRequest) {
    const { prompt, signal } = request;
    llm.requests.push(request);
    if (!limited.has(prompt) && Math.random() < limitedShare) {
      limited.add(prompt);
      throw new AmpError('AMP-2704', 'The LLM answered 429.', { retryAfterMs: 2_000 });
    }

    // A cancelled call is on the bill too.
    llm.bill = { ...llm.bill, calls: llm.bill.calls + 1 };
    llm.runningCount += 1;
    try {
      const place = await limiter.enter(Infinity, signal, Infinity);
      const seconds = /wait:(\d+)/.exec(prompt)?.[1];
      await sleep(seconds ? 1_000 * Number(seconds) : Math.round(ms(prompt)), signal).finally(place.leave);
    } finally {
      llm.runningCount -= 1;
    }

    const tokens = prompt.length;
    const cost = tokens / 1_024;
    llm.bill = { ...llm.bill, tokens: llm.bill.tokens + tokens, cost: llm.bill.cost + cost };
    return { text: /say:(\S+)/.exec(prompt)?.[1] ?? prompt, tokens, cost };
  }
  return llm;
}

export type SlowLlm = ReturnType<typeof createSlowLlm>;

export function withLlm<Value>(
  { nodes = 1, seed = 1, ...pace }: Pace & { readonly nodes?: number; readonly seed?: number },
  run: (mesh: TestMesh, llm: SlowLlm) => Promise<Value>,
): Promise<Value> {
  const llm = createSlowLlm(pace);
  return testMesh({ nodes, seed, llm: llm.call, timeLimitMs: 3_600_000 }, (mesh) => run(mesh, llm));
}

export const draft = defineSkill({ name: 'draft', description: 'Drafts a section of a travel guide' });
export const question = { question: 'Print it?', options: ['yes', 'no'] };

/** Each of its handlers asks the LLM. */
export const writer = (name: string, more: Partial<AgentDefinition> = {}) =>
  defineAgent({
    name,
    skills: [draft.handle((text, self) => self.llm(text))],
    onBid: async (_, self) => Number(await self.llm('bid say:0.8')),
    onBroadcast: async (_, self) => ({ offer: await self.llm(name), confidence: 0.8 }),
    onBallot: ({ options }, self) => self.llm('say:Yes.', { choices: options }),
    ...more,
  });

/** Resolves with the result or the error, and the virtual time that it took. */
export async function timed<Value>(run: () => Promise<Value>) {
  const startedAt = Date.now();
  const end = await run().catch((error: AmpError) => error);
  return { end, seconds: Math.round((Date.now() - startedAt) / 1_000) };
}
