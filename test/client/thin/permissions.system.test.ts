/** A thin agent has the permissions and quotas of its token and address, as an agent of `amp.v1.json` has. */
import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { defineSkill, defineTopic, type Self } from '../../../client.ts';
import { operatorName } from '../../../node/permissions/index.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { joinAgent } from '../../node/gateway/agent-socket.ts';
import { runCommand } from '../../node/permissions/scene.ts';
import { openThin } from './join-thin.ts';
import type { Frame } from './thin-client.ts';
import { createThinMesh } from './thin-mesh.ts';

const { mesh, addressOf, thin, typescript, createToken, stopAgents } = createThinMesh({
  blobStoreBytesMax: 2_000_000,
});
const tokens: Record<string, string> = {};

beforeAll(async () => {
  const node = await mesh.start();
  tokens.agent = node.agentToken;
  tokens.operator = node.token;
  for (const may of ['ask', 'join', 'watch']) tokens[may] = await createToken(`may-${may}`, { may: [may] });
  tokens.dana = await createToken('dana', { may: ['join'], person: 'dana' });
  tokens.guest = (
    await runCommand(
      node,
      'token',
      'create',
      '--name',
      'acme',
      '--folders',
      'handbook',
      '--until',
      '1d',
      '--json',
    )
  ).text;
  tokens.guest = JSON.parse(tokens.guest.split('\n')[0]!).token;
});
afterEach(stopAgents);
afterAll(() => mesh.stop());

const weigh = defineSkill({ name: 'weigh', description: 'Weighs a parcel', readOnly: true });
const secret = defineSkill({
  name: 'secret',
  description: 'Tells a salary',
  readOnly: true,
  audience: ['dana'],
});
const declared = { name: 'weigh', description: 'Weighs a parcel', readOnly: true };
const question = { question: 'Go?', options: ['yes', 'no'], voters: ['resident'] };
const codeOf = (attempt: Promise<unknown>) =>
  attempt.then(
    () => 'allowed',
    ({ code }) => code,
  );
const report = async () => (await runCommand(mesh.nodes[0]!, 'quotas')).text;

const uses: readonly [method: string, value: Frame, use: (self: Self) => Promise<unknown>][] = [
  ['find', { text: 'weighs a parcel' }, (self) => self.find('weighs a parcel')],
  ['call', { skill: 'weigh', input: '' }, (self) => self.call(weigh, '')],
  ['call', { skill: 'secret', input: '' }, (self) => self.call(secret, '')],
  [
    'formCoalition',
    { goal: 'Weigh', parts: { a: { skill: 'weigh', input: '' } } },
    (self) => self.formCoalition({ goal: 'Weigh', parts: { a: weigh.with('') } }),
  ],
  ['decide', question, (self) => self.decide(question)],
  ['publish', { topic: 'news', message: 'rain' }, (self) => self.publish(defineTopic('news'), 'rain')],
  ['graph.claim', { text: 'It rains' }, (self) => self.graph.claim('It rains')],
  ['graph.query', {}, (self) => self.graph.query()],
  ['traces.deposit', { location: 'dock' }, (self) => self.traces.deposit('dock')],
  ['sources.catalogue', {}, (self) => self.sources.catalogue()],
];

test.each([
  ['agent', 'allowed'],
  ['operator', 'allowed'],
  ['dana', 'allowed'],
  ['ask', 'AMP-1212'],
  ['watch', 'AMP-1212'],
  ['guest', 'allowed'],
])('with the token "%s", a thin agent may do what a TypeScript agent may', async (role, serving) => {
  const token = tokens[role]!;
  const skills = [weigh.handle(() => 'heavy'), secret.handle(() => 'much')];
  await typescript({ name: 'resident', skills, onBallot: () => 'yes' });

  const [defined, joined] = await Promise.allSettled([
    typescript({ name: 'defined' }, token),
    thin({ name: `thin-${role}`, token }),
  ]);
  expect(joined.status).toBe(defined.status);
  if (defined.status === 'fulfilled' && joined.status === 'fulfilled') {
    const expected = await Promise.all(
      uses.map(async ([method, , use]) => [method, await codeOf(use(defined.value))]),
    );
    const found = await Promise.all(
      uses.map(async ([method, value]) => [method, await codeOf(joined.value.call(method, value))]),
    );
    expect(found).toEqual(expected);
  }

  const servers = [
    typescript({ name: 'server', skills }, token),
    thin({ name: `server-${role}`, token, skills: [declared] }),
  ];
  expect(await Promise.all(servers.map(codeOf))).toEqual([serving, serving]);
});

