/** A token for skills reaches those, and nothing else. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { certifyReplicas } from '../../../client/define/agent/certify-replicas.ts';
import { connectAgent, defineSkill } from '../../../client.ts';
import { operations } from '../../../node/permissions/operations.ts';
import { until } from '../../harness/nodes.ts';
import type { HeldServer } from '../model-sharing/scene.ts';
import { usePayerScene } from './payer-scene.ts';

const scene = usePayerScene();
const quote = defineSkill({ name: 'quote', description: 'Quotes a price', readOnly: true });
const order = defineSkill({ name: 'order', description: 'Takes an order', state: { name: 'orders' } });
const refund = defineSkill({ name: 'refund', description: 'Refunds an order', state: { name: 'orders' } });

let provider: HeldServer;
let acme: string;
let other: string;

const create = (terms: object) =>
  scene.operate(0, 'POST /tokens', { may: ['ask'], expiresAt: Date.now() + 3_600_000, ...terms });
const send = (token: string, route: string, body?: unknown, headers = {}) =>
  scene.call(1, route, body, { token, headers });

beforeAll(async () => {
  provider = await scene.serve('mock');
  await scene.start(2, ['dana']);
  scene.share(0, 'server', { url: provider.url, price: { in: 100, out: 100 } });
  await scene.untilListed('mock', 1);

  const skills = [
    quote.handle((text, self) => self.llm(text)),
    order.handle((text, self) => self.llm(text)),
    refund.handle(() => 'refunded'),
  ];
  await scene.startAgent(0, { name: 'shop', skills });

  acme = (await create({ name: 'acme', skills: ['quote', 'order'] })).token;
  other = (await create({ name: 'other', skills: ['order'] })).token;
  await until(() => scene.mesh.nodes[1]!.peer.tokens.people.find('other') !== undefined);
}, 120_000);

test('it calls its skills, also one with a state, and pays for them', async () => {
  expect(await (await send(acme, 'POST /skills/quote', '"Tea?"')).json()).toEqual({ output: 'Tea.' });
  expect(await (await send(acme, 'POST /skills/order?key=k', '"Tea!"')).json()).toEqual({ output: 'Tea.' });
  expect((await scene.readUsage(1, 'by=person', acme)).usage).toMatchObject([{ caller: 'acme', calls: 2 }]);
});

test('a person’s ordinary token does not reach that state', async () => {
  expect((await send(scene.tokens.dana!, 'POST /skills/order?key=k', '"Tea!"')).status).toBe(403);
});

test('it sees and calls no other skill, also of the same state or in another environment', async () => {
  const listed = await (await send(acme, 'GET /skills')).text();
  expect(listed).toContain('/skills/quote');
  expect(listed).not.toContain('refund');

  for (const route of [
    'POST /skills/refund?key=k',
    'GET /skills/refund',
    'POST /skills/quote?environment=staging',
  ]) {
    expect([route, (await send(acme, route, route.startsWith('POST') ? '"x"' : undefined)).status]).toEqual([
      route,
      403,
    ]);
  }
});

test('every other route refuses it, and so does the socket', async () => {
  const own =
    /^(GET \/skills(\/:name)?|POST \/skills\/:name|\w+ \/skills\/:name\/calls\/:id|GET \/shared-models\/usage)$/;
  const routes = Object.entries(operations)
    .filter(([route, { right }]) => /^[A-Z]+ \//.test(route) && right !== 'everybody' && !own.test(route))
    .map(([route]) => route.replaceAll(/[:*]\w+/g, 'quote'));

  const admitted: string[] = [];
  for (const route of routes) {
    const { status } = await send(acme, route, /^(GET|HEAD)/.test(route) ? undefined : {});
    if (status !== 403) admitted.push(`${route} ${status}`);
  }
  expect(routes.length).toBeGreaterThan(50);
  expect(admitted).toEqual([]);

  const joining = connectAgent({ nodes: [scene.addressOf(1, acme)], name: 'partner' });
  await expect(joining).rejects.toMatchObject({ code: 'AMP-1212' });
});

test('it follows its own stored call, and cannot read or cancel another token’s', async () => {
  const submitted = await send(acme, 'POST /skills/order?key=j', '"Tea!"', { prefer: 'respond-async' });
  const place = submitted.headers.get('location')!;

  for (const method of ['GET', 'DELETE']) expect((await send(other, `${method} ${place}`)).status).toBe(404);
  expect(await (await send(acme, `GET ${place}`)).json()).toEqual({ output: 'Tea.' });
});

test('its budget is strict, and limits nobody else', async () => {
  const { token } = await create({ name: 'thrifty', skills: ['quote'], budget: { cost: 2, per: 'day' } });
  await until(() => scene.mesh.nodes[1]!.peer.tokens.people.find('thrifty') !== undefined);

  // Under a budget, each answer uses all the tokens that it may.
  const replies = await Promise.all(
    Array.from({ length: 6 }, () => send(token, 'POST /skills/quote', '"Tea?"')),
  );
  const refusals = await Promise.all(replies.filter(({ ok }) => !ok).map((reply) => reply.text()));
  expect(refusals.length).toBeGreaterThan(2);
  expect(refusals[0]).toContain('Your token’s budget of cost 2 a day');

  const { usage, servers } = await scene.readUsage(1, 'by=person', token);
  expect(usage[0]!.cost).toBeLessThanOrEqual(2);
  expect(servers[0]!.budgets).toMatchObject([{ kind: 'cost', limit: 2 }]);
  expect((await send(acme, 'POST /skills/quote', '"Tea?"')).status).toBe(200);
});

test.each([
  [{ name: 'dana', skills: ['quote'] }, 'name of a person'],
  [{ name: 'a', skills: ['quote'], may: ['join'] }, 'no other permission'],
  [{ name: 'b', person: 'dana', budget: { cost: 1, per: 'day' } }, 'its own name'],
  [{ name: 'c', skills: ['no skill'] }, 'name of a skill'],
  [
    { name: 'd', skills: Array.from({ length: 200 }, (_, at) => `a-long-name-of-a-skill-${at}`) },
    'so many skills',
  ],
])('the terms %#, which make no sense, are refused', async (terms, why) => {
  expect(JSON.stringify(await create(terms))).toContain(why);
});

test('`--agents` takes the replicas of an agent as one, also one that starts later', async () => {
  const { agentUrl, token } = scene.mesh.nodes[0]!;
  const certify = await certifyReplicas((await scene.connect(0)).mesh);
  const greet = defineSkill({ name: 'greet', description: 'Greets a guest', readOnly: true });
  const startDesk = (at: number) =>
    scene.startAgent(at, { name: 'desk', skills: [greet.handle(() => 'Welcome.')] }, { certify });
  await Promise.all([0, 0, 1].map(startDesk));
  const countDesks = async (list: Promise<readonly { readonly name: string }[]>) =>
    (await list).filter(({ name }) => name === 'desk').length;
  await until(async () => (await countDesks(scene.operate(0, 'GET /agents'))) === 3);

  const flags = [
    '--name',
    'guest',
    '--agents',
    'desk',
    '--until',
    '1h',
    '--node',
    agentUrl,
    '--token',
    token,
  ];
  const { stdout } = await promisify(execFile)(process.execPath, [
    'cli/ampmesh.js',
    'token',
    'create',
    ...flags,
  ]);
  await startDesk(0);

  const guest = await scene.connect(0, stdout.trim(), 'guest');
  await expect
    .poll(async () => (await guest.listAgents()).map(({ name }) => name))
    .toEqual(Array(4).fill('desk'));
});
