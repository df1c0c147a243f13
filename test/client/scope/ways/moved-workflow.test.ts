/** A workflow's budget and its bill outlast the machine that runs it. */
import { expect, test } from 'vitest';
import {
  type AgentDefinition,
  type AgentKey,
  createAgentKey,
  defineAgent,
  defineSkill,
  openRuns,
  type StartAgentsInit,
  startAgents,
  type WrittenFlow,
} from '../../../../client.ts';
import { addressOfPlace } from '../../../../sim/programs/virtual-network.ts';
import { inFlowWorld, pass } from '../../../harness/flow-mesh.ts';

const about = 'Writes a poem about tea';
const write = defineSkill({ name: 'write', description: about, readOnly: true });
const steps = { ask: { ask: about }, call: { call: 'write', input: about }, team: { team: about } };
/** The poet's node stays. Each of the others is killed in turn, so one of them has run the workflow. */
const poetsPlace = 3;

const cases = Object.keys(steps).flatMap((kind) => [1, 2, 3].map((seed) => [kind, seed] as const));

test.each(cases)('the budget of %s steps holds while their runner moves, with seed %i', play);

function play(kind: string, seed: number): Promise<void> {
  return inFlowWorld(
    async ({ flows, kill, boot }) => {
      const provider = openProvider();
      await startPoet(provider, poetsPlace);

      const step = steps[kind as keyof typeof steps];
      const chain = { a: step, b: { ...step, after: 'a' }, c: { ...step, after: 'b' } };
      const id = await flows.start({ rules: { budget: { tokens: 1_000 } }, steps: chain } as WrittenFlow);
      for (let place = 0; place < poetsPlace; place++) {
        await pass(10_000 * seed);
        kill(place);
        await pass(40_000);
        await boot(place);
      }
      const { end, spent } = await flows.result(id);

      expect({ end, spent: spent.tokens }).toEqual({
        end: expect.not.stringMatching('complete'),
        spent: 1_000,
      });
      expect(provider.logged).toBe(1_000);
    },
    { seed, nodeCount: 4 },
  );
}

test.each(Object.entries(steps))(
  'the budget of %s steps holds if runner and worker end together',
  (_, step) =>
    inFlowWorld(async ({ flows, kill, boot }) => {
      const provider = openProvider();
      const init = { key: await createAgentKey(), verseCount: Infinity };
      const poet = await startPoet(provider, 0, init);
      const id = await flows.start({ rules: { budget: { tokens: 1_000 } }, steps: { step } } as WrittenFlow);
      while (provider.logged < 400) await pass(1_000);

      kill(0);
      poet.agent.close();
      await boot(0);
      await startPoet(provider, 0, init);

      expect((await flows.result(id)).spent.tokens).toBe(1_000);
      expect(provider.logged).toBe(1_000);
    }),
);

test.each(['ask', 'team'] as const)('what a lost worker of %s has spent is not granted again', (kind) =>
  inFlowWorld(async ({ flows }) => {
    const provider = openProvider();
    const poet = await startPoet(provider, 0, { verseCount: Infinity });
    const id = await flows.start({ rules: { budget: { tokens: 1_000 } }, steps: { a: steps[kind] } });
    while (provider.logged < 400) await pass(1_000);

    poet.agent.close();
    await startPoet(provider, 0, { verseCount: Infinity });

    expect((await flows.result(id)).spent.tokens).toBe(1_000);
    expect(provider.logged).toBe(1_000);
  }),
);

test.each(Object.entries(steps))('a running batch does not delay the LLM calls of %s steps', (_, step) =>
  inFlowWorld(
    async ({ flows, owner }) => {
      await startPoet(openProvider(0), 0);
      const wait = defineSkill({ name: 'wait', description: 'Waits' });
      await startOn(
        0,
        defineAgent({ name: 'waiter', skills: [wait.handle(() => pass(500_000).then(String))] }),
      );
      await openRuns(owner).startBatch('wait', ['long']);
      await pass(10_000);

      const startedAt = Date.now();
      const id = await flows.start({ rules: { budget: { tokens: 1_000 } }, steps: { step } } as WrittenFlow);
      expect((await flows.result(id)).end).toBe('complete');
      expect(Date.now() - startedAt).toBeLessThan(4_000);
    },
    { nodeCount: 3 },
  ),
);

function openProvider(answerMs = 20_000) {
  const provider = {
    logged: 0,
    async llm() {
      provider.logged += 100;
      await pass(answerMs);
      return { text: 'A verse', tokens: 100 };
    },
  };
  return provider;
}

function startPoet(
  { llm }: ReturnType<typeof openProvider>,
  place: number,
  { key, verseCount = 4 }: { readonly key?: AgentKey; readonly verseCount?: number } = {},
) {
  const handler = write.handle(async (_, self) => {
    for (let verse = 0; verse < verseCount; verse++) await self.llm(`Verse ${verse}`);
    return 'a poem';
  });
  return startOn(place, defineAgent({ name: 'poet', skills: [handler] }), { llm, key });
}

async function startOn(
  place: number,
  definition: AgentDefinition,
  { key, ...init }: StartAgentsInit & { readonly key?: AgentKey | undefined } = {},
) {
  const connect = async () => ({ nodes: [addressOfPlace(place)], key: key ?? (await createAgentKey()) });
  const quiet = { onWarning: () => undefined, onError: () => undefined };
  const [running] = await startAgents([definition], { connect, ...quiet, ...init });
  await pass(10_000);
  return running!;
}
