/** Queues with partitions, on real nodes and a real NATS server. `kills.system.test.ts` adds `kill -9`. */
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Agent, Queue } from '../../../client.ts';
import { type NatsCluster, spawnNats } from '../../../node/local/spawn-nats.ts';
import { findKeeperProblems } from '../../../node/maintenance/keeper-problems.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { partitionOf } from '../../../protocol/queue/partitions/index.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';
import { listStores, untilBalanced, untilRedundant } from './stores.ts';

const hasNats = (await listStores()).includes('nats');
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at);
const listHeld = ({ peer }: RunningNode, queue: string) =>
  [...peer.keeping.made!.partitions.host.held.values()].filter(({ spec }) => spec.queue === queue);
const describeProblems = ({ peer }: RunningNode) =>
  findKeeperProblems(peer.keeping)
    .map(({ what }) => what)
    .join('\n');

async function startMesh(mesh: NodesInProcess, nodeCount: number): Promise<NatsCluster> {
  const nats = await spawnNats(join(mesh.folder, 'nats'), { serverCount: 1 });
  for (let at = 0; at < nodeCount; at++) await mesh.start({ workStore: `${nats.url}/work` });
  await untilRedundant(await mesh.attach(0, 'first'), nodeCount);
  return nats;
}

async function useStreams<Result>(
  { url }: NatsCluster,
  use: (streams: Awaited<ReturnType<typeof jetstreamManager>>['streams']) => Promise<Result>,
): Promise<Result> {
  const connection = await connect({ servers: url });
  return use((await jetstreamManager(connection)).streams).finally(() => connection.close());
}
const listStreams = (nats: NatsCluster) => useStreams(nats, (streams) => Array.fromAsync(streams.names()));

/** Works off `count` tasks with one worker, and returns their values in the order in which they started. */
async function drain(queue: Queue, count: number, concurrency = 1): Promise<unknown[]> {
  const seen: unknown[] = [];
  const worker = queue.serve(({ value }) => seen[seen.push(value) - 1], { concurrency });
  await until(() => seen.length >= count);
  await worker.stop();
  return seen;
}

