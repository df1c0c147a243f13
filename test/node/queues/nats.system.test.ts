/** The NATS JetStream work store, with real servers: the queue contract, lost nodes, migration and recovery. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Agent, createAgentKey } from '../../../client.ts';
import { openWorkStore } from '../../../node/adapters/nats/index.ts';
import { createBlobStore } from '../../../node/blobs/blob-store.ts';
import { spawnNats } from '../../../node/local/spawn-nats.ts';
import { findKeeperProblems } from '../../../node/maintenance/keeper-problems.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import type { StoredEntry } from '../../../protocol/raft/index.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';
import { testQueueContract } from './queue-contract.ts';
import { createCertificate, listStores, untilRedundant } from './stores.ts';

const hasNats = (await listStores()).includes('nats');

async function startServer(config = '') {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-nats-'));
  const nats = await spawnNats(folder, { serverCount: 1, config });
  const mesh = nodesInProcess();
  onTestFinished(async () => {
    await mesh.stop();
    await nats.stop();
    rmSync(folder, { recursive: true, force: true });
  });
  return { nats, mesh, folder };
}

const describeProblems = ({ peer }: RunningNode) =>
  findKeeperProblems(peer.keeping)
    .map(({ level, what }) => `${level}: ${what}`)
    .join('\n');

function readFiles(agent: Agent, queue: string) {
  return agent.queue(queue).serve(async ({ files }) => [...(await agent.blobs.get(files[0]!))]);
}

describe.runIf(hasNats)('the queue contract', () => testQueueContract('nats'));

describe.runIf(hasNats)('the work store', () => {
  test('an append succeeds only at the end of the log, and can be repeated', async () => {
    const { nats, folder } = await startServer('authorization { user: me, password: "p@ss" }');
    const blobs = createBlobStore({ folder: join(folder, 'blobs') });
    const open = async (login: string) => {
      const workStore = nats.url.replace('//', `//${login}@`);
      const store = (await openWorkStore({ blobs }, { workStore, meshId: 'mesh' }))!;
      onTestFinished(() => store.close());
      return store;
    };
    const refused = await (await open('me:secret')).peek().catch((error: Error) => error.message);
    expect(refused).toMatch(/^NATS at 127.0.0.1:\d+: authorization violation/i);
    const store = await open('me:p%40ss');
    const head = { group: 'g', absorbed: [], start: 1, previousTerm: 1, length: 0, liveLength: 0 };
    const entry = (index: number, value: string): StoredEntry => ({
      index,
      head: { ...head, state: 'open' },
      entry: `1\t\tkey\t"${value}"`,
    });
    const appends = [
      [1, 'a'],
      [1, 'b'],
      [1, 'a'],
      [3, 'c'],
      [2, 'ä'],
      [3, 'c'],
    ] as const;
    const outcomes: boolean[] = [];
    for (const [index, value] of appends) outcomes.push(await store.append(entry(index, value)));
    expect(outcomes).toEqual([true, false, true, false, true, true]);
    await store.trim(2);
    expect((await store.read(1)).entries).toEqual([entry(2, 'ä'), entry(3, 'c')]);
    expect(await store.peek()).toMatchObject({ lastIndex: 3, last: entry(3, 'c') });
  });

  test.each([
    { names: 'IP:127.0.0.1', outcome: /^connected$/ },
    { names: 'DNS:localhost', outcome: /does not match certificate/ },
  ])(
    'a server at an IP address is checked against its certificate for $names',
    async ({ names, outcome }) => {
      const folder = mkdtempSync(join(tmpdir(), 'ampmesh-nats-tls-'));
      const { cert, settings } = createCertificate(folder, names);
      const { nats } = await startServer(`tls { ${settings} }`);
      const trusted = getCACertificates();
      setDefaultCACertificates([readFileSync(cert, 'utf8')]);
      const blobs = createBlobStore({ folder: join(folder, 'blobs') });
      const store = (await openWorkStore(
        { blobs },
        { workStore: nats.url.replace('nats:', 'tls:'), meshId: 'mesh' },
      ))!;
      onTestFinished(() => {
        setDefaultCACertificates(trusted);
        rmSync(folder, { recursive: true });
        return store.close();
      });
      expect(await store.peek().then(() => 'connected', String)).toMatch(outcome);
    },
  );

  test('tasks and their files outlive every node and its disk, and a node without the setting can use them', async () => {
    const { nats, mesh } = await startServer();
    const first = await mesh.start({ workStore: nats.url });
    const asker = await mesh.attach(first, 'asker');
    const owner = await createAgentKey();
    const files = [await asker.blobs.put('a', 'text/plain', Uint8Array.of(1, 2, 3))];
    const id = await asker.queue('files', { owner }).add(1, { files });
    await first.stop();

    await mesh.start({ workStore: nats.url, bootstrap: [] });
    const worker = await mesh.attach(await mesh.start({ neverKeeper: true }), 'worker');
    readFiles(worker, 'files');
    expect(await worker.queue('files', { owner }).result(id)).toEqual([1, 2, 3]);
  });

  test('a migration to NATS and back keeps order, results, totals and files, while a worker runs', async () => {
    const { nats, mesh } = await startServer();
    await mesh.startSome(3);
    await untilRedundant(await mesh.attach(0, 'first'), 3);
    const migrate = (to: string) => runCommand(mesh.nodes[2]!, 'queue', 'migrate', to);
    expect(await migrate('nats')).toMatchObject({ code: 1, text: expect.stringContaining('AMP-2012') });
    for (const [at, node] of mesh.nodes.entries()) {
      await node.stop();
      await mesh.restart(at, { workStore: nats.url });
    }
    const asker = await mesh.attach(1, 'asker');
    const worker = await mesh.attach(2, 'worker');
    const values = Array.from({ length: 1_500 }, (_, at) => at);
    const ids = await asker.queue('ordered').addAll(values);
    const files = [await asker.blobs.put('a', 'text/plain', Uint8Array.of(4, 5))];
    const filed = await asker.queue('files').add(1, { files });
    expect(describeProblems(mesh.nodes[0]!)).toContain('stores jobs and queues in Raft');

    const seen: unknown[] = [];
    let limit = 500;
    const serving = worker.queue('ordered').serve(
      async ({ value }) => {
        if (seen.push(value) > limit) await until(() => seen.length <= limit);
        return value;
      },
      { concurrency: 20 },
    );
    expect(await migrate('nats')).toMatchObject({ code: 0, text: expect.stringContaining('NATS JetStream') });
    await untilRedundant(asker, 3);
    expect(describeProblems(mesh.nodes[0]!)).toBe('');
    limit = 1_000;
    await until(() => seen.length >= limit);
    expect(await migrate('raft')).toMatchObject({ code: 0, text: expect.stringContaining('Stored on') });
    await untilRedundant(asker, 3);
    await nats.stop();
    limit = values.length;

    expect(await Promise.all(ids.map((id) => asker.queue('ordered').result(id)))).toEqual(values);
    expect(seen).toEqual(values);
    expect((await asker.queue('ordered').stats()).totals).toEqual({ added: 1_500, done: 1_500, errors: 0 });
    readFiles(worker, 'files');
    expect(await asker.queue('files').result(filed)).toEqual([4, 5]);
    await serving.stop();
  });

  test('nodes that restart without the work store report that the queues have stopped', async () => {
    const { nats, mesh } = await startServer();
    const leader = await mesh.start({ workStore: nats.url });
    const other = await mesh.start({ neverKeeper: true });
    await (await mesh.attach(other, 'asker')).queue('kept').add(1);
    await leader.stop();
    const restarted = await mesh.restart(0, { workStore: '' });
    await until(() =>
      [restarted, other].every((node) => describeProblems(node).includes('no running node has')),
    );
  });

  test('doctor reports a fault as soon as the work store is down', async () => {
    const { nats, mesh } = await startServer();
    const node = await mesh.start({ workStore: nats.url });
    await (await mesh.attach(node, 'asker')).queue('kept').add(1);
    expect(await runCommand(node, 'doctor')).toMatchObject({
      code: 0,
      text: expect.stringContaining('runs: available'),
    });
    await nats.stop();
    expect(await runCommand(node, 'doctor')).toMatchObject({
      code: 1,
      text: expect.stringContaining('runs: stopped'),
    });
  });

  test('a store that has lost its data stops the queues, and a recovery continues from a node', async () => {
    const { nats, mesh } = await startServer();
    const node = await mesh.start({ workStore: nats.url });
    const queue = (await mesh.attach(node, 'asker')).queue('kept');
    const id = await queue.add(1);
    await nats.kill(0);
    await nats.restart(0, { isWiped: true });
    await until(() => describeProblems(node).startsWith('fault: The work store cannot be used.'));
    const recovery = await runCommand(node, 'queue', 'keepers', '--recover', '--yes');
    expect(recovery).toMatchObject({ code: 0, text: expect.stringContaining('1 in kept') });
    expect((await runCommand(node, 'queue', 'migrate', 'nats')).code).toBe(0);
    expect((await queue.show(id)).state).toBe('waiting');
  });
});
