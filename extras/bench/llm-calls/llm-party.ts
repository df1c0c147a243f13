/** The TypeScript agent of `bench llm-calls`. One input makes all calls of a round, so the cost of an input does not count. */
import type { NodeAddress } from '../../../client.ts';
import { listReleases } from '../releases.ts';
import { type CallOrder, makeCalls, makePrompt, postPrompt } from './make-calls.ts';
import { model, plainModel } from './mock-server.ts';

const { node, release }: { node: NodeAddress; release?: string } = JSON.parse(process.argv[2]!);
const { defineAgent, defineSkill, startAgents } = (await listReleases(release)).at(-1)!.client;

const skill = defineSkill({ name: 'typescript', description: 'Calls an LLM', readOnly: true }).handle(
  async (text, self) => {
    const order: CallOrder = JSON.parse(text);
    const client = self.modelClient();

    await makeCalls(order, () => {
      if (order.kind === 'llm') return self.llm(makePrompt(), { model });
      if (order.kind === 'collected') return self.llm(makePrompt(), { model: plainModel });
      return postPrompt(client, order.kind);
    });
    return '';
  },
);

await startAgents([defineAgent({ name: 'typescript', skills: [skill] })], { nodes: [node] });
console.log('{}');