describe.runIf(hasNats)('a queue with partitions', () => {
  const mesh = nodesInProcess();
  let nats: NatsCluster;
  /** `asker` is on a serving node, and `worker` on a node without access to NATS. */
  let asker: Agent;
  let worker: Agent;

  beforeAll(async () => {
    nats = await startMesh(mesh, 2);
    asker = await mesh.attach(1, 'asker');
    worker = await mesh.attach(await mesh.start({ neverKeeper: true }), 'worker');
  });
  afterAll(() => nats.stop().then(mesh.stop));

  async function open(name: string, partitions = 4) {
    expect(await asker.queue(name).configure({ partitions })).toMatchObject({ partitions });
    await untilBalanced(asker.queue(name), Math.min(2, partitions));
    return asker.queue(name);
  }

  test('is served by several nodes, each of which holds only its part, and is deleted with its streams', async () => {
    const queue = await open('spread');
    const ids = await queue.addAll(numbers(400));
    expect(await queue.add('again', { id: ids[7] })).toBe(ids[7]);
    const { waiting, partitions } = await queue.stats();
    expect([waiting, partitions!.every(({ open }) => open! > 50)]).toEqual([400, true]);
    await until(() => mesh.nodes.map((node) => listHeld(node, 'spread').length).join() === '2,2,0');
    expect((await runCommand(mesh.nodes[2]!, 'queue')).text).toMatch(
      /spread: 4 partitions \(2 on n\d, 2 on n\d\)/,
    );

    const listed = await Array.fromAsync(worker.queue('spread').list('waiting'), ({ id }) => id);
    expect(listed.sort()).toEqual(ids.toSorted());
    const results = Promise.all(ids.map((id) => queue.result(id)));
    await drain(worker.queue('spread'), 400, 10);
    expect(await results).toEqual(numbers(400));
    await expect(queue.result('nothing')).rejects.toMatchObject({ code: 'AMP-2002' });

    expect(await runCommand(mesh.nodes[2]!, 'queue', 'delete', 'spread')).toMatchObject({ code: 0 });
    await until(async () => (await listStreams(nats)).join() === 'work');
    await until(() => mesh.nodes.every((node) => listHeld(node, 'spread').length === 0));
  });

  test('gives a retry to another worker, and a task with `on` only to its machine', async () => {
    const queue = await open('sick');
    const broken = await mesh.attach(1, 'broken');
    const workers = [
      broken
        .queue('sick')
        .serve(() => Promise.reject(new Error('The key has expired')), { onProblem: () => undefined }),
      queue.serve(() => 'near'),
      worker.queue('sick').serve(() => 'far'),
    ];
    onTestFinished(async () => void (await Promise.all(workers.map((queueWorker) => queueWorker.stop()))));
    await until(async () => (await queue.stats()).workers === 3);
    const finish = async (on?: string) =>
      Promise.all((await queue.addAll(numbers(40), { on })).map((id) => queue.result(id)));

    await queue.addAll(numbers(8), { on: 'elsewhere' });
    expect(await finish()).toHaveLength(40);
    expect(new Set(await finish('n1'))).toEqual(new Set(['near']));
    expect(new Set(await finish('n2'))).toEqual(new Set(['far']));
    expect(await queue.stats()).toMatchObject({ dead: 0, waiting: 8 });
    expect((await runCommand(mesh.nodes[2]!, 'queue')).text).toMatch(
      /broken on n\d is avoided in the queue sick/,
    );
  });

  test('keeps the order of a key, priorities, locks, predecessors and the concurrency limit', async () => {
    const queue = await open('ordered');
    const ids = await Promise.all(numbers(60).map((at) => queue.add(at, { key: `k${at % 6}` })));
    await queue.addAll(['urgent', 'urgent', 'urgent'], { priority: 5 });
    await queue.add('successor', { key: 'k0', after: [ids[0]!] });
    const seen = await drain(worker.queue('ordered'), 64);
    expect(seen.slice(0, 3)).toEqual(['urgent', 'urgent', 'urgent']);
    for (const key of numbers(6)) {
      expect(seen.filter((at) => Number(at) % 6 === key)).toEqual(numbers(10).map((at) => key + 6 * at));
    }
    expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual(numbers(60));
    expect(await Promise.all(ids.slice(0, 6).map(async (id) => (await queue.show(id)).state))).toEqual(
      Array(6).fill('done'),
    );
    await expect(queue.add(1, { after: [ids[0]!] })).rejects.toMatchObject({ code: 'AMP-2014' });

    await expect(queue.configure({ concurrency: 3 })).rejects.toMatchObject({ code: 'AMP-2014' });
    await queue.configure({ concurrency: 5 });
    await queue.addAll(
      numbers(20).map(() => 'locked'),
      { keys: ['src'], priority: 1 },
    );
    await queue.addAll(numbers(100));
    const running: unknown[] = [];
    const hang = ({ value }: { value: unknown }) => new Promise(() => running.push(value));
    const serving = worker.queue('ordered').serve(hang, { concurrency: 50 });
    await until(() => running.length >= 5);
    expect([(await queue.stats()).working, running.filter((value) => value === 'locked')]).toEqual([
      5,
      ['locked'],
    ]);
    await serving.stop({ giveBack: true });
  });

  test('lets users take turns, wakes a waiting worker, fences an old attempt and runs its schedules', async () => {
    const queue = await open('fair');
    const values = numbers(440);
    const many = await queue.addAll(values.slice(0, 400));
    const ids = [...many, ...(await worker.queue('fair').addAll(values.slice(400)))];
    const started = (await drain(worker.queue('fair'), 440)).map(Number);
    // The order across partitions depends on how many tasks the worker finishes during one visit.
    for (const order of Map.groupBy(started, (at) => partitionOf({ id: ids[at]! }, 4)).values()) {
      expect(order.map((at) => (at < many.length ? 'm' : 'f')).join('')).toMatch(/^f?(mf)*m+$/);
    }

    const id = await queue.add('stale', { key: 'customer' });
    const ask = async (verb: string, said: object) =>
      ((await worker.askNode({ type: 'queue', queue: 'fair', do: verb, with: said })).items as object[])[0];
    expect(await ask('claim', { waitMs: 10_000 })).toMatchObject({ id, fencing: 1 });
    await queue.rollback(id, 0);
    const serving = worker.queue('fair').serve(({ value, attempt }) => [value, attempt]);
    expect(await queue.result(id)).toEqual(['stale', 2]);
    expect(await ask('finish', { tasks: [{ id, fencing: 1 }] })).toEqual({ id, refused: 'stopped' });

    for (const key of ['a', 'b', 'c']) await queue.schedule('tick', { cron: '* * * * * *' }, key, { key });
    const { done, schedules } = await queue.stats();
    expect(schedules).toMatchObject([{ name: 'tick', terms: { key: 'c' } }]);
    await until(async () => (await queue.stats()).done > done);
    expect([await queue.unschedule('tick'), await queue.unschedule('tick')]).toEqual([true, false]);
    await serving.stop();
  });

  test('keeps tasks, order, results, leases and files when their number changes, and refuses what would break', async () => {
    const queue = asker.queue('resized');
    const files = [await asker.blobs.put('a', 'text/plain', Uint8Array.of(1, 2))];
    const [done, held] = await queue.addAll(['done', 'held'], { priority: 1, files });
    const release = Promise.withResolvers<string>();
    const holder = worker.queue('resized').serve(({ value }) => (value === 'held' ? release.promise : value));
    await until(async () => (await queue.show(held!)).state === 'working');
    const stopped = holder.stop();
    await Promise.all(numbers(900).map((at) => queue.add(at, at % 3 === 0 ? { key: 'one' } : {})));
    for (const partitions of [3, 1, 2, 0]) {
      await queue.configure({ partitions });
      expect(await queue.stats()).toMatchObject({
        waiting: 900,
        working: 1,
        done: 1,
        totals: { added: 902 },
      });
    }
    release.resolve('kept');
    await stopped;
    expect([await queue.result(done!), await queue.result(held!)]).toEqual(['done', 'kept']);
    expect((await queue.show(held!)).input.files).toEqual(files);
    expect(await drain(worker.queue('resized'), 900, 20)).toHaveLength(900);
    const ended = await Array.fromAsync(queue.list('done'));
    const keyed = ended.filter(({ key }) => key === 'one').sort((a, b) => a.seq - b.seq);
    expect(keyed.every((task, at) => task.attempts[0]!.startedAt >= (keyed[at - 1]?.endedAt ?? 0))).toBe(
      true,
    );

    const both = await queue.add(1, { key: 'a', keys: ['b'] });
    await expect(queue.configure({ partitions: 2 })).rejects.toThrow(`${both} has both`);
    expect(await queue.stats()).toMatchObject({ waiting: 1, done: 902 });
  });

  test('holds a long backlog on disk, in the same order as in memory', async () => {
    const queue = await open('backlog', 1);
    const ids = await queue.addAll(numbers(21_000));
    await worker.queue('backlog').addAll(['other', 'other']);
    await queue.add('urgent', { priority: 1 });
    const loaded = mesh.nodes
      .flatMap((node) => listHeld(node, 'backlog'))
      .map((partition) => partition.service?.loadedCount ?? 0);
    expect(Math.max(...loaded)).toBeLessThan(20_500);
    expect(await queue.add('again', { id: ids[20_900] })).toBe(ids[20_900]);
    expect(await queue.cancel(ids[20_999]!)).toMatchObject({ state: 'cancelled' });
    const listed = await Array.fromAsync(queue.list('waiting'), ({ id }) => id);
    expect(listed.slice(0, -3)).toEqual(ids.slice(0, -1));
    const seen = await drain(asker.queue('backlog'), 21_002, 200);
    expect(seen.slice(0, 5)).toEqual(['urgent', 0, 'other', 1, 'other']);
    expect(seen.slice(5)).toEqual(numbers(20_999).slice(2));
  });
});

