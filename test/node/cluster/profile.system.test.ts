/** Hosts that share what a profile describes: through real OpenSSH, and with the command of the DaemonSet. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { modelSocket } from '../../../node/adapters/embedders/release-models.ts';
import { sentenceModels } from '../../../node/adapters/embedders/sentence-model.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { isGate } from '../../tiers.ts';
import { configureServices, hasClusterServices } from './hosts/cluster-services.ts';
import { cutOff, type Namespace, TestNetwork, whyNoHosts } from './hosts/network.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 300_000 });

describe.skipIf(whyNoHosts() !== undefined || (!process.env.CI && !hasClusterServices()))('a fleet', () => {
  const addresses = { head: '10.9.0.1', web01: '10.9.0.2', web02: '10.9.0.3', pod: '10.9.0.4' };
  const hosts = new Map<string, Namespace>();
  const logLine = '2026-03-10T16:31:04.895Z INFO loaded config cfg-20931\n';
  let network: TestNetwork;
  let head: ServiceMachine;
  let container: ChildProcess;
  let web01: ServiceMachine;
  let profile: { parts: Record<string, object> } & Record<string, unknown>;

  const ask = (...flags: string[]) => ['ask', 'Where is cfg-20931?', '--fresh', ...flags];

  beforeAll(async () => {
    const model = await fetchModelFiles(sentenceModels.auto, { home: process.env.AMPMESH_HOME! });
    network = new TestNetwork();
    const lan = await network.addPublicLan();
    for (const [name, address] of Object.entries(addresses)) {
      hosts.set(name, await network.addHost(lan, name));
      hosts.get(name)!.sh(`ip addr add ${address}/24 dev eth0`);
    }
    network.checkClosed();

    head = new ServiceMachine(join(network.folder, 'head'), hosts.get('head'));
    web01 = new ServiceMachine(join(network.folder, 'hosts'), hosts.get('web01'));
    const services = await configureServices(
      join(network.folder, 'etc'),
      web01.home,
      hosts.get('head')!,
      addresses,
    );
    for (const name of ['web01', 'web02']) await services.boot(hosts.get(name)!);

    web01.write('log/app.log', logLine);
    web01.write('log/pay.log', logLine.replace('loaded', 'EXCLUDED'));
    web01.write('audit/app.log', logLine.replace('loaded', 'PRIVATE'));
    profile = {
      node: { neverKeeper: true, embedderModelsFolder: model },
      owner: 'ops',
      lowMemory: true,
      parts: {
        log: { folder: '~/log', exclude: ['pay.log'] },
        audit: { folder: '~/audit', with: ['auditors'] },
        df: { source: ['sh', '-c', 'echo vol-7731 is mounted on $(hostname)'] },
      },
    };
    head.write('hosts.yaml', stringify(profile));
    head.write('.ampmesh/service.yaml', 'parts: {}\n');
    await head.run('up', '--detach');
    await head.run(
      'cluster',
      'up',
      'web[01-02]',
      '--profile',
      'hosts.yaml',
      '--trusted',
      '--ssh',
      services.ssh,
    );
  });
  afterAll(async () => {
    await head.try('down');
    await network.stop();
  });

  test('a state file that was written before the first start gets the usual defaults', () => {
    const { node } = parse(readFileSync(join(head.home, '.ampmesh/service.yaml'), 'utf8'));
    expect(node).toMatchObject({ name: 'head', keepHistoryDays: 30 });
  });

  test('citations name the hosts of one account, and exclusions and audiences hold', async () => {
    const answer = await head.untilOutput(
      /ops\/log on web0.*2 of 2 machines answered/s,
      ...ask('--on', 'default'),
    );
    expect(answer).not.toMatch(/EXCLUDED|PRIVATE/);
    await head.untilOutput(/ops\/df on web02/, 'search', 'vol-7731');
  });

  test('questions to logs start no embedding model', () => {
    const home = join(web01.home, '.ampmesh/hosts/web01');
    expect([home, modelSocket(home, 'auto')].map(existsSync)).toEqual([true, false]);
  });

  test('a second run changes only the difference', async () => {
    const readLog = () => readFileSync(join(web01.home, '.ampmesh/hosts/web01/service/log'), 'utf8');
    const countStarts = () => readLog().match(/joined as/g)?.length;
    const before = countStarts();
    delete profile.parts.df;
    head.write('hosts.yaml', stringify(profile));

    const report = JSON.parse(await head.run('cluster', 'up', 'web02', '--label', 'role=db', '--json'));
    expect(report.hosts).toMatchObject([
      { changes: ['removed df'], parts: [{ name: 'log' }, { name: 'audit' }] },
      { changes: ['removed df', 'changed settings labels'] },
    ]);
    expect(countStarts()).toBe(before ?? 'some');
    expect(await head.untilOutput(/loaded config/, ...ask('--on', 'role=db'))).not.toContain('web01');
  });

  test('a head that lacks the options of the cluster removes no part', async () => {
    const file = join(head.home, '.ampmesh/clusters/head-default/plan.json');
    const plan = readFileSync(file, 'utf8');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(plan), profile: undefined }));
    const { code, out } = await head.try('cluster', 'up');
    writeFileSync(file, plan);

    expect(code).toBe(1);
    expect(out).toContain('would lose log, audit');
  });

  test('--serve-only converts the running hosts, which keep their labels and get new ones', async () => {
    const report = JSON.parse(await head.run('cluster', 'up', '--serve-only', '--json'));
    expect(report.hosts).toMatchObject([{ changes: ['made serve-only'] }, { changes: ['made serve-only'] }]);
    expect((await head.run('mesh', 'members')).match(/serve-only/g)).toHaveLength(2);

    await head.run('cluster', 'up', 'web01', '--label', 'role=web');
    await head.untilOutput(/2 of 2 machines answered/, ...ask('--on', 'role=db,role=web'));
  });

  test('a host that was taken down is not missed', async () => {
    expect(JSON.parse(await head.run('cluster', 'down', 'web02', '--json')).warnings).toEqual([]);
    expect(await head.untilOutput(/loaded config/, ...ask())).not.toContain('web02');
  });

  test('a pod of the DaemonSet answers under its machine’s name, at low priority', async () => {
    const pod = new ServiceMachine(join(network.folder, 'pod'), hosts.get('pod'));
    pod.write('log/pods/shop_cart_1/cart/0.log', `2026-03-10T16:31:04.895000000Z stdout F ${logLine}`);
    hosts.get('pod')!.sh(`mount --bind ${pod.home}/log /var/log`);
    pod.write('invitation/link', await head.run('invite', '--serve-only', '--label', 'cluster=kubernetes'));
    pod.write('profile/profile.yaml', readFileSync('deploy/profiles/kubernetes-node.yaml'));
    const args: string[] = parse(readFileSync('deploy/daemonset.yaml', 'utf8')).spec.template.spec
      .containers[0].args;
    container = pod.spawn(
      args.map((word) => word.replace('$(MACHINE)', 'worker7').replace(/^\//, '')),
      { stdio: 'ignore' },
    );

    const { pid } = await pod.untilPart('pods', ({ summary }) => summary);
    await head.untilOutput(/shop_cart_1/, ...ask('--on', 'kubernetes&worker7'));
    const priorities = globSync('*', { cwd: `/proc/${pid}/task` }).map((thread) =>
      getPriority(Number(thread)),
    );
    expect(Math.max(...priorities)).toBeGreaterThanOrEqual(5);
  });

  test.skipIf(isGate)(
    'a host that is cut off is named as missing, and a pod that has ended is not',
    async () => {
      const reconnect = cutOff(hosts.get('web01')!);
      await head.untilOutput(
        /(log on web01|web01 \([^)]*log\)) was not searched.*1 of 2 machines answered/s,
        ...ask(),
      );
      reconnect();

      container.kill();
      await once(container, 'exit');
      expect(await head.untilOutput(/loaded config/, ...ask())).not.toContain('worker7');
    },
  );
});
