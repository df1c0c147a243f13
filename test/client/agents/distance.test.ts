/** Agents at a round trip of 2.4 s, in virtual time: waits grow with the distance, and results name who was missed. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { sleep } from '../../../client/connection/index.ts';
import { type Did, defineAgent, defineSkill, formCoalition } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

const far = { nodes: 2, roundTripMs: 2_400 };
const count = defineSkill({
  name: 'count',
  description: 'Counts the stock in the warehouse',
  input: z.object({}),
  output: z.object({ items: z.int() }),
});
const counter = (name: string, more = {}) =>
  defineAgent({ name, skills: [count.handle(() => ({ items: 7 }))], ...more });

test('the node tells a client the round trip and the travel time to an agent', () =>
  testMesh(far, async (mesh) => {
    const [there] = await mesh.startOn(1, counter('there'));
    const listed = await mesh.user.agent.listAgents([there.agent.did, mesh.user.agent.did]);
    const facts = Object.fromEntries(
      listed.map((agent) => [agent.name, [agent.roundTripMs, agent.travelMs]]),
    );
    expect(facts).toEqual({ there: [2_400, 7_200], 'test-user': [undefined, undefined] });
  }));

test('a broadcast waits for a distant offer, and ends when all have offered or declined', () =>
  testMesh(far, async (mesh) => {
    await mesh.startOn(1, counter('there'), counter('unwilling', { onBroadcast: () => undefined }));
    const startedAtMs = Date.now();
    const offers = await mesh.user.broadcast(count.description);
    expect([offers.map(({ name }) => name), offers.missing]).toEqual([['there'], []]);
    expect(Date.now() - startedAtMs).toBeLessThan(2_600);
  }));

test('a broadcast names a fitting agent that is late, and a near mesh waits no longer than asked', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.startOn(1, counter('slow', { onBroadcast: () => sleep(2_500).then(() => undefined) }));
    const startedAtMs = Date.now();
    const offers = await mesh.user.broadcast(count.description);
    expect(offers.missing).toMatchObject([{ name: 'slow', reason: 'late' }]);
    expect(Date.now() - startedAtMs).toBeLessThan(2_050);
  }));

test('a distant agent bids in a coalition and does its part', () =>
  testMesh(far, async (mesh) => {
    await mesh.startOn(1, counter('there'));
    const done = await mesh.user.formCoalition({ goal: 'Inventory', parts: { stock: count.with({}) } });
    expect(done).toMatchObject({ results: { stock: { items: 7 } }, workers: { stock: 'there' } });
  }));

test('a coalition names a called agent that cannot be reached', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const [gone] = await mesh.startOn(1, counter('gone'));
    await mesh.split([0], [1]);
    await mesh.sleep(5_000);
    const to: Did[] = [gone.agent.did];
    const team = await formCoalition(mesh.user.agent, { goal: 'Inventory', skills: [count.description], to });
    expect((await team.ended).missing).toEqual([
      { agent: to[0], name: 'gone', reason: 'unreachable', machine: 'n1' },
    ]);
  }));

test('voters whose invitations take longer than the usual window still vote', () =>
  testMesh({ nodes: 2, roundTripMs: 3_200 }, async (mesh) => {
    await mesh.startOn(1, ...['a', 'b'].map((name) => defineAgent({ name, onBallot: () => 'yes' })));
    const vote = await mesh.user.decide({ question: 'Go?', options: ['yes', 'no'], voters: ['a', 'b'] });
    expect(vote).toMatchObject({ outcome: 'yes', missing: [] });
  }));