describe.runIf(hasNats)('the partitions of a mesh', () => {
  async function start(nodeCount: number) {
    const mesh = nodesInProcess();
    const nats = await startMesh(mesh, nodeCount);
    onTestFinished(() => nats.stop().then(mesh.stop));
    const agent = await mesh.attach(0, 'agent');
    const queue = agent.queue('big');
    await queue.configure({ partitions: 4 });
    const files = [await agent.blobs.put('a', 'text/plain', Uint8Array.of(7))];
    const filed = await queue.add('filed', { files, priority: -1 });
    await queue.addAll(numbers(300));
    await untilBalanced(queue, nodeCount);
    return { mesh, nats, agent, queue, filed };
  }

  test('follow the nodes that join and leave, and outlive all their disks', async () => {
    const { mesh, nats, queue, filed } = await start(1);
    const workStore = `${nats.url}/work`;
    await mesh.start({ workStore });
    await untilBalanced(queue, 2);
    await mesh.nodes[1]!.stop();
    await untilBalanced(queue, 1);
    await mesh.nodes[0]!.stop();
    const worker = await mesh.attach(await mesh.start({ workStore, bootstrap: [] }), 'worker');
    expect(await worker.queue('big').stats()).toMatchObject({ waiting: 301 });
    const [file] = (await worker.queue('big').show(filed)).input.files!;
    await until(async () => (await worker.blobs.get(file!).catch(() => []))[0] === 7);
  });

  test('return to Raft with a migration', async () => {
    const { mesh, nats, queue } = await start(2);
    expect(await runCommand(mesh.nodes[1]!, 'queue', 'migrate', 'raft')).toMatchObject({ code: 0 });
    expect((await listStreams(nats)).sort()).toEqual(['OBJ_work', 'work']);
    await nats.stop();
    expect(new Set(await drain(queue, 301, 20)).size).toBe(301);
    await expect(queue.configure({ partitions: 2 })).rejects.toMatchObject({ code: 'AMP-2014' });
  });

  test.each(['one stream', 'everything'])('are collected from their nodes if NATS loses %s', async (what) => {
    const { mesh, nats, queue } = await start(2);
    if (what === 'everything') await nats.kill(0).then(() => nats.restart(0, { isWiped: true }));
    else {
      const name = (await listStreams(nats)).find((stream) => /^work_.*_2$/.test(stream))!;
      await useStreams(nats, (streams) => streams.delete(name));
    }
    await until(() => describeProblems(mesh.nodes[0]!).includes('does not hold the log'));
    expect(await runCommand(mesh.nodes[0]!, 'queue', 'keepers', '--recover', '--yes')).toMatchObject({
      code: 0,
    });
    expect(new Set(await drain(queue, 301, 20)).size).toBe(301);
    await until(() => !describeProblems(mesh.nodes[0]!).includes('lacks the tasks'));
  });

  test('begin by themselves when queues get large, each on another node', async () => {
    const mesh = nodesInProcess();
    const nats = await startMesh(mesh, 2);
    onTestFinished(() => nats.stop().then(mesh.stop));
    const agent = await mesh.attach(0, 'agent');
    const queues = [agent.queue('a'), agent.queue('b')];
    await agent.queue('small').add(1);
    for (const queue of queues) await queue.addAll(numbers(10_000));
    const findNode = async (queue: Queue) => (await queue.stats()).partitions?.[0]?.node;
    await until(async () => new Set([undefined, ...(await Promise.all(queues.map(findNode)))]).size === 3);
    for (const queue of queues) expect((await queue.stats()).waiting).toBe(10_000);
    expect(await findNode(agent.queue('small'))).toBeUndefined();
    await until(() =>
      mesh.nodes.every(
        ({ peer }) => Object.keys(peer.keeping.describeReplica().openTasks).join() === 'small',
      ),
    );
  });
});
