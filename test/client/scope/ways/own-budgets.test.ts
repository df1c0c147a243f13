/** The budget option of each way to give work limits a defined agent, and the way reports what the provider has logged. */
import { expect, test } from 'vitest';
import {
  ask,
  callForProposals,
  defineAgent,
  defineSkill,
  formCoalition,
  getDone,
  requestTask,
  runFlow,
  type Self,
} from '../../../../client.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { testMesh } from '../../../../testing/index.ts';

const about = 'Writes a poem about tea';
const write = defineSkill({ name: 'write', description: about, readOnly: true });
const budget = { tokens: 200 };

/** A run that has spent its budget fails, and its error has the report. */
const runSteps = ({ agent }: Self, step: object) =>
  runFlow(agent, { rules: { budget }, steps: { a: step, b: { ...step, after: 'a' } } as never }).then(
    ({ spent }) => spent.tokens,
    (error) => error.facts.report.spent.tokens,
  );

/** Each returns the tokens that it reports. */
const ways: Record<string, (self: Self, to: Did) => Promise<unknown>> = {
  async 'a call'(self) {
    const tokens: number[] = [];
    await Promise.allSettled([
      self.call(write, about, { budget, onUsage: (bill) => tokens.push(bill.tokens) }),
    ]);
    return tokens[0];
  },
  requestTask: async ({ agent }, to) => (await requestTask(agent, to, about, { budget })).spent?.tokens,
  async getDone({ agent }) {
    const tokens: number[] = [];
    await getDone(agent, { capability: about }, about, {
      budget,
      onSpent: (spent) => tokens.push(spent.tokens),
    });
    return tokens[0];
  },
  async callForProposals({ agent }, to) {
    const terms = { bidMs: 500, leaseMs: 5_000, endMs: 60_000, ceiling: budget };
    const end = await callForProposals(agent, { to: [to], content: about, skills: [about], ...terms });
    return end.kind === 'result' ? end.result.spent.tokens : end.kind;
  },
  async formCoalition({ agent }) {
    const team = await formCoalition(agent, { goal: about, skills: [about], bidMs: 500, budget });
    return (await team.ended).results.get(about)?.spent.tokens;
  },
  "a workflow's ask steps": (self) => runSteps(self, { ask: about }),
  "a workflow's call steps": (self) => runSteps(self, { call: 'write', input: about }),
  ask: async ({ agent }) => (await ask(agent, { query: about, budget })).spent?.tokens,
};

test.each(Object.keys(ways))('%s stops a worker that wants 600 tokens at 200', async (name) => {
  let logged = 0;
  function llm() {
    logged += 100;
    return { text: 'A verse', tokens: 100 };
  }

  await testMesh({ nodes: 2, llm }, async (mesh) => {
    const handler = write.handle(async (_, self) => {
      for (let verse = 0; verse < 6; verse++) await self.llm(`Verse ${verse}`);
      return 'a poem';
    });
    const [poet] = await mesh.startOn(1, defineAgent({ name: 'poet', skills: [handler] }));

    expect({ reported: await ways[name]!(mesh.user, poet.agent.did), logged }).toEqual({
      reported: 200,
      logged: 200,
    });
  });
});
