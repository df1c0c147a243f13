/** A workflow's budget and its bill outlast the machine that runs it. */
import { expect, test } from 'vitest';
import {
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
  type WrittenFlow,
} from '../../../../client.ts';
import { addressOfPlace } from '../../../../sim/programs/virtual-network.ts';
import { inFlowWorld, pass } from '../../../harness/flow-mesh.ts';

const about = 'Writes a poem about tea';
const write = defineSkill({ name: 'write', description: about, readOnly: true });
const steps = { ask: { ask: about }, call: { call: 'write', input: about } };
/** The poet's node stays. Each of the others is killed in turn, so one of them has run the workflow. */
const poetsPlace = 3;

const cases = Object.keys(steps).flatMap((kind) => [1, 2, 3].map((seed) => [kind, seed] as const));

test.each(cases)('the budget of %s steps holds while their runner moves, with seed %i', play);

function play(kind: string, seed: number): Promise<void> {
  return inFlowWorld(
    async ({ flows, kill, boot }) => {
      let logged = 0;
      async function llm() {
        logged += 100;
        await pass(20_000);
        return { text: 'A verse', tokens: 100 };
      }
      const handler = write.handle(async (_, self) => {
        for (let verse = 0; verse < 4; verse++) await self.llm(`Verse ${verse}`);
        return 'a poem';
      });
      const connect = async () => ({ nodes: [addressOfPlace(poetsPlace)], key: await createAgentKey() });
      const quiet = { onWarning: () => undefined, onError: () => undefined };
      await startAgents([defineAgent({ name: 'poet', skills: [handler] })], { connect, llm, ...quiet });
      await pass(10_000);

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
      expect(logged).toBe(1_000);
    },
    { seed, nodeCount: 4 },
  );
}
