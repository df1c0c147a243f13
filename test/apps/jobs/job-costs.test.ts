/** What a lookup, a vote and a labelled item cost. Each limit holds a gain, so raise one only for a reason. */
import { expect, test } from 'vitest';
import { serveDocuments } from '../../../apps/documents/client/index.ts';
import { connectAgent, createAgentKey } from '../../../client.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Costs, createCostMeter } from './job-costs.ts';
import { copiesOf, inTeamWorld, type TeamWorld, type TeamWorldInit } from './team-world.ts';

const fact = 'The code of locker L7 is 4711.';

async function measure(
  init: Pick<TeamWorldInit, 'roles' | 'reply' | 'nodeCount'>,
  count: number,
  prepare: (world: TeamWorld) => Promise<() => Promise<unknown>>,
): Promise<Costs> {
  const meter = createCostMeter();
  let costs: Costs | undefined;
  await inTeamWorld({ delayMs: () => 0, makePeer: meter.makePeer, ...init }, async (world) => {
    const work = await prepare(world);
    await work();
    costs = await meter.measure(count, work);
  });
  return costs!;
}

function expectAtMost(costs: Costs, limits: Partial<Costs>): void {
  for (const [kind, limit] of Object.entries(limits)) {
    expect.soft(costs[kind as keyof Costs], kind).toBeLessThanOrEqual(limit);
  }
}

function measureLookups(more: Partial<TeamWorldInit> = {}): Promise<Costs> {
  const roles = { clerk: { can: 'Answers questions about the office', node: 1 } };
  return measure({ roles, reply: () => `${fact} [1]`, ...more }, 10, async ({ ask }) => {
    const joining = { nodes: [addressOfPlace(2)], name: 'lockers', capabilities: [documentsCapability] };
    serveDocuments(await connectAgent({ ...joining, key: await createAgentKey() }), {
      share: 'passages',
      version: () => '1',
      search: async (_, init) => (init?.about ? [] : [{ file: '7.md', line: 1, text: fact, score: 0.9 }]),
    });
    await pass(3_000);
    return async () => {
      for (let turn = 0; turn < 10; turn++) {
        const { end, text } = await ask(`What is the code of locker L7${'?'.repeat(turn + 1)}`);
        expect([end, text]).toEqual(['complete', expect.stringContaining(fact)]);
        await pass(2_000);
      }
    };
  });
}

test('a lookup takes two calls for its search, one for its job, and one record', async () => {
  expectAtMost(await measureLookups(), {
    // Two of them look up the question's identifier in the knowledge graph.
    socketMessages: 33,
    commits: 1.5,
    signatures: 6,
    storedBytes: 11_000,
  });
});

test('a vote of two takes a call to each voter, and one record', async () => {
  const costs = await measure(
    { roles: copiesOf(3), reply: () => 'Tokyo' },
    1,
    async ({ ask }) =>
      async () => {
        expect((await ask('What is the capital of Japan?', { vote: 2 })).team.vote?.outcome).toBe('Tokyo');
      },
  );
  // `storedBytes` includes 2,400 for the attachment records that prove the voters' keys.
  expectAtMost(costs, { socketMessages: 70, commits: 4, signatures: 12, storedBytes: 29_400 });
});

test('labelled items travel in batches', async () => {
  const count = 200;
  const costs = await measure(
    { roles: copiesOf(2), reply: () => ({ choice: 'spam' }) },
    count,
    async (world) => {
      const lines = Array.from({ length: count }, (_, at) => `Win prize number ${at} now`);
      const files = [await world.attach('mails.txt', lines.join('\n'))];
      return async () => {
        const { text } = await world.ask('Is it spam?', {
          files,
          each: 'line',
          vote: 2,
          options: ['spam', 'ham'],
        });
        expect(text).toContain(`${count} of ${count} items are labelled`);
      };
    },
  );
  expectAtMost(costs, { socketMessages: 1, commits: 0.1, storedBytes: 400 });
});

test('a question among 32 nodes costs the mesh no more than twice as much as among 5', async () => {
  const among = (nodeCount: number) =>
    measure(
      {
        roles: Object.fromEntries(
          Object.entries(copiesOf(nodeCount - 1)).map(([name, role], at) => [
            name,
            { ...role, node: at + 1 },
          ]),
        ),
        nodeCount,
        reply: ({ kind }) => (kind === 'plan' ? { plan: { action: 'answer' } } : 'Tokyo'),
      },
      20,
      async ({ ask }) =>
        async () => {
          for (let turn = 0; turn < 20; turn++) {
            expect((await ask(`What is the capital of country ${turn}?`)).end).toBe('complete');
          }
        },
    );
  const few = await among(5);
  const many = await among(32);
  expect(many.packetBytes).toBeLessThan(2 * few.packetBytes);
});
