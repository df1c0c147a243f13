/** Three real nodes: one runs the batch, one has the worker, and one shares the mock servers. `DIALOGUES_COUNT` sets the size. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { type NodeProcess, readResidentBytes } from '../../node/local/spawn-node.ts';
import { openOffice, readLines } from '../../test/apps/batches/office.ts';
import { listIds, writeRows } from '../../test/apps/feeder/run-files.ts';
import { createProvider } from '../../test/client/requests/scripted-provider.ts';
import { readCpuMs, round } from '../bench/report.ts';

const openCount = Number(process.env.DIALOGUES_COUNT ?? 10_000);
const turnCount = 2;
const slotCount = 1_000;

const variablesOf = ({ httpUrl, agentToken }: NodeProcess) => ({
  AMPMESH_NODE: httpUrl,
  AMPMESH_TOKEN: agentToken,
});

/** While `held` is set, no server replies. */
async function startServers(count: number) {
  const provider = createProvider(() => ({ words: 'So.'.repeat(300), wordMs: 20 }));
  const state = { heldCount: 0, held: undefined as Promise<void> | undefined, calls: provider.calls };

  const urls = listIds(count).map(async () => {
    const server = createServer(
      { requestTimeout: 0, keepAliveTimeout: 60_000 },
      async (request, response) => {
        if (request.url === '/v1/models') return response.end('{"data": [{"id": "talker"}]}');
        if (request.method === 'POST' && state.held !== undefined) {
          state.heldCount += 1;
          await state.held;
        }
        return provider.serve(request, response);
      },
    );
    onTestFinished(() => server.close().closeAllConnections());

    await once(server.listen({ port: 0, host: '127.0.0.1', backlog: 4_096 }), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  });
  return Object.assign(state, { urls: await Promise.all(urls) });
}

test('10,000 dialogues are open at once, none is lost, and each costs the runner about as much as among 100', async () => {
  const office = await openOffice(1);
  onTestFinished(office.stop);
  const [runner] = office.mesh.nodes as [NodeProcess];
  const flags = ['--never-keeper', '--operators', runner.did];
  const near = await office.mesh.start({ flags });
  const far = await office.mesh.start({ flags });

  // A server keeps a few slots from the batches.
  const servers = await startServers(Math.floor(openCount / slotCount) + 1);
  for (const [at, url] of servers.urls.entries()) {
    const words = ['models', 'share', url, '--name', `gpu-${at}`, '--concurrency', String(slotCount)];
    office.begin(words, variablesOf(far));
  }
  const listShared = async () => (await office.request('GET /shared-models', runner.token)).json();
  while ((await listShared()).length <= servers.urls.length) await sleep(1_000);

  const worker = await office.startWorker(
    variablesOf(near),
    '',
    join(import.meta.dirname, '../../test/apps/feeder'),
  );
  const pids = { runner: runner.pid, near: near.pid, far: far.pid, worker: worker.pid! };
  const readAll = (read: (pid: number) => number) => Object.values(pids).map(read);
  function measure(title: string, read: (pid: number) => number, count: number) {
    const before = readAll(read);
    return () => {
      const shares = readAll(read).map((value, at) => round((value - before[at]!) / count));
      const figures = Object.fromEntries(Object.keys(pids).map((name, at) => [name, shares[at]!]));
      console.log(title, JSON.stringify(figures));
      return figures;
    };
  }

  /** Resolves with the runner's CPU time for each input. */
  async function runBatch(name: string, count: number, concurrency: number): Promise<number> {
    writeRows(join(office.folder, `${name}.jsonl`), listIds(count));
    servers.calls.length = 0;
    const readCpu = measure(`${name}: ms for each input`, (pid) => readCpuMs([pid]), count);

    // The first dialogue is held until the last has begun, which takes minutes on busy cores.
    const terms = `--name ${name} --concurrency ${concurrency} --timeout 1h`;
    const line = `call converse --each ${name}.jsonl --out ${name}-out.jsonl ${terms}`;
    const { code, stderr } = await office.ampmesh(line.split(' '));
    const cpuMs = readCpu().runner!;
    expect(code, stderr).toBe(0);

    const rows = readLines(office.read(`${name}-out.jsonl`));
    expect(rows.map(({ output }) => output.twice)).toEqual(listIds(count).map((id) => 2 * id));
    expect(servers.calls.length).toBe(turnCount * count);
    expect(rows.reduce((sum, { bill }) => sum + bill.calls, 0)).toBe(turnCount * count);
    return cpuMs;
  }

  await runBatch('warming', 0.1 * openCount, 100);

  const release = Promise.withResolvers<void>();
  servers.held = release.promise;
  const readMemory = measure(
    'all: kB for each open dialogue',
    (pid) => readResidentBytes(pid) / 1e3,
    openCount,
  );
  const running = runBatch('all', openCount, openCount);
  while (servers.heldCount < openCount) {
    expect(await Promise.race([running, sleep(5_000)])).toBeUndefined();
    console.log(`${servers.heldCount} are open`);
  }
  readMemory();

  servers.held = undefined;
  release.resolve();
  const amongAllMs = await running;
  const amongFewMs = await runBatch('few', 0.1 * openCount, 100);
  expect(amongAllMs / amongFewMs).toBeLessThanOrEqual(1.3);
}, 3_600_000);
