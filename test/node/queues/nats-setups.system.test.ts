/** The work store on NATS servers as sites really configure them: quotas, limits, leaf servers and TLS. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type AmpError, createAgentKey, type Queue } from '../../../client.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import { type SpawnNatsInit, spawnNats } from '../../../node/local/spawn-nats.ts';
import { partitionOf } from '../../../protocol/queue/partitions/index.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';
import { createCertificate, findCurrentNats, listStores } from './stores.ts';

const hasNats = (await listStores()).includes('nats');
const currentNats = hasNats ? await findCurrentNats() : undefined;
const megabytes = 1024 * 1024;

function createMesh() {
  const mesh = nodesInProcess();
  const stops: (() => Promise<void>)[] = [];
  onTestFinished(() => Promise.all(stops.map((stop) => stop())).then(mesh.stop));
  async function startNats(init: SpawnNatsInit = {}) {
    const nats = await spawnNats(join(mesh.folder, `nats${stops.length}`), { serverCount: 1, ...init });
    stops.push(nats.stop);
    return nats.url;
  }
  return { mesh, startNats };
}

async function openManager(url: string) {
  const connection = await connect({ servers: url.split(',') });
  onTestFinished(() => connection.close());
  return jetstreamManager(connection);
}

const inAccount = (limits: string) =>
  `accounts { team { jetstream { ${limits} }, users: [{ user: me, password: secret }] } }\nno_auth_user: me`;

/** Stores tasks and a file, replaces the node by one with an empty disk, and works them off there. */
async function expectRoundTrip(mesh: NodesInProcess, workStore: string, values: readonly unknown[] = [1, 2]) {
  const first = await mesh.start({ workStore });
  const asker = await mesh.attach(first, 'asker');
  const owner = await createAgentKey();
  const files = [await asker.blobs.put('a', 'text/plain', new Uint8Array(300_000))];
  const filed = await asker.queue('files', { owner }).add(1, { files });
  const ids = await asker.queue('values', { owner }).addAll(values);
  await first.stop();
  const worker = await mesh.attach(await mesh.start({ workStore, bootstrap: [] }), 'worker');
  worker.queue('files').serve(async (task) => (await worker.blobs.get(task.files[0]!)).length);
  worker.queue('values').serve(({ value }) => value, { concurrency: 50 });
  expect(await worker.queue('files').result(filed)).toBe(300_000);
  expect(await Promise.all(ids.map((id) => worker.queue('values').result(id)))).toEqual(values);
}

/** Adds tasks of 1 kB until that is refused. */
async function fill(queue: Queue): Promise<{ readonly ids: string[]; readonly refusal: AmpError }> {
  const ids: string[] = [];
  for (;;) {
    const added = await Promise.allSettled(Array.from({ length: 100 }, () => queue.add('ä'.repeat(500))));
    ids.push(...added.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : [])));
    const refused = added.find((outcome) => outcome.status === 'rejected');
    if (refused !== undefined) return { ids, refusal: refused.reason };
  }
}

/** Results that were refused can still fit a moment later, because the node asks for more storage every 2 s. */
async function countSettledResults(queue: Queue): Promise<number> {
  const { done } = await queue.stats();
  await sleep(3_000);
  return (await queue.stats()).done === done ? done : countSettledResults(queue);
}

