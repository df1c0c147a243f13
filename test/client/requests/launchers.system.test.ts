/** Users, events and questions on real nodes: with people's tokens, thin agents, the command, and release 0.13.0. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import * as z from 'zod';
import type { RunningAgent, Self, SkillWork } from '../../../index.ts';
import { spawnNode } from '../../harness/command.ts';
import { ampmesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { joinThin } from '../thin/join-thin.ts';
import { useRealNodes } from './real-nodes.ts';
import { agent, keyed, outcome, skill } from './rig.ts';

const nodes = useRealNodes();
const { scene } = nodes;
const usersFrom = ['desk', 'former'];
const book = skill('book', { usersFrom });

let desk: RunningAgent;
let other: RunningAgent;

async function ask(_: string, self: Self, { user, partial }: SkillWork): Promise<string> {
  partial('booking');
  return `${user} ${await self.askUser('Which seat?')}`;
}

/** Starts a node of the last release. */
async function startOldRelease() {
  const { mesh } = scene;
  const folder = join(mesh.folder, 'old');
  const command = unpackRelease('0.13.0', folder);
  const first = mesh.nodes[0]!;
  const flags = ['--operators', first.did];
  const bootstrap = first.transport.addresses();
  const node = await spawnNode({
    command,
    name: 'old',
    data: `${folder}-data`,
    mesh: mesh.mesh,
    bootstrap,
    flags,
  });
  scene.atEnd(node.kill);
  return { url: node.agentUrl, token: node.agentToken };
}

beforeAll(async () => {
  await scene.start(1, ['desk', 'other', 'former']);
  const oldNode = await startOldRelease();
  await nodes.start(agent('booker', book.handle(ask)), oldNode);
  desk = await nodes.start(agent('desk'), nodes.addressOf(scene.tokens.desk));
  other = await nodes.start(agent('other'), nodes.addressOf(scene.tokens.other));

  const skills = [{ name: 'thin', description: 'Can thin a trip', usersFrom }];
  const thin = await joinThin(
    nodes.addressOf(),
    { name: 'thin', skills },
    {
      async thin(_, { call, frame }) {
        await call('partial', { text: 'booking' });
        return `${frame.work.user} ${await call('askUser', { question: 'Which seat?', schema: { type: 'string' } })}`;
      },
    },
  );
  scene.atEnd(() => thin.socket.close());

  // The old node has learned of the people.
  await until(async () => (await request(desk, 'book')).startsWith('ada'));
});

async function request(caller: RunningAgent, name: string, user = 'ada'): Promise<string> {
  const texts: string[] = [];
  const result = await outcome(
    caller.call(skill(name), '', {
      user,
      onQuestion: () => '12A',
      onEvent: (event) => event.type === 'TEXT_MESSAGE_CONTENT' && texts.push(event.delta),
    }),
  );
  return `${result} [${texts}]`;
}

describe.each([
  { name: 'book', worker: 'a worker at a node of 0.13.0' },
  { name: 'thin', worker: 'a thin worker' },
])('$worker', ({ name }) => {
  test('gets the user, shows its text, and asks', async () => {
    expect(await request(desk, name)).toBe('ada 12A [booking]');
  });

  test('refuses a user whom another token has named', async () => {
    expect(await request(other, name)).toContain('named by other, who is not in its `usersFrom`');
  });
});

test('a thin caller names the user, gets events and answers, also for a skill with state', async () => {
  const notes = keyed('notes');
  await nodes.start(
    agent(
      'notary',
      notes.handle((_, __, { key }) => key, { usersFrom }),
    ),
  );
  const texts: string[] = [];
  const page = await joinThin(
    nodes.addressOf(scene.tokens.desk),
    { name: 'page' },
    {
      onQuestion: () => '12A',
      onEvent: ({ delta }) => void (delta && texts.push(delta)),
    },
  );
  scene.atEnd(() => page.socket.close());

  const terms = { input: '', user: 'ada', onQuestion: true, onEvent: true };
  expect(await page.call('call', { skill: 'book', ...terms })).toBe('ada 12A');
  expect(texts).toEqual(['booking']);
  expect(await page.call('call', { skill: 'notes', key: 'k', ...terms })).toBe('ada/k');
});

test('removing a front end ends the passes that it has signed', async () => {
  const later = keyed('later');
  const removed = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<string>();
  const handler = later.handle(async (text, self) => {
    await removed.promise;
    ended.resolve(await outcome(self.call(skill('thin'), text)));
    return '';
  });
  await nodes.start(agent('later', handler));
  const former = await nodes.start(agent('former'), nodes.addressOf(scene.tokens.former));

  await run(
    scene.mesh.nodes[0]!.token,
    'queue',
    'set',
    `@state.${later.state!.name}`,
    '--open',
    '--operator',
  );
  await former.submit(later, '', { key: 'k', user: 'ada' });
  await run(scene.mesh.nodes[0]!.token, 'people', 'remove', 'former');
  removed.resolve();
  expect(await ended.promise).toContain('not in its `usersFrom`');
});

function run(token: string, ...words: readonly string[]) {
  const [program, bin] = ampmesh;
  const env = { ...process.env, AMPMESH_NODE: scene.mesh.nodes[0]!.httpUrl, AMPMESH_TOKEN: token };
  return promisify(execFile)(program, [bin, ...words], { env });
}

describe('tools call', () => {
  beforeAll(async () => {
    const packing = skill('pack').handle(async (_, self) => {
      const bags = await self.askUser('How many bags?', { schema: z.int() });
      return `${bags} ${await self.askUser('Insured?', { schema: z.boolean() })}`;
    });
    await nodes.start(agent('porter', packing));
  });

  test.each([
    { words: ['pack', 'Rome', '--answer', 'two', '2', 'y'], output: '2 true' },
    { words: ['porter/pack', '{"text":"Rome"}', '--answer', '3'], output: '3 undefined' },
    { words: ['pack', 'Rome'], output: 'undefined undefined' },
    { words: ['book', 'Rome', '--user', 'ada', '--answer', '12A'], output: 'ada 12A' },
  ])('$words prints $output', async ({ words, output }) => {
    const { stdout } = await run(scene.tokens.desk!, 'tools', 'call', ...words);
    expect(stdout.trim()).toBe(output);
  });
});
