/** What `graph.get` returns, and what `onBelief` hears. `python/tests/test_beliefs.py` replays the same cases. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { AmpError, type BeliefChange, defineAgent, openMemory, type RunningAgent } from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

/** `get` has the value, the status and the numbers of agents for and against. The cases with `why` are in the guide. */
interface Case {
  readonly steps: string;
  readonly get: string;
  readonly rivals?: string;
  readonly why?: string;
}

const cases: readonly Case[] = JSON.parse(
  readFileSync(new URL('belief-cases.json', import.meta.url), 'utf8'),
);
const checkers = ['ada', 'bo'].map((name) => defineAgent({ name, onClaim: () => 'support' }));
const claim = ({ graph }: RunningAgent, value: unknown, subject = 'db') =>
  graph.claim(`It is ${value}`, { subject, predicate: 'state', value });
const describeChange = ({ belief }: BeliefChange) => (belief ? `${belief.value} ${belief.status}` : 'ended');

async function playCase(mesh: TestMesh, agents: readonly RunningAgent[], { steps }: Case, subject: string) {
  const ids = new Map<string, string>();
  for (const step of steps.split('; ')) {
    const [name = '', verb = '', word = '', seconds] = step.split(' ');
    const agent = agents.find((runningAgent) => runningAgent.name === name)!;
    const expiry = seconds === undefined ? {} : { expiresInMs: 1_000 * Number(seconds) };

    if (name === 'wait') await mesh.sleep(1_000 * Number(verb));
    else if (verb === 'set') ids.set(name, await agent.graph.set(subject, 'state', word, expiry));
    else if (verb === 'claim') ids.set(name, await claim(agent, word, subject));
    else if (verb === 'retract') await agent.graph.retract(ids.get(name)!);
    else await agent.graph.attest(ids.get(word)!, verb as 'support' | 'dispute');
    await mesh.sleep(2_000);
  }

  const belief = await mesh.user.graph.get(subject, 'state');
  const get = belief ? `${belief.value} ${belief.status} ${belief.agents.length} ${belief.against}` : '';
  return { steps, get, rivals: belief?.rivals.map(({ value }) => value).join() ?? '' };
}

test('each case gives its belief', () =>
  testMesh(async (mesh) => {
    const agents = await mesh.start(...['a', 'b', 'c', 'd'].map((name) => defineAgent({ name })));
    const found = await Promise.all(
      cases.map((example, at) => playCase(mesh, agents, example, `case ${at}`)),
    );

    expect(found).toEqual(cases.map(({ steps, get, rivals = '' }) => ({ steps, get, rivals })));
  }));

test('a value with half a character is mended, also when it is repeated', () =>
  testMesh({ nodes: 1 }, async ({ user }) => {
    const cut = 'Ship it 🚀'.slice(0, 9);
    for (const write of [
      () => user.graph.set('db', 'state', cut),
      () => claim(user, cut),
      () => claim(user, cut),
    ]) {
      await write();
    }
    expect((await user.graph.get('db', 'state'))?.value).toBe(cut.toWellFormed());
  }));

test("the README's examples are among the cases", () => {
  const page = readFileSync(new URL('../../../crdt/graph/README.md', import.meta.url), 'utf8');
  const shown = [...page.matchAll(/^\| (`a` .*) \|$/gm)].map(([, row]) => {
    const [steps, ...cells] = row!.split('|').map((cell) => cell.trim());
    const plain = steps!.replaceAll(/(\d+) s pass/g, 'wait $1').replaceAll(/for (\d+) s/g, '$1');
    const get = cells.slice(0, 4).join(' ').replace('none', '').trim();
    return {
      steps: plain
        .replaceAll(/`(\w)` (\w+)s/g, '$1 $2')
        .replaceAll('`', '')
        .replaceAll(',', ';'),
      get,
    };
  });

  expect(shown).toEqual(cases.filter(({ why }) => why).map(({ steps, get }) => ({ steps, get })));
});

test('onBelief hears the start, a confirmation, a dispute, a retraction and an expiry', () =>
  testMesh(async (mesh) => {
    const heard: string[] = [];
    const [ada, bo] = [
      ...(await mesh.startOn(1, defineAgent({ name: 'ada' }))),
      ...(await mesh.startOn(2, defineAgent({ name: 'bo' }))),
    ];
    const { graph } = mesh.user;
    const id = await graph.set('db', 'state', 'up');
    await graph.set('db', 'port', 5432);
    await mesh.startOn(
      1,
      defineAgent({ name: 'watcher', onBelief: { state: (change) => heard.push(describeChange(change)) } }),
    );

    const steps = [
      () => Promise.all([ada, bo].map((agent) => agent.graph.attest(id, 'support'))),
      () => graph.set('db', 'state', 'up'),
      () => Promise.all([ada, bo].map((agent) => agent.graph.attest(id, 'dispute'))),
      () => graph.retract(id),
      () => graph.set('db', 'state', null, { expiresInMs: 5_000 }),
      () => graph.set('db', 'state', null, { expiresInMs: 5_000 }),
    ];
    for (const step of steps) {
      await step();
      await mesh.sleep(3_000);
    }
    await mesh.sleep(10_000);

    // The handler may see the moment between the two disputes.
    expect(heard.join()).toMatch(
      /^up hypothesis,up fact,(up hypothesis,)?up contested,ended,null hypothesis,null hypothesis,ended$/,
    );
  }));

