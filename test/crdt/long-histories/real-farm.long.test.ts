/**
 * Three real nodes run the farm at full speed, through a `kill -9` and a clock jump of three days. Their graphs then equal
 * what the agents wrote. `AMPMESH_TEST_MINUTES` sets the duration.
 */
import { afterAll, expect, test } from 'vitest';
import {
  connectSpace,
  createAgentKey,
  type Known,
  type Memory,
  openMemory,
  startAgents,
} from '../../../client.ts';
import { nodesAsProcesses, untilKnown } from '../../harness/nodes.ts';
import { sleep } from './aging-mesh.ts';
import { defineScout, farmSteps, fields, grower, readingOf } from './farm.ts';
import { shiftClocks, withShiftingClock } from './shift-clock.ts';
import { fillPages, japanese, repeat } from './writes.ts';

const durationMs = Number(process.env.AMPMESH_TEST_MINUTES ?? 20) * 60_000;
const mesh = nodesAsProcesses(withShiftingClock);
afterAll(() => mesh.stop());

async function start(definition: Parameters<typeof startAgents>[0][number], at: number) {
  const { agentUrl: url, agentToken: token } = mesh.nodes[at]!;
  const options = { key: await createAgentKey(), nodes: [{ url, token }], reconnectMs: 300_000 };
  return (await startAgents([definition], { connect: async () => options }))[0]!;
}

async function disturb(): Promise<void> {
  await sleep(durationMs / 3);
  const { httpUrl, kill } = mesh.nodes[0]!;
  await kill();
  await mesh.restart(0, { port: Number(new URL(httpUrl).port) });

  await sleep(durationMs / 3);
  await shiftClocks(mesh.nodes);
  await sleep(durationMs / 3);
}

async function readClaims(memory: Memory): Promise<string[]> {
  const claims: Known[] = [];
  for (let cursor = {}; ; cursor = { after: claims.at(-1)!.id }) {
    const page = await memory.query({ types: ['fact'], limit: 200, ...cursor });
    claims.push(...page);
    if (!page.isCut) return claims.map(({ body, status }) => `${body.text} ${status}`).sort();
  }
}

test('the graphs of three real nodes equal what the farm wrote', {
  timeout: durationMs + 900_000,
}, async () => {
  await mesh.startSome(3);
  const agents = await Promise.all(
    [grower, defineScout('drone', 0.9, true), defineScout('rover', 0.6, true)].map(start),
  );
  const self = agents[0]!;
  const scouts = agents.slice(1).map(({ agent }) => agent);
  await untilKnown(self.agent, scouts);

  const { space } = await connectSpace(
    self.agent,
    scouts.map(({ did }) => did),
    { goal: 'Notes', acceptMs: 30_000 },
  );
  const notes = openMemory(self.agent, space.id).document('notes');
  const memory = openMemory(self.agent, 'commons');
  await fillPages({ memory });

  let isOver = false;
  const faults = disturb().finally(() => (isOver = true));
  const interrupted: string[] = [];
  let round = 0;
  for (; !isOver; round++) {
    await farmSteps.claim(self, round);
    // A fault may end the coalition, vote or deposit that is under way.
    for (const step of [farmSteps.survey, farmSteps.trace, farmSteps.vote]) {
      await step(self, round).catch((error) => interrupted.push(`${step.name} ${round}: ${error}`));
    }

    // These make the log sparse enough to be compacted.
    await repeat(12, () => memory.register('round').set(round));
    notes.doc.getMap('m').set('round', round);
  }
  await faults;
  await notes.settled();

  const { items: heads } = await self.agent.query('heads', undefined, { space: 'commons' });
  console.log({ rounds: round, interrupted, heads });

  const statusOf = (at: number) => (at < round - fields.length ? 'retracted' : 'fact');
  const written = Array.from({ length: round }, (_, at) => `${readingOf(at)} ${statusOf(at)}`).sort();
  for (const { agent } of agents) {
    const seen = openMemory(agent, 'commons');
    const { doc } = openMemory(agent, space.id).document('notes');
    await expect.poll(() => readClaims(seen), { interval: 2_000 }).toEqual(written);
    await expect.poll(() => seen.register('round').get()).toBe(round - 1);
    await expect.poll(() => doc.getMap('m').get('round')).toBe(round - 1);
    await repeat(40, async (at) => expect(await seen.register(`page${at}`).get()).toBe(japanese));
  }

  expect(interrupted.length).toBeLessThanOrEqual(2 * 3);
  await Promise.all(agents.map((agent) => agent.stop()));
});
