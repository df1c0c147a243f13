/** `ampmesh cluster` with real OpenSSH and Slurm: three hosts with one home folder, and no route to anywhere else. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { sentenceModels } from '../../../node/adapters/embedders/sentence-model.ts';
import { bin } from '../../harness/command.ts';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { isLong } from '../../tiers.ts';
import { configureServices, hasClusterServices } from './hosts/cluster-services.ts';
import { type Namespace, TestNetwork, whyNoHosts } from './hosts/network.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 300_000 });

describe.skipIf(whyNoHosts() !== undefined || (!process.env.CI && !hasClusterServices()))('a cluster', () => {
  let network: TestNetwork;
  let head: ServiceMachine;
  let services: Awaited<ReturnType<typeof configureServices>>;
  const hosts = new Map<string, Namespace>();
  const booted = new Map<string, ChildProcess>();
  const addresses = { head: '10.9.0.1', node1: '10.9.0.2', node2: '10.9.0.3' };
  const healthyWith = (space: string) =>
    new RegExp(
      `node1\\W+connected\\W+1 running\\W+${space}[\\s\\S]*node2\\W+connected\\W+1 running\\W+${space}`,
    );
  const healthy = healthyWith(sentenceModels.auto.space);

  async function shell(script: string): Promise<string> {
    const child = head.spawnProgram(['sh', '-c', `${script} 2>&1`]);
    return text(child.stdout!);
  }
  const onHost = (host: string, words: string) =>
    shell(`${services.ssh} ${host} ${process.execPath} ${bin} ${words}`);
  const listDids = async (...flags: string[]) =>
    JSON.parse((await head.try('cluster', 'status', '--json', ...flags)).out).hosts.map(
      ({ did }: { did: string }) => did,
    );
  async function listRemoved(): Promise<string[]> {
    const { nodes } = JSON.parse(await head.run('mesh', 'members', '--json'));
    return nodes.flatMap(({ did, state }: Record<string, string>) => (state === 'removed' ? did : [])).sort();
  }
  async function cutPower(name: string): Promise<void> {
    booted.get(name)!.kill('SIGKILL');
    await once(booted.get(name)!, 'exit');
  }

  beforeAll(async () => {
    const model = await fetchModelFiles(sentenceModels.auto, { home: process.env.AMPMESH_HOME! });
    network = new TestNetwork();
    const lan = await network.addPublicLan();
    for (const [name, address] of Object.entries(addresses)) {
      hosts.set(name, await network.addHost(lan, name));
      hosts.get(name)!.sh(`ip addr add ${address}/24 dev eth0`);
    }
    network.checkClosed();
    head = new ServiceMachine(join(network.folder, 'home'), hosts.get('head'));
    services = await configureServices(join(network.folder, 'etc'), head.home, hosts.get('head')!, addresses);
    Object.assign(head.env, services.env, { AMPMESH_EMBEDDER: undefined, TMPDIR: network.folder });
    cpSync(model, model.replace(process.env.AMPMESH_HOME!, join(head.home, '.ampmesh')), { recursive: true });
    head.write(
      'agents/tailor.yaml',
      'can: Hems trousers and takes in suits\nmodel: { url: http://127.0.0.1:1/v1, name: none }\n',
    );
    for (const name of ['node1', 'node2']) booted.set(name, await services.boot(hosts.get(name)!));
    await head.run('up', '--detach');
  });
  afterAll(async () => {
    await head.try('down');
    await network.stop();
  });

  test('commands on a compute node leave the head’s node alone, and create no second mesh', async () => {
    expect(await onHost('node1', 'status')).toContain('No node is running');
    expect(await onHost('node1', 'up --detach')).toContain('shares its home folder with head');
    expect(await onHost('node1', 'service')).toContain('belongs to another machine');
    symlinkSync(join(network.folder, 'scratch/node2'), join(head.home, '.ampmesh/hosts/node2'));
    expect((await head.status()).service?.node.state).toBe('running');
    expect(await head.run('peers')).not.toContain('No node');
  });

  test('one command starts nodes and agents over SSH, which get the embedding model from the head', async () => {
    const { out } = await head.try(
      'cluster',
      'up',
      'node1',
      'node2',
      '--agents',
      'agents',
      '--ssh',
      services.ssh,
    );
    expect(out).toMatch(/node1\W+connected[\s\S]*node2\W+connected/);
    await head.untilOutput(healthy, 'cluster', 'status');
    await vi.waitFor(
      async () => expect(await onHost('node2', `discover "'my pants are too long'"`)).toContain('tailor'),
      { timeout: 90_000, interval: 500 },
    );
  });

  test('a killed host is reported and returns as itself, and one with a cleaned disk joins again', async () => {
    const before = await listDids();
    await Promise.all(['node1', 'node2'].map(cutPower));
    expect(await head.try('cluster', 'status')).toMatchObject({
      code: 1,
      out: expect.stringMatching(/FAULT +node1: .*refused/),
    });
    rmSync(join(network.folder, 'scratch'), { recursive: true });
    for (const name of ['node1', 'node2']) booted.set(name, await services.boot(hosts.get(name)!));
    expect(await onHost('node2', 'up --detach')).toContain('Was its disk cleaned?');
    await head.try('cluster', 'up');
    await head.untilOutput(healthy, 'cluster', 'status');
    expect((await listDids()).map((did: string) => before.includes(did))).toEqual([true, false]);
    expect(await listRemoved()).toEqual([before[1]]);
    await head.run('cluster', 'down');
    expect((await head.try('cluster', 'status')).out).toMatch(/node1: The service .* not running/);
  });

  test('hosts that lack the folder get its agents as a deployment, and store queues until they stop', async () => {
    const folder = join(head.home, 'agents');
    const onBoth = (script: string) =>
      Promise.all(['node1', 'node2'].map((host) => shell(`${services.ssh} ${host} ${script}`)));
    expect(await onBoth(`mount -t tmpfs none ${folder}`)).toEqual(['', '']);
    if (isLong) expect(await head.run('cluster', 'up')).toMatch(/node1\W+connected\W+1 running/);
    cpSync(fromRoot('examples/agents/first.ts'), join(folder, 'agents.ts'));
    expect(await head.run('cluster', 'up')).toMatch(
      /node1\W+connected\W+1 running[\s\S]*node2\W+connected\W+1 running/,
    );
    rmSync(join(folder, 'agents.ts'));
    await onBoth(`umount ${folder}`);
    expect(await head.run('logs', 'cluster-default')).toMatch(/node2 v\d: Running counter, reader/);
    await head.untilOutput(/node1/, 'queue', 'keepers');
    await head.run('cluster', 'down');
    await head.run('deploy', 'remove', 'cluster-default');
  });

  test('a Slurm job survives a requeue and the loss of a machine, and its nodes leave with it', async () => {
    const name = ['--name', 'batch'];
    const removed = await listRemoved();
    // Otherwise four more nodes fetch and load the embedding model, as the SSH hosts have.
    const embedder = isLong ? [] : ['--set', 'embedder=builtin'];
    const running = isLong ? healthy : healthyWith('builtin');
    const { job } = JSON.parse(
      await head.run('cluster', 'up', ...name, ...embedder, '--slurm', '2', '--agents', 'agents', '--json'),
    );
    await head.untilOutput(running, 'cluster', 'status', ...name);
    const first = await listDids(...name);
    expect(await shell(`scontrol requeue ${job}`)).toBe('');
    await head.untilOutput(/PENDING/, 'cluster', 'status', ...name);
    await shell(`scontrol update job ${job} StartTime=now`);
    await head.untilOutput(running, 'cluster', 'status', ...name);
    const second = await listDids(...name);
    expect(new Set([...first, ...second]).size).toBe(4);
    await cutPower('node2');
    await shell('scontrol update NodeName=node2 State=DOWN Reason=power');
    await head.untilOutput(/node1\W+connected\W+1 running[\s\S]*node2\W+down/, 'cluster', 'status', ...name);
    await head.run('cluster', 'down', ...name);
    expect(await listRemoved()).toEqual([...removed, ...first, ...second].sort());
    expect(readdirSync(join(head.home, '.ampmesh/clusters/head-batch'))).not.toContain('order.json');
    expect(
      readdirSync(join(network.folder, 'ampmesh-jobs-0')).filter((name) => name.includes('-node1-')),
    ).toEqual([]);
  });
});
