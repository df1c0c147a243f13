/** Real nodes: `access show` agrees with what succeeds, and the other nodes enforce the limits of a personal machine. */
import { hash } from 'node:crypto';
import { beforeAll, expect, test } from 'vitest';
import { askToAdmit } from '../../../apps/documents/client/owner-protocol.ts';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import { actOnlyForOthers, makeId, readOwnIdentity } from '../../../client/connection/index.ts';
import { QueueLink } from '../../../client/queue/index.ts';
import { type Agent, ask, createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import type { Did } from '../../../protocol/brand.ts';
import { attachPartRule, type RequestRow } from '../../../protocol/privacy/index.ts';
import type { AccessOverview } from '../../../server/web-api/browser/access-rows.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { until, untilKnown } from '../../harness/nodes.ts';
import { useScene } from '../model-sharing/scene.ts';

const scene = useScene();
const { mesh, tokens, operate } = scene;
const office = 0;
const depot = 1;
const laptop = 2;
const refused = { code: 'AMP-1212' };
const clients: Record<string, Agent> = {};
/** Dana has a trusted machine, Bob a personal one, and Erik only a token, which he uses on Dana's. */
const placeOf: Record<string, number> = { dana: depot, bob: laptop, erik: depot };
const tokenOf = (name: string) => tokens[name] ?? mesh.nodes[placeOf[name]!]!.agentToken;

type Rule = { with?: string[] | undefined; daily?: number };

const keyedSkill = (name: string) =>
  defineSkill({ name: `${name}_keyed`, description: 'Counts', state: { name } });

async function serveSkill(at: number, name: string, rule: Rule, audience?: string[], hasState = false) {
  const inputs: string[] = [];
  const skill = defineSkill({ name, description: `Runs ${name}`, ...(audience && { audience }) });
  const handler = skill.handle((text) => String(inputs.push(text)));
  const { agentUrl: url, agentToken } = mesh.nodes[at]!;
  const connect = async () => ({
    nodes: [{ url, token: attachPartRule(agentToken, rule) }],
    key: await createAgentKey(),
  });
  const skills = [handler, ...(hasState ? [keyedSkill(name).handle(() => 'ok')] : [])];
  const [running] = await startAgents([defineAgent({ name: `${name}_at${at}`, skills })], {
    connect,
  });
  const { did } = running!.agent;

  scene.atEnd(() => running!.stop(0));
  await until(() =>
    mesh.nodes.every(({ peer }) => peer.nodeOf(did) && peer.capabilities.capabilitiesOf(did).length >= 3),
  );
  return { did, inputs, self: running!, stop: () => running!.stop(0) };
}

async function call(caller: Agent, did: Did, skill: string) {
  const { credential } = (await readOwnIdentity(caller))!;
  return caller.calls.call(
    { skill, value: 'x', credential, timeoutMs: 60_000 },
    { replicas: () => [{ did }] },
  );
}

/** Any other failure than a refusal fails the test. */
function succeeds(attempt: Promise<unknown>): Promise<boolean> {
  return attempt.then(
    () => true,
    (error) => (error.code === refused.code ? false : Promise.reject(error)),
  );
}

beforeAll(async () => {
  await scene.start(3, ['erik']);
  await until(() => mesh.nodes.every(({ peer }) => peer.peers().length === 2));
  await operate(office, 'POST /people', { change: 'add-keys', name: 'dana', keys: [mesh.nodes[depot]!.did] });
  for (const [name, at] of Object.entries(placeOf)) {
    clients[name] = await scene.connect(at, tokenOf(name), name);
  }
  await untilKnown(await scene.connect(office), Object.values(clients));
}, 120_000);

test('a keeper that becomes personal leaves the group, deletes its rows, and loses the operator’s role', async () => {
  const { did: node, peer, token } = mesh.nodes[laptop]!;
  const id = await clients.dana!.queue('mail').add('for Dana');
  await until(() => peer.keeping.describeReplica().openTasks.mail === 1);

  expect(await operate(office, 'POST /members', { change: 'assign', node, person: 'bob' })).toMatchObject({
    unheard: [],
    invitedOnly: true,
  });
  await until(() => !peer.keeping.describeReplica().hasCopy);
  expect(peer.keeping.describeReplica()).toMatchObject({ isKeeper: false, openTasks: {} });

  const asOperator = await scene.connect(laptop, token);
  await expect(asOperator.queue('mail').cancel(id)).rejects.toMatchObject(refused);
  await expect(asOperator.queue('mail').configure({ isPaused: true })).rejects.toMatchObject(refused);
  await expect(Array.fromAsync(asOperator.queue('@deployments').list('waiting'))).rejects.toMatchObject(
    refused,
  );
  expect(await clients.dana!.queue('mail').show(id)).toMatchObject({ state: 'waiting' });
  expect(await clients.bob!.queue('own').configure({ audience: ['erik'] })).toMatchObject({
    audience: ['erik'],
  });
});

const firstSeed = Number(process.env.AMPMESH_TEST_SEED ?? 1);

test.each([0, 1, 2, 3].map((at) => firstSeed + at))(
  'with seed %i, what is shown is what succeeds',
  async (seed) => {
    let drawCount = 0;
    const draw = () => hash('sha256', `${seed} ${drawCount++}`, 'buffer')[0]! / 256;
    const people = Object.keys(clients);
    const group = `group${seed}`;
    function drawAudience(): string[] | undefined {
      const names = [...people, group].filter(() => draw() < 0.35);
      return names.length === 0 ? undefined : names;
    }
    await operate(office, 'POST /people', {
      change: 'join',
      name: group,
      members: people.filter(() => draw() < 0.5),
    });

    const name = `part${seed}`;
    const skill = await serveSkill(office, name, { with: drawAudience() }, drawAudience());
    const folder = writeFiles(`${mesh.folder}/${name}`, { [`${name}.md`]: 'Text.' });
    scene.run(office, createShareKind(name, { folder, share: 'passages', with: drawAudience() }));
    scene.share(office, `server${seed}`, { url: (await scene.serve(name)).url, with: drawAudience() });
    await clients[draw() < 0.5 ? 'bob' : 'dana']!.queue(name).configure({
      audience: drawAudience(),
      tries: 2,
    });

    const findAgent = (prefix: string) =>
      mesh.nodes[office]!.peer.local.list().find((agent) => agent.name === `${prefix}-0`)?.did;
    const isAnnounced = (did?: Did) =>
      did && mesh.nodes.every(({ peer }) => peer.capabilities.capabilitiesOf(did).length > 0);
    await until(() => [name, `server${seed}`].map(findAgent).every(isAnnounced));

    const shown: AccessOverview = await operate(office, 'GET /page/permissions');
    for (const person of people) {
      const client = clients[person]!;
      const queue = client.queue(name);
      const prompt = { model: name, messages: [{ role: 'user', content: 'Tea?' }] };
      const admission = await askToAdmit(client, findAgent(name)!, []);
      const actual = {
        'use folder': typeof admission === 'string' ? admission : admission.isRefused !== true,
        'use skill': await succeeds(call(client, skill.did, name)),
        'use model': (
          await scene.call(placeOf[person]!, 'POST /v1/chat/completions', prompt, { token: tokenOf(person) })
        ).ok,
        'use queue': await succeeds(queue.add('x')),
        'administer queue': await succeeds(queue.configure({ tries: 2 })),
      };
      expect(verdictsOf(person), person).toMatchObject(actual);
    }

    // Last, because a second person's worker ends the ownership of an open queue.
    for (const person of people) {
      const claim = new QueueLink(clients[person]!, name).call('claim', { count: 0 });
      expect(verdictsOf(person)['serve queue'], person).toBe(await succeeds(claim));
    }

    function verdictsOf(person: string) {
      const rows = shown.people
        .find((access) => access.name === person)!
        .rows.filter((row) => row.name === name);
      return Object.fromEntries(rows.map(({ action, kind, isAllowed }) => [`${action} ${kind}`, isAllowed]));
    }
  },
);

test('an agent’s rule covers calls and tasks, counts for each person, and is in the log', async () => {
  const { did, inputs } = await serveSkill(office, 'advise', { with: ['dana', 'erik'], daily: 2 });
  const outcomes = await Promise.all(
    ['erik', 'erik', 'erik', 'dana', 'bob'].map((name) => succeeds(call(clients[name]!, did, 'advise'))),
  );
  expect(outcomes).toEqual([true, true, false, true, false]);

  const deputy = actOnlyForOthers(await scene.connect(depot));
  await expect(call(deputy, did, 'advise')).rejects.toMatchObject(refused);

  const replies = ['bob', 'dana'].map(async (name) => {
    const reply = Promise.withResolvers<string>();
    clients[name]!.on(
      'message',
      ({ type }) => (type === 'result' || type === 'failure') && reply.resolve(type),
    );
    await clients[name]!.send({ type: 'award', to: did, task: makeId(), fencing: 1, content: name });
    return reply.promise;
  });
  expect(await Promise.all(replies)).toEqual(['failure', 'result']);
  expect(inputs).toEqual(['x', 'x', 'x', 'dana']);

  const log: RequestRow[] = await operate(office, 'GET /access/log');
  const sum = (person: string, field: 'count' | 'refusedCount') =>
    log
      .filter((row) => row.name === 'advise_at0' && row.person === person)
      .reduce((all, row) => all + row[field], 0);
  expect(['erik', 'bob'].map((name) => [sum(name, 'count'), sum(name, 'refusedCount')])).toEqual([
    [3, 1],
    [2, 2],
  ]);
  expect(new Set(log.map(({ kind }) => kind))).toContain('model');
});

test('a call with a key obeys the part’s audience, also from a trusted machine', async () => {
  const { self } = await serveSkill(office, 'ledger', { with: ['erik'] }, undefined, true);
  expect(await self.call(keyedSkill('ledger'), 'x', { key: 'k' })).toBe('ok');

  const add = (name: string) => succeeds(clients[name]!.queue('@state.ledger').add('x', { key: name }));
  await self.stop(0);
  expect(await Promise.all(['erik', 'dana', 'bob'].map(add))).toEqual([true, false, false]);
});

test('a question reaches a skill that has an audience, but only from that audience', async () => {
  const { did, inputs } = await serveSkill(office, 'audit', {}, ['erik']);
  for (const name of ['erik', 'bob']) {
    await ask(clients[name]!, { query: name, only: [did], firstOfferMs: 60_000 });
  }
  expect(inputs).toEqual(['erik']);
});

test('a worker’s rule becomes that of its queue, and a repeated task is not charged', async () => {
  const worker = await scene.connect(
    office,
    attachPartRule(mesh.nodes[office]!.agentToken, { with: ['erik'], daily: 1 }),
  );
  await new QueueLink(worker, 'pay').call('claim', { count: 0 });

  const queue = clients.erik!.queue('pay');
  for (const id of ['first', 'first']) await queue.add('x', { id });
  await expect(queue.add('x')).rejects.toMatchObject(refused);
  await expect(queue.configure({ daily: null })).rejects.toMatchObject(refused);
  await expect(clients.bob!.queue('pay').show('first')).rejects.toMatchObject(refused);

  await worker.queue('pay').configure({ audience: null, daily: null });
  expect(await succeeds(clients.bob!.queue('pay').add('x'))).toBe(true);
});

test('a personal machine serves an open name, but a restricted one only to its own person, even while the owner is away', async () => {
  const copy = await serveSkill(laptop, 'book', {});
  const find = async (name: string) =>
    (await clients[name]!.discover('Runs book', { needs: { tags: ['skill:book'] } }))[0]!.hits.map(
      ({ agent }) => agent,
    );
  expect(await find('dana')).toEqual([copy.did]);

  const original = await serveSkill(office, 'book', {}, ['dana']);
  expect(await find('dana')).toEqual([original.did]);
  expect(await find('bob')).toContain(copy.did);

  await original.stop();
  expect(await find('dana')).not.toContain(copy.did);
  await expect(call(clients.dana!, copy.did, 'book')).rejects.toMatchObject(refused);
  expect(copy.inputs).toEqual([]);
  expect(await succeeds(call(clients.bob!, copy.did, 'book'))).toBe(true);
});

test('with personal machines, an operator’s token changes no agent file on another node', async () => {
  const { token } = await operate(office, 'POST /tokens', {
    name: 'admin',
    may: ['operate'],
    expiresAt: Date.now() + 600_000,
  });
  await until(() => mesh.nodes[laptop]!.peer.tokens.list().some(({ name }) => name === 'admin'));
  const start = async (at: number) =>
    (await scene.call(at, 'POST /page/files/a.yaml', { do: 'start' }, { token })).text();
  expect(await start(laptop)).toContain(refused.code);
  expect(await start(office)).not.toContain(refused.code);
});
