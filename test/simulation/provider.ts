/** The LLM of a run, with a log of what it has billed. A prompt of stored work begins with its workload's name. */
import type { SimulatedModel, TestMesh } from 'ampmesh/testing';
import { sleep } from '../../client/connection/index.ts';
import type { Plan } from './plans/plan.ts';

interface Request {
  readonly prompt: string;
  readonly signal: AbortSignal;
}

interface Reply {
  readonly text: string;
  readonly tokens: number;
}

export const scriptedTokens = 25;
const scriptedMs = 200;

export class Provider {
  /** The plan's shared model. */
  server: SimulatedModel | undefined;
  /** Answers the prompts of a program. */
  answerProgram: ((request: Request) => Promise<Reply>) | undefined;
  readonly #prompts: string[] = [];

  async share(mesh: TestMesh, { node, isHosted }: NonNullable<Plan['model']>): Promise<void> {
    this.server = await mesh.shareModel({ node, hosted: isHosted, price: { in: 2, out: 10 }, reply: 20 });
  }

  /** The script, for a plan without a shared model. */
  async answer(request: Request): Promise<Reply> {
    if (!/^(batch|workflow) /.test(request.prompt)) return this.answerProgram!(request);

    this.#prompts.push(request.prompt);
    await sleep(scriptedMs);
    return { text: 'Fine.', tokens: scriptedTokens };
  }

  billOf(workload: 'batch' | 'workflow'): { readonly calls: number; readonly tokens: number } {
    const log =
      this.server?.log.map(({ prompt, inputTokens, outputTokens }) => ({
        prompt,
        tokens: inputTokens + outputTokens,
      })) ?? this.#prompts.map((prompt) => ({ prompt, tokens: scriptedTokens }));
    const billed = log.filter(({ prompt, tokens }) => prompt.startsWith(workload) && tokens > 0);
    return { calls: billed.length, tokens: billed.reduce((sum, { tokens }) => sum + tokens, 0) };
  }
}
