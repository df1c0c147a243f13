/** Keepers whose key is copied, or whose disk is full, on real nodes. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openMemory } from '../../../client.ts';
import { deferWhenFull } from '../../../node/adapters/defer-when-full.ts';
import { readJson, writeJson } from '../../../node/adapters/peers/index.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { freeDiskBytes, isDiskFull } from '../../../node/local/disk-space.ts';
import { bindingFileOf, readBinding, saveBinding } from '../../../node/local/host-binding.ts';
import type { NodeInit } from '../../../node/node-init.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { createSimDisk } from '../../../sim/shell/index.ts';
import { nodesInProcess, until, untilKnown } from '../../harness/nodes.ts';
import { whyNoHosts } from '../cluster/hosts/network.ts';

async function startKeepers(third: Partial<NodeInit> = {}) {
  const mesh = await nodesInProcess().startSome(2);
  onTestFinished(mesh.stop);
  await mesh.start(third);
  const asker = await mesh.attach(0, 'asker');
  await asker.queue('q').add('first');
  await until(() => mesh.nodes.every(({ peer }) => peer.keeping.listKeepers().length === 3));
  return { mesh, asker, replicaOf: (at: number) => mesh.nodes[at]!.peer.keeping.describeReplica() };
}

function mountDisk(options = 'size=32m') {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-disk-'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'disk', folder]);
  onTestFinished(() => {
    execFileSync('umount', ['--lazy', folder]);
    rmdirSync(folder);
  });
  const film = join(folder, 'film');
  return {
    folder,
    fill: () => spawnSync('sh', ['-c', `cat /dev/zero >> ${film}`]),
    free: () => rmSync(film),
  };
}

test('no keeper hears a copy, which stops and stays out until its owner accepts it', async () => {
  const { mesh, asker, replicaOf } = await startKeepers();
  const data = join(mesh.folder, 'copy');
  await mesh.nodes[2]!.stop();
  cpSync(join(mesh.folder, 'n2'), data, { recursive: true });
  const original = await mesh.restart(2);
  await until(() => original.peer.peers().length === 2);

  const witnesses = mesh.nodes.slice(0, 2);
  const countHeard = () =>
    witnesses.filter(({ peer }) => peer.ignoredCounts.has('packet unknown-machine')).length;
  const marker = Buffer.from(JSON.stringify({ packet: 'machine', machine: 'marker', body: {} }));
  const fatal = Promise.withResolvers<unknown>();
  const copy = await mesh.start({ data, onFatal: fatal.resolve });
  for (const { did } of witnesses) copy.transport.send(did, marker);

  expect(await fatal.promise).toMatchObject({ code: 'AMP-1305' });
  await copy.stop();
  await until(() => mesh.nodes.slice(0, 3).every(({ peer }) => peer.roster.copies.list().length === 1));
  await asker.queue('q').add('second');
  await until(() => replicaOf(2).openTasks.q === 2);
  expect(countHeard()).toBe(0);
  original.transport.send(witnesses[0]!.did, marker);
  await until(() => countHeard() === 1);

  await original.stop();
  await expect(mesh.restart(3)).rejects.toMatchObject({ code: 'AMP-1305' });
  rmSync(bindingFileOf(data));
  await mesh.restart(3);
  expect(replicaOf(3).isRestored).toBe(true);
  await until(() => !replicaOf(3).isRestored && replicaOf(3).openTasks.q === 2);
  await until(() => witnesses.every(({ peer }) => peer.roster.copies.list().length === 0));
});

test.each([undefined, 1e12])(
  'a copy that starts first yields to the original, which has moved at %s',
  async (movedAtMs) => {
    const { mesh, asker, replicaOf } = await startKeepers();
    const home = join(mesh.folder, 'n2');
    const data = join(mesh.folder, 'copy');
    await mesh.nodes[2]!.stop();
    saveBinding(home, { ...readBinding(home)!, movedAtMs });
    cpSync(home, data, { recursive: true });

    const fatal = Promise.withResolvers<unknown>();
    await (await mesh.start({ data, onFatal: fatal.resolve })).stop();
    const copy = await mesh.restart(3);
    await until(() => copy.peer.peers().length === 2);
    await mesh.restart(2);

    expect(await fatal.promise).toMatchObject({ code: 'AMP-1305' });
    await copy.stop();
    await asker.queue('q').add('second');
    await until(() => replicaOf(2).openTasks.q === 2);
    expect(readBinding(home)!.copyId).toBeUndefined();
  },
);

test.skipIf(whyNoHosts() !== undefined)('a disk without free inodes is full', () => {
  const { folder } = mountDisk('size=32m,nr_inodes=2');
  expect(isDiskFull(folder)).toBe(false);
  mkdtempSync(join(folder, 'last-'));
  expect([freeDiskBytes(folder), isDiskFull(folder)]).toEqual([0, true]);
});

test('a node does not stop for a statement that is altered, or from its earlier run', async () => {
  const mesh = await nodesInProcess().startSome(2);
  onTestFinished(mesh.stop);
  const { transport } = mesh.nodes[0]!;
  const protocol = transport.libp2p.getProtocols().find((protocol) => protocol.endsWith('/run/1'))!;
  async function ask(other?: object) {
    await until(() => mesh.nodes[1]!.peer.peers().length > 0);
    const stream = await transport.openStream(mesh.nodes[1]!.did, protocol);
    return Object(
      (await Promise.all([readJson(stream), writeJson(stream, { other }, AbortSignal.timeout(15_000))]))[0],
    );
  }

  const earlier = await ask();
  await mesh.nodes[1]!.stop();
  const stop = vi.spyOn((await mesh.restart(1)).transport, 'stop');
  const current = await ask(earlier);
  await ask({ ...earlier, seen: current.run });
  await ask(await ask(current));
  expect(stop).not.toHaveBeenCalled();
});

test.skipIf(whyNoHosts())(
  'a keeper with a full disk acknowledges nothing, also after a restart, and then catches up',
  async () => {
    const disk = mountDisk();
    const { mesh, asker, replicaOf } = await startKeepers({ data: disk.folder });
    const local = await mesh.attach(2, 'local');
    const received: unknown[] = [];
    local.on('message', (message) => void (message.type === 'question' && received.push(message.content)));
    await untilKnown(asker, [local]);
    // A start tidies the rows of the graph's authors.
    await openMemory(local, 'commons').claim({ type: 'fact', text: 'The disk has room.' });
    await until(() => replicaOf(2).openTasks.q === 1);

    await mesh.nodes[2]!.stop();
    disk.fill();
    const full = await mesh.restart(2, { port: Number(new URL(mesh.nodes[2]!.httpUrl).port) });
    await until(() => local.isUp && full.peer.peers().length === 2);
    const question = { type: 'question', content: 'Stored?' } as const;
    await expect(local.send({ ...question, to: asker.did })).rejects.toMatchObject({ code: 'AMP-1301' });
    await expect(local.queue('q').add('refused')).rejects.toMatchObject({ code: 'AMP-1301' });
    const headers = { authorization: `Bearer ${full.token}` };
    expect((await fetch(`${full.httpUrl}/tokens/any`, { method: 'DELETE', headers })).status).toBe(507);

    await asker.send({ ...question, to: local.did });
    await asker.queue('q').add('second');
    await until(() => (full.peer.ignoredCounts.get('packet disk-full') ?? 0) > 10);
    expect([received, replicaOf(2).openTasks.q]).toEqual([[], 1]);

    disk.free();
    await until(() => received.length > 0 && replicaOf(2).openTasks.q === 2);
    expect(received).toEqual(['Stored?']);
  },
);

test.skipIf(whyNoHosts())(
  'writes that wait for a full disk read like stored ones, and others fail whole',
  async () => {
    const disk = mountDisk();
    const file = openSqliteStore({ file: join(disk.folder, 'store.sqlite'), survivesFullDisk: true });
    const store = deferWhenFull(file, ({ bucket }) => bucket === 'log');
    onTestFinished(store.close);
    const oracle = createSimDisk().open();
    const random = RandomStream.fromSeed(1);
    const drawKey = () => String(random.uint32() % 30);

    for (let step = 0; step < 300; step++) {
      if (step === 50) disk.fill();
      const write = { bucket: 'log', key: drawKey(), value: step % 3 === 0 ? null : `${step}` };
      for (const target of [store, oracle]) target.commit([write]);
      const range = ['log', drawKey(), step % 2 === 0 ? '' : drawKey(), 5] as const;
      expect(store.scan(...range)).toEqual(oracle.scan(...range));
      expect(store.get('log', range[1])).toBe(oracle.get('log', range[1]));
    }
    expect(() => store.commit(['log', 'mail'].map((bucket) => ({ bucket, key: 'new', value: '' })))).toThrow(
      'AMP-1301',
    );

    disk.free();
    await until(() => !store.isFull);
    expect(file.scan('log', '', '', 100)).toEqual(oracle.scan('log', '', '', 100));
  },
);