describe.runIf(hasNats)('a quota of 8 MB', () => {
  async function startLimited(init: SpawnNatsInit, streamBytes?: number) {
    const { mesh, startNats } = createMesh();
    const url = await startNats(init);
    const node = await mesh.start({ workStore: `${url}/work` });
    const agent = await mesh.attach(node, 'agent');
    await agent.queue('other').add(1);
    if (streamBytes !== undefined) {
      await (await openManager(url)).streams.update('work', { max_bytes: streamBytes });
      await until(() => node.peer.keeping.made!.machine.external!.member!.leadership!.quota.bytesMax < 1e9);
    }
    return { node, agent, queue: agent.queue('full') };
  }

  test.each([
    { on: 'the account', init: { config: inAccount('max_file: 8MB') } },
    { on: 'the server', init: { jetstream: 'max_file_store: 8MB' } },
    { on: 'the stream', init: {}, streamBytes: 8 * megabytes },
  ])('on $on refuses new tasks, while working off and deleting go on', async ({ init, streamBytes }) => {
    const { node, agent, queue } = await startLimited(init, streamBytes);
    const { ids, refusal } = await fill(queue);
    expect(refusal).toMatchObject({ code: 'AMP-2005', message: expect.stringContaining('store is full') });
    expect(ids.length).toBeGreaterThan(1_800);
    expect((await queue.stats()).waiting).toBe(ids.length);

    const worker = queue.serve(() => 'done', { concurrency: 50 });
    expect(new Set(await Promise.all(ids.map((id) => queue.result(id))))).toEqual(new Set(['done']));
    await worker.stop();
    expect(await queue.clear('done')).toBe(ids.length);

    // The stream has now taken several times its quota.
    expect((await fill(queue)).ids.length).toBeGreaterThan(1_800);
    expect(await runCommand(node, 'queue', 'delete', 'full')).toMatchObject({ code: 0 });
    await agent.queue('other').add(2);
    expect((await agent.queue('other').stats()).waiting).toBe(2);
  });

  /** Serves 1,500 tasks with results of 10 kB, until the worker says that it waits. */
  async function fillWithResults(partitions = 0) {
    const { node, queue } = await startLimited({ config: inAccount(`max_file: ${partitions ? 16 : 8}MB`) });
    if (partitions > 0) await queue.configure({ partitions });
    const ids = await queue.addAll(Array(1_500).fill(0));
    const problems: string[] = [];
    const onProblem = ({ message }: Error) => problems.push(message);
    const worker = queue.serve(() => 'x'.repeat(10_000), { concurrency: 10, onProblem });
    onTestFinished(() => void worker.stop());
    await until(() => problems.some((problem) => problem.includes('store is full')));
    return { node, queue, ids, problems };
  }

  test('that results have filled is reported, and a purge spares the results that waited', async () => {
    const { node, queue, problems } = await fillWithResults();
    expect(await runCommand(node, 'doctor')).toMatchObject({
      code: 1,
      text: expect.stringMatching(/queue full wait, because the work store is\s+full/),
    });
    expect(problems).toHaveLength(1);
    const done = await countSettledResults(queue);
    expect(done).toBeGreaterThan(100);
    expect(await queue.clear('done')).toBe(done);
    await until(async () => (await queue.stats()).done > 0);
  });

  test.each([0, 2])('lets `result --delete` fetch more than fits, with %i partitions', async (partitions) => {
    const { node, queue, ids } = await fillWithResults(partitions);
    const { code, text } = await runCommand(
      node,
      'queue',
      'result',
      'full',
      '--wait',
      '--delete',
      '--json',
      '--operator',
    );
    const lines = text.split('\n').filter((line) => line.startsWith('{'));
    expect(lines.map((line) => JSON.parse(line).id).sort()).toEqual(ids.toSorted());
    expect(code).toBe(0);
    expect(await queue.stats()).toMatchObject({ done: 0, totals: { done: 1_500, errors: 0 } });
  });

  test('that one partition has used up does not make tasks of another fail', async () => {
    const { queue } = await startLimited({ config: inAccount('max_file: 16MB') });
    const leaseMs = 8_000;
    await queue.configure({ partitions: 2, leaseMs });
    await queue.addAll(Array(1_500).fill(0));
    const problems: string[] = [];
    const worker = queue.serve(({ id }) => 'x'.repeat(partitionOf({ id }, 2) === 0 ? 10_000 : 1), {
      onProblem: ({ message }) => problems.push(message),
    });
    onTestFinished(() => void worker.stop());
    await until(() => problems.some((problem) => problem.includes('store is full')));
    await sleep(2 * leaseMs);
    expect((await queue.stats()).totals.errors).toBe(0);
  });

  test('that a log has used up leaves storage for files once the log is empty', async () => {
    const { agent, queue } = await startLimited({ config: inAccount('max_file: 8MB') });
    const filing = agent.queue('other');
    await fill(queue);
    const problems: string[] = [];
    const worker = filing.serve(
      async (task) => task.attach(await agent.blobs.put('a', 'text/plain', new Uint8Array(1_000_000))),
      { onProblem: ({ message }) => problems.push(message) },
    );
    await until(() => problems.some((problem) => problem.includes('no storage for a file')));
    await queue.clear('waiting');
    await queue.clear('cancelled');
    await until(async () => (await filing.stats()).done === 1);
    expect((await filing.stats()).totals.errors).toBe(0);
    await worker.stop();
  });
});