test("a thin agent's audience keeps others out, and its handler learns the person", async () => {
  const skills = [{ name: 'secret', description: 'Tells a salary', audience: ['dana'] }];
  await thin({ name: 'payroll', skills }, { secret: (_, { frame }) => frame.work.caller.person });
  const ask = async (role: string) =>
    (await thin({ name: `as-${role}`, token: tokens[role] })).call('call', { skill: 'secret', input: '' });

  expect(await ask('dana')).toBe('dana');
  await expect(ask('join')).rejects.toThrow('audience');
});

test("only the operator's token may take the operator's name", async () => {
  await expect(thin({ name: operatorName })).rejects.toMatchObject({ code: 'AMP-1212' });
});

test('a revoked token closes the socket', async () => {
  const { httpUrl, token } = mesh.nodes[0]!;
  const visitor = await thin({ name: 'visitor', token: await createToken('visitors', { may: ['ask'] }) });
  await fetch(`${httpUrl}/tokens/visitors`, {
    method: 'DELETE',
    headers: { authorization: `Bearer ${token}` },
  });

  expect(await visitor.closed).toBe(1008);
  expect(visitor.client.frames.at(-1)).toMatchObject({ type: 'error', code: 'AMP-1202' });
});

test('the token may come as a second subprotocol, and also serves for HTTP', async () => {
  const { client, call } = await openThin(addressOf().url, {}, {}, [`amp.token.${tokens.agent}`]);
  client.send({ type: 'join', name: 'page' });

  expect(await call('sources.catalogue')).toMatchObject({ entries: [] });
  await call('stop');
});

test('an agent keeps its DID across both subprotocols, and the later socket replaces the earlier one', async () => {
  const bare = await joinAgent(mesh.nodes[0]!, 'mover');
  const join = { name: 'mover', resume: bare.welcome.resume };
  const first = await thin(join);
  await thin(join);

  expect([first.welcome.did, await bare.closed, await first.closed]).toEqual([bare.did, 4000, 4000]);
  expect(first.client.frames.at(-1)).toMatchObject({ code: 'AMP-1209' });
});

test('the quota of approvals counts for the real address, and a client that keeps trying is throttled', async () => {
  const { client, call } = await thin({ name: 'nagger' }, {}, { localAddress: '127.0.0.7' });
  const ask = () => codeOf(call('approval', { question: 'May I?' }));
  for (let at = 0; at < 100; at += 1) void ask();
  await until(() => mesh.nodes[0]!.peer.approvals.list().length === 100);

  while (!client.frames.some(({ code }) => code === 'AMP-1203')) expect(await ask()).toBe('AMP-1861');
  expect(await report()).toMatch(/approvals.*127\.0\.0\.7/);
});

test('large inputs use none of the quota for files', async () => {
  await typescript({ name: 'scale', skills: [weigh.handle(() => 'heavy')] });
  const { call } = await thin({ name: 'uploader' }, {}, { localAddress: '127.0.0.8' });
  const upload = () =>
    codeOf(call('call', { skill: 'weigh', input: randomBytes(180_000).toString('base64') }));

  let count = 0;
  while (count < 30 && (await upload()) === 'allowed') count += 1;
  expect(count).toBe(30);
  expect(await report()).not.toContain('127.0.0.8');
});

test('a node without the library refuses the subprotocol', async () => {
  const plain = nodesInProcess();
  const socket = new WebSocket((await plain.start()).agentUrl, 'amp.v1.thin');

  expect(String(await new Promise((resolve) => socket.on('error', resolve)))).toContain('400');
  await plain.stop();
});
