/** Servers of one model name form a pool, unless their sizes show that the models differ. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

/** Lists one model as llama-server does, and returns the server's URL. */
async function listModel(id: string, parameterCount: number): Promise<string> {
  const list = JSON.stringify({ data: [{ id, meta: { n_params: parameterCount } }] });
  const server = createServer(({ url }, response) => {
    response.writeHead(url === '/v1/models' ? 200 : 404, { 'content-type': 'application/json' }).end(list);
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
}

test('a server says that it joins a pool, and a model of another size needs another name', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-pools-'));
  const machine = new ServiceMachine(join(folder, 'home'));
  onTestFinished(async () => {
    await machine.run('down');
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });
  const small = await listModel('smollm2', 134_515_008);
  const large = await listModel('smollm2', 361_821_120);
  const refusal = { code: 2, said: expect.stringMatching(/362M.*135M.*--alias NAME/) };
  const noPool = { code: 0, said: expect.not.stringContaining('pool') };
  await machine.run('up', ...(await ownPortFlags()));

  expect(await machine.try('add', small)).toMatchObject(noPool);
  expect(await machine.try('add', large)).toMatchObject(refusal);
  expect(await machine.try('models', 'share', large)).toMatchObject(refusal);
  expect(await machine.try('add', small, '--concurrency', '2')).toMatchObject(noPool);
  expect(await machine.try('add', await listModel('smollm2-360m', 361_821_120))).toMatchObject(noPool);
  expect(await machine.try('add', await listModel('smollm2', 134_515_008))).toMatchObject({
    code: 0,
    said: expect.stringContaining('joins the pool of smollm2, which has 1 other server'),
  });

  // A mixed pool keeps running, and its options can still be changed.
  const warning = { code: 0, said: expect.stringContaining('Warning: smollm2 names different models') };
  expect(await machine.try('add', large, '--force')).toMatchObject(warning);
  await machine.untilOutput(/smollm2 .*362M/, 'models');
  expect(await machine.try('models')).toMatchObject(warning);
  expect(await machine.run('models')).toContain(`models-${new URL(large).port} on `);
  expect(await machine.try('add', large, '--concurrency', '2')).toMatchObject(warning);
});