describe.runIf(hasNats)('a NATS set-up', () => {
  test('with max_msgs is refused by name, and works again without it', async () => {
    const { mesh, startNats } = createMesh();
    const url = await startNats();
    const node = await mesh.start({ workStore: `${url}/work` });
    const queue = (await mesh.attach(node, 'asker')).queue('kept');
    await queue.add(1);
    const { streams } = await openManager(url);
    await streams.update('work', { max_msgs: 1_000 });
    await until(() => node.peer.keeping.made!.machine.external!.problem !== undefined);
    expect(await runCommand(node, 'doctor')).toMatchObject({
      code: 1,
      text: expect.stringMatching(/must have no\s+max_msgs/),
    });
    await streams.update('work', { max_msgs: -1 });
    await queue.add(2);
    expect((await queue.stats()).waiting).toBe(2);
  });

  test('with a cluster older than 2.12 gets a note from doctor', async () => {
    const { mesh, startNats } = createMesh();
    const workStore = await startNats({ serverCount: 3 });
    const node = await mesh.start({ workStore });
    await (await mesh.attach(node, 'asker')).queue('kept').add(1);
    const connection = await connect({ servers: workStore.split(',') });
    onTestFinished(() => connection.close());
    const isOld = /^2\.(\d|1[01])\./.test(connection.info!.version);
    const { code, text } = await runCommand(node, 'doctor');
    expect([code, text.includes('2.12 or later')]).toEqual([0, isOld]);
  });

  test('whose account requires max_bytes stores tasks and files', async () => {
    const { mesh, startNats } = createMesh();
    await expectRoundTrip(mesh, await startNats({ config: inAccount('max_bytes_required: true') }));
  });

  test('with a max_payload of 128 kB stores batches and tasks that are larger', async () => {
    const { mesh, startNats } = createMesh();
    const values = [...Array(2_000).fill('value'), ...Array(20).fill('日'.repeat(16_000))];
    await expectRoundTrip(mesh, await startNats({ config: 'max_payload: 128KB' }), values);
  });

  test.each([
    { leaf: 'without JetStream', jetstream: false, query: '?domain=hub' },
    { leaf: 'with its own JetStream', jetstream: 'domain: leaf', query: '' },
    { leaf: "that uses its hub's JetStream domain", jetstream: 'domain: leaf', query: '?domain=hub' },
  ] as const)('with a leaf server $leaf stores tasks and files', async ({ jetstream, query }) => {
    const { mesh, startNats } = createMesh();
    const address = `127.0.0.1:${(await findFreePorts(1))[0]}`;
    const hub = await startNats({
      config: `leafnodes { listen: "${address}" }`,
      jetstream: 'domain: hub',
    });
    const leaf = await startNats({
      config: `leafnodes { remotes: [{ url: "nats://${address}" }] }`,
      jetstream,
    });
    await expectRoundTrip(mesh, `${leaf}/work${query}`);
    const atHub = await Array.fromAsync((await openManager(hub)).streams.names());
    expect(atHub.includes('work')).toBe(query !== '');
  });

  test.runIf(currentNats !== undefined)('with handshake_first TLS stores tasks and files', async () => {
    const { mesh, startNats } = createMesh();
    const { cert, settings } = createCertificate(mesh.folder, 'IP:127.0.0.1');
    const trusted = getCACertificates();
    setDefaultCACertificates([readFileSync(cert, 'utf8')]);
    onTestFinished(() => setDefaultCACertificates(trusted));
    const url = await startNats({
      command: currentNats!,
      config: `tls { ${settings}, handshake_first: true }`,
    });
    await expectRoundTrip(mesh, url.replace('nats:', 'tls:'));
  });
});