test('onBelief runs at most once a second for a subject, ends on the last value, and takes runOnce', () =>
  testMesh(async (mesh) => {
    const runs: { atMs: number; subject: string; value: unknown }[] = [];
    const state = ({ subject, belief }: BeliefChange) =>
      runs.push({ atMs: Date.now(), subject, value: belief?.value });
    await mesh.deploy(defineAgent({ name: 'watcher', onBelief: { state }, runOnce: ['onBelief'] }));

    for (let value = 1; value <= 20; value++) {
      for (const subject of ['db', 'dns']) await mesh.user.graph.set(subject, 'state', value);
      await mesh.sleep(150);
    }
    await mesh.sleep(3_000);

    for (const subject of ['db', 'dns']) {
      const own = runs.filter((run) => run.subject === subject);
      expect(own.at(-1)!.value).toBe(20);
      expect(own.slice(1).filter(({ atMs }, at) => atMs - own[at]!.atMs < 1_000)).toEqual([]);
    }
  }));

test('a verdict on a claim that has expired meanwhile is dropped, but one on an unknown claim fails', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const slow = defineAgent({
      name: 'slow',
      onClaim: (_, self) => self.sleep(8_000).then(() => 'support'),
      onBelief: {
        async state({ belief }, self) {
          await self.sleep(8_000);
          if (belief) await self.graph.attest(belief.claim.id, 'support').then(() => self.log('goes on'));
        },
      },
    });
    const [{ graph }] = await mesh.startOn(1, slow);
    const id = await mesh.user.graph.set('db', 'state', 'up', { expiresInMs: 3_000 });
    await mesh.sleep(20_000);

    expect(mesh.logs).toEqual(['slow: goes on']);
    await expect(graph.attest(`${id}0`, 'support')).rejects.toMatchObject({ code: 'AMP-1706' });
  }));

test('overlapping claims of one agent replace each other in order', () =>
  testMesh({ nodes: 1 }, async ({ user }) => {
    await Promise.all([claim(user, 'slow'), user.graph.set('db', 'state', 'up'), claim(user, 'down')]);
    expect((await user.graph.query()).map(({ value }) => value)).toEqual(['down']);
  }));

test('replicas share one voice', () =>
  testMesh(async (mesh) => {
    await mesh.deploy(defineAgent({ name: 'probe', onStart: (self) => self.graph.set('db', 'state', 'up') }));
    await mesh.sleep(3_000);

    const belief = await mesh.user.graph.get('db', 'state');
    expect([belief?.status, belief?.agents.length]).toEqual(['hypothesis', 1]);
  }));

test('a vote on a conflict binds the earlier claims, and no later one', () =>
  testMesh(async (mesh) => {
    const voters = [...(await mesh.startOn(1, checkers[0]!)), ...(await mesh.startOn(2, checkers[1]!))];
    const [first, second] = await mesh.startOn(
      0,
      defineAgent({ name: 'first' }),
      defineAgent({ name: 'second' }),
    );
    const memory = openMemory(mesh.user.agent, 'commons');
    async function readStatuses() {
      await mesh.sleep(2_000);
      const claims = (await mesh.user.graph.query()).map(({ value, status }) => `${value} ${status}`);
      return [...claims.sort(), (await memory.conflicts())[0]!.status].join();
    }

    await claim(first, 'up');
    const winner = await claim(second, 'down');
    expect(await readStatuses()).toBe('down contested,up contested,open');

    const conflict = String((await memory.conflicts())[0]!.id);
    for (const { agent } of voters) await openMemory(agent, 'commons').resolve(conflict, winner);
    expect(await readStatuses()).toBe('down fact,up contested,resolved');

    await claim(mesh.user, 'slow');
    expect(await readStatuses()).toBe('down contested,slow contested,up contested,open');

    for (const { graph } of voters) await graph.attest(winner, 'dispute');
    expect(await readStatuses()).toBe('down disputed,slow fact,up contested,open');
  }));

test('a retracted relation returns under its next id', () =>
  testMesh({ nodes: 1 }, async ({ user: { graph, agent } }) => {
    const ends = [await graph.claim('Ann'), await graph.claim('Acme')] as const;
    for (let count = 0; count < 3; count++) await graph.retract(await graph.relate('works-at', ...ends));

    const id = await graph.relate('works-at', ...ends);
    expect(await graph.relate('works-at', ...ends)).toBe(id);
    expect((await openMemory(agent, 'commons').relations()).map((relation) => relation.id)).toEqual([id]);
  }));

test('bad input gets a clear error', () =>
  testMesh({ nodes: 1 }, async ({ user: { graph } }) => {
    const misuses = [
      () => graph.set('', 'state', 1),
      () => graph.set('db', 'x'.repeat(129), 1),
      () => graph.set('db', 'state', undefined),
      () => graph.set('db', 'state', 1, { expiresIn: 5 } as never),
      () => graph.get('db', undefined as never),
    ];
    for (const misuse of misuses) await expect(misuse()).rejects.toMatchObject({ code: 'AMP-1502' });

    await graph.set('db', 'state', 'up');
    await expect(graph.set('db', 'state', 'x'.repeat(100_000))).rejects.toThrow(AmpError);
    expect((await graph.get('db', 'state'))?.value).toBe('up');
  }));
