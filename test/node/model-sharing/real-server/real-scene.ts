/** Two real nodes: one shares a real LLM server, and the other has the caller. The server's own counters are the oracle. */
import { beforeAll } from 'vitest';
import { defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../../client.ts';
import { hasRealLlm, type RealLlm, startRealLlm } from '../../../harness/real-llm.ts';
import { useScene } from '../scene.ts';

const own = { size: '135M', server: 'llama.cpp' } as const;
export const hasServer = hasRealLlm(own);

export const sort = defineSkill({ name: 'sort', description: 'Finds the team for a ticket', readOnly: true });
export const teams = ['billing', 'repairs'];
/** Any model continues this for hundreds of tokens. */
export const countingPrompt = 'Count from 1 to 500: 1, 2, 3, 4, 5,';

export function useRealScene() {
  const scene = useScene();
  const started = {} as { llm: RealLlm; caller: RunningAgent };

  beforeAll(async () => {
    const llm = await startRealLlm(own);
    scene.atEnd(llm.stop);
    await scene.start(2, []);
    scene.share(1, 'real', { url: llm.url, only: [llm.name], concurrency: 1 });
    await scene.untilListed(llm.name, 1);

    const { agentUrl: url, agentToken: token } = scene.mesh.nodes[0]!;
    const skills = [sort.handle((ticket, self) => self.llm(ticket, { choices: teams }))];
    const [caller] = await startAgents([defineAgent({ name: 'sorter', skills })], {
      nodes: [{ url, token }],
    });
    scene.atEnd(() => caller!.stop());
    Object.assign(started, { llm, caller });
  }, 300_000);

  const ask = (path: string) => fetch(new URL(path, started.llm.url));

  return Object.assign(started, {
    scene,
    chat(fields: object) {
      const messages = [{ role: 'user', content: countingPrompt }];
      const body = { model: started.llm.name, messages, temperature: 0, ...fields };
      return scene.call(0, 'POST /v1/chat/completions', body);
    },

    /** The output tokens in the ledger. */
    async countBilled(): Promise<number> {
      const { usage } = await scene.operate(0, 'GET /shared-models/usage?by=model');
      return usage[0]?.outputTokens ?? 0;
    },

    /** The output tokens of all finished calls, as llama.cpp or vLLM counts them. Other servers give `undefined`. */
    async countWritten(): Promise<number | undefined> {
      const counter = /^(?:llamacpp:tokens_predicted_total|vllm:generation_tokens_total)\S* (\S+)/m;
      const found = counter.exec(await (await ask('/metrics')).text());
      return found ? Number(found[1]) : undefined;
    },

    /** The first slot of llama.cpp, with the tokens of its current or last call. Other servers give `undefined`. */
    async readSlot(): Promise<{ readonly isBusy: boolean; readonly writtenCount: number } | undefined> {
      const response = await ask('/slots');
      if (!response.ok) return undefined;

      const [slot] = await response.json();
      return { isBusy: slot.is_processing, writtenCount: slot.next_token?.[0]?.n_decoded ?? 0 };
    },
  });
}

export type RealScene = ReturnType<typeof useRealScene>;
