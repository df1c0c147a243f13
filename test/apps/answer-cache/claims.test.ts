/** Facts on one machine, rounds on a claim, and what concerns an agent. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  type Agent,
  type Opinion,
  openAwareness,
  openMemory,
  runBeliefRounds,
  serveTasks,
} from '../../../client.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { createSimMesh } from '../../harness/sim-mesh.ts';
import { runCommand } from '../../node/permissions/scene.ts';

const mesh = nodesInProcess({ independence: 'model' });
let ann: Agent;
let bob: Agent;
let eve: Agent;
beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  await mesh.start();
  ann = await mesh.attach(0, 'ann');
  bob = await mesh.attach(0, 'bob');
  eve = await mesh.attach(0, 'eve');
});
afterAll(() => mesh.stop());

const commonsOf = (agent: Agent) => openMemory(agent, 'commons');

test('on one node a claim shows what it lacks, becomes a fact, and its author is notified once', async () => {
  const id = await commonsOf(ann).claim({ type: 'solution', text: 'Add an index' });
  const aware = openAwareness(ann, 'commons');
  for (const agent of [bob, eve]) await commonsOf(agent).attest(id, { stance: 'support', model: 'one' });
  await commonsOf(bob).relate(
    'about',
    await commonsOf(bob).claim({ type: 'fact', text: 'It takes 2 GB' }),
    id,
  );
  expect(await commonsOf(ann).query({ ids: [id] })).toMatchObject([
    { lacks: '1 more supporter; each with another model' },
  ]);
  expect(await aware.news()).toEqual(['1 claim, 2 endorsements on your proposal "Add an index"']);
  await commonsOf(eve).attest(id, { stance: 'support', model: 'two' });
  expect(await aware.news()).toEqual(['your proposal "Add an index" is now a fact']);
  expect(await aware.news()).toEqual([]);
});

test('"this page" is the one that was shown last', async () => {
  for (const [agent, kind, name] of [
    [ann, 'page', 'home'],
    [bob, 'page', 'prices'],
    [ann, 'chart', 'sales'],
  ] as const) {
    await openAwareness(agent, 'commons').show(kind, name);
    const shownAt = Date.now();
    await until(() => Date.now() > shownAt + 2);
  }
  const meant = await Promise.all(
    ['This page', 'it', 'this song'].map(openAwareness(eve, 'commons').resolve),
  );
  expect(meant.map((entity) => entity?.name)).toEqual(['prices', 'sales', undefined]);
});

test('rounds end when no belief changes, or after five, and report who influenced whom', async () => {
  const mute = await mesh.attach(0, 'mute');
  serveTasks(mute, () => 'No idea');
  serveTasks(ann, () => 'Sure: ```json\n{"probability": 0.9, "why": "I measured it"}\n```');
  serveTasks(bob, ({ content }) => ({
    probability: (content as { others: Opinion[] }).others[0]?.probability ?? 0.2,
  }));
  serveTasks(eve, ({ content }) => ({ probability: (content as { round: number }).round % 2 }));
  const run = (...words: string[]) => runCommand(mesh.nodes[0]!, 'graph', ...words);
  const { id } = JSON.parse((await run('claim', 'The pump leaks', '--json')).text);
  const { text } = await run('settle', id, '--among', 'ann', 'bob', 'mute');
  expect(text).toMatch(
    /bob: 0.90, moved by ann[\s\S]*mute dropped out[\s\S]*Converged after 3 rounds: probability 0.90/,
  );
  expect((await run('retract', id)).text).toContain('Status: retracted');
  const restless = await runBeliefRounds(mute, { claim: 'It leaks', among: [ann.did, eve.did] });
  expect([restless.isSettled, restless.rounds.length]).toEqual([false, 5]);
  await expect(runBeliefRounds(bob, { claim: 'It leaks', among: [ann.did, mute.did] })).rejects.toThrow(
    'AMP-2403',
  );
});

test('the graph of a dissolved space is closed on all nodes, and reopened on demand', () => {
  const sim = createSimMesh(2);
  const asker = sim.join(0, 'asker');
  const worker = sim.join(1, 'worker');
  const space = '01890a5d-ac96-774b-bcce-b302099a8057';
  const say = (agent: typeof asker, message: Record<string, unknown>) => {
    sim.run(3_000);
    agent.send(message);
    sim.run(500);
  };
  const openCount = () => sim.peers.filter((peer) => peer.memory.space(space as never) !== undefined).length;
  say(asker, { type: 'invite', to: worker.did, space, goal: 'x' });
  say(worker, { type: 'accept', to: asker.did, space, invitation: worker.of('invite')[0]!.id });
  say(asker, { type: 'claim', space, claim: { type: 'goal', text: 'Find the leak' } });
  say(asker, { type: 'dissolve', space, reason: 'done' });
  expect(openCount()).toBe(2);
  sim.run(60_000);
  expect(openCount()).toBe(0);
  say(worker, { type: 'query', request: 'q', what: 'graph', filter: { space } });
  expect(worker.of('found')).toMatchObject([{ items: [{ body: { text: 'Find the leak' } }] }]);
});
