/** Projects that need care: one that listens on a port, and one whose state belongs to another key. */

import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-pitfalls-')));

beforeAll(async () => {
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow');
});

afterAll(async () => {
  await machine.try('down');
  rmSync(machine.home, { recursive: true, force: true, maxRetries: 3 });
});

test.runIf(process.platform === 'linux')(
  'an agent that listens as the guide shows can be upgraded',
  async () => {
    const probe = createServer().listen(0, '127.0.0.1');
    await once(probe, 'listening');
    const { port } = probe.address() as AddressInfo;
    await once(probe.close(), 'close');
    const [listen] = /server\.listen\(.*?\)/.exec(readFileSync('docs/deploy.md', 'utf8'))!;

    for (const version of ['first', 'second']) {
      machine.write(
        'web/agents.ts',
        `import { createServer } from 'node:http';
import { defineAgent } from 'ampmesh/client';
const port = ${port}, host = '127.0.0.1';
const server = createServer((_, response) => response.setHeader('connection', 'close').end('${version}'));
export const web = defineAgent({ name: 'web', onStart: () => ${listen}, onStop: () => server.close() });`,
      );
      await machine.run('deploy', 'web', '--trial', '2s');
      await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}`)).text()).toBe(version);
    }
  },
);

test('a deployment fails if its state belongs to another key, as in a new CI machine', async () => {
  machine.write(
    'shop/agents.ts',
    `import { defineAgent, defineSkill } from 'ampmesh/client';
const add = defineSkill({ name: 'add', description: 'Fills a basket', state: { name: 'basket' } });
export const shop = defineAgent({ name: 'shop', skills: [add.handle((item, _, { state }) => (state.item = item))] });`,
  );
  await machine.run('deploy', 'shop');
  await machine.run('tools', 'call', 'add', 'tea', '--key', 'ada');
  await machine.run('deploy', 'remove', 'shop');

  const keyFile = join(machine.home, '.ampmesh/agents/state.key');
  const key = readFileSync(keyFile, 'utf8').trim();
  rmSync(keyFile);
  expect(await machine.try('deploy', 'shop')).toMatchObject({
    code: 1,
    said: expect.stringContaining('AMPMESH_STATE_KEY'),
  });

  machine.env.AMPMESH_STATE_KEY = key;
  await machine.run('deploy', 'shop', '--env', 'AMPMESH_STATE_KEY');
});
