/** `ampmesh cluster` at sites as people have them, with real OpenSSH and Slurm in a closed network. */
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { bin } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { configureServices, hasClusterServices } from './hosts/cluster-services.ts';
import { type Namespace, TestNetwork, whyNoHosts } from './hosts/network.ts';

describe.skipIf(whyNoHosts() !== undefined || (!process.env.CI && !hasClusterServices()))('a site', () => {
  let network: TestNetwork;
  let head: ServiceMachine;
  /** The home folder on `gate`, a jump host with sshd's defaults that cannot see the head's installation. */
  let far: ServiceMachine;
  let ssh: string;
  const addresses = { head: '10.9.0.1', node1: '10.9.0.2', node2: '10.9.0.3' };
  const report = { ampmeshHealth: { host: '', parts: [], faults: ['It ran.'] } };

  const writeProgram = (machine: ServiceMachine, path: string, script: string) =>
    chmodSync(machine.write(path, `#!/bin/sh\n${script}\n`), 0o755);
  const shell = (script: string) => text(head.spawnProgram(['sh', '-c', `${script} 2>&1`]).stdout!);

  /** Leaves one startup file on `gate`, which puts its own installation on the PATH. */
  function setPathIn(file: string, before = ''): void {
    for (const name of ['.profile', '.bash_profile', '.bashrc']) {
      rmSync(join(far.home, name), { force: true });
    }
    far.write(file, `${before}PATH=$HOME/own:$PATH\n`);
  }

  async function listFaults(name: string, ...words: string[]): Promise<string[]> {
    const { out, said } = await head.try(
      'cluster',
      'up',
      '--name',
      name,
      '--trusted',
      '--ssh',
      ssh,
      '--json',
      ...words,
    );
    expect(out, said).toContain('"hosts"');
    return JSON.parse(out).hosts.map(({ host, faults }: Record<string, string>) => `${host}: ${faults}`);
  }

  beforeAll(async () => {
    network = new TestNetwork();
    const lan = await network.addPublicLan();
    const hosts = new Map<string, Namespace>();
    for (const [name, address] of Object.entries({ ...addresses, gate: '10.9.0.4' })) {
      hosts.set(name, await network.addHost(lan, name));
      hosts.get(name)!.sh(`ip addr add ${address}/24 dev eth0`);
    }
    network.checkClosed();
    const etc = join(network.folder, 'etc');
    head = new ServiceMachine(join(network.folder, 'home'), hosts.get('head'));
    const services = await configureServices(etc, head.home, hosts.get('head')!, addresses);
    Object.assign(head.env, services.env, { TMPDIR: network.folder });
    for (const name of ['node1', 'node2']) await services.boot(hosts.get(name)!);

    const gate = hosts.get('gate')!;
    far = new ServiceMachine(join(network.folder, 'far'), gate);
    writeProgram(far, 'own/ampmesh', `cat >/dev/null; echo '${JSON.stringify(report)}'`);
    writeProgram(far, 'own/node', '');
    const sshd = far.write(
      'sshd.conf',
      readFileSync(join(etc, 'sshd.conf'), 'utf8').replace(head.home, far.home),
    );
    gate.sh(`mount -t tmpfs run /run; mkdir /run/sshd; mount -t tmpfs none ${dirname(bin)}`);
    far.spawnProgram(['/usr/sbin/sshd', '-D', '-f', sshd], { stdio: 'ignore' });
    await until(() => gate.sh('ss -Hltn sport 22') !== '');
    const config = `${readFileSync(join(etc, 'ssh.conf'))}
Host gate with-*\n  HostName 10.9.0.4
Host with-command\n  RemoteCommand tmux new -A
Host with-terminal\n  RequestTTY force
Host inner*\n  HostName 127.0.0.1\n  ProxyJump gate\n`;
    ssh = `ssh -F ${head.write('ssh.conf', config)}`;
    await head.run('up', '--detach');
  });
  afterAll(async () => {
    await head.try('down');
    await network.stop();
  });

  test('all of 32 hosts behind a jump host start', async () => {
    setPathIn('.profile');
    const names = Array.from({ length: 32 }, (_, at) => `inner${at}`);
    expect(await listFaults('jump', ...names)).toEqual(names.map((name) => `${name}: It ran.`));
  });

  test.each(['with-command', 'with-terminal'])('the host %s starts', async (name) => {
    setPathIn('.profile');
    expect(await listFaults(name, name)).toEqual([`${name}: It ran.`]);
  });

  test.each([
    ['.bash_profile', ''],
    // As in Debian's default file.
    ['.bashrc', 'case $- in *i*) ;; *) return;; esac\necho Welcome\n'],
  ])('a PATH from %s is found', async (file, before) => {
    setPathIn(file, before);
    expect(await listFaults('path', 'gate')).toEqual(['gate: It ran.']);
  });

  test('a range and a host file name hosts', async () => {
    setPathIn('.profile');
    head.write('hosts.txt', '# Rack 1\r\ninner10 slots=4\r\ngate\r\n');
    expect(await listFaults('range', 'inner[09-10]', '--host-file', 'hosts.txt')).toEqual(
      ['inner09', 'inner10', 'gate'].map((name) => `${name}: It ran.`),
    );
  });

  test('a mistyped host leaves with `cluster down`, and any other when it is named', async () => {
    setPathIn('.profile');
    const down = (...hosts: string[]) => head.try('cluster', 'down', '--name', 'typo', ...hosts);
    expect(await listFaults('typo', 'gat')).toEqual([expect.stringContaining('resolve')]);
    expect(await down()).toMatchObject({ code: 0, out: expect.stringContaining('cluster: gat') });
    expect(await listFaults('typo', 'gate', 'inner1')).toEqual(['gate: It ran.', 'inner1: It ran.']);
    expect((await down('inner2')).said).toContain('AMP-1502');
    expect(await down('inner1')).toMatchObject({
      code: 1,
      out: expect.stringContaining('NOT STOPPED  inner1'),
    });
    expect(await listFaults('typo')).toEqual(['gate: It ran.']);
  });

  test('a service that will stop at logout is reported', async () => {
    // A user manager without lingering, which only root may turn on.
    const units = '$HOME/.config/systemd/user';
    writeProgram(head, 'systemd/loginctl', 'exit 1');
    writeProgram(
      head,
      'systemd/systemctl',
      `case $2 in show-environment) echo HOME=$HOME;;
      enable) setsid -f sh -c "$(sed -n 's/^ExecStart=//p' ${units}/$4)" </dev/null >/dev/null 2>&1;; esac`,
    );
    const profile = head.write('.profile', 'PATH=$HOME/systemd:$PATH\n');
    onTestFinished(async () => {
      await head.try('cluster', 'down');
      rmSync(profile);
    });
    const { out } = await head.try('cluster', 'up', 'node1', '--trusted', '--ssh', ssh);
    expect(out).toMatch(/node1\W+connected[\s\S]*WARNING +node1: .*enable-linger/);
  });

  test('a job on another Slurm cluster is found and cancelled', async () => {
    // Several clusters need slurmdbd. These commands put the real one behind the name `far`, and know no job without it.
    for (const name of ['sbatch', 'squeue', 'scancel']) {
      writeProgram(
        head,
        `clusters/${name}`,
        `for word; do shift; if [ "$word" = --clusters=far ]; then far=1; else set -- "$@" "$word"; fi; done
        [ "$far" ] || { echo 'slurm_load_jobs error: Invalid job id specified' >&2; exit 1; }
        ${{ sbatch: 'echo "$(/usr/bin/sbatch "$@");far"', squeue: 'echo "CLUSTER: far"; /usr/bin/squeue "$@"' }[name] ?? '/usr/bin/scancel "$@"'}`,
      );
    }
    const { PATH } = head.env;
    head.env.PATH = `${join(head.home, 'clusters')}:${PATH}`;
    onTestFinished(() => void Object.assign(head.env, { PATH }));
    const cluster = (...words: string[]) => head.try('cluster', ...words, '--name', 'far');
    for (const isOfRelease050 of [false, true]) {
      await cluster('up', '--trusted', '--slurm', '1', '--sbatch', '--hold --clusters=far');
      const file = join(head.home, '.ampmesh/clusters/head-far/plan.json');
      const plan = JSON.parse(readFileSync(file, 'utf8'));
      if (isOfRelease050) {
        writeFileSync(file, JSON.stringify({ ...plan, job: { ...plan.job, cluster: undefined } }));
      }
      expect.soft((await cluster('status')).out).toContain('is PENDING');
      expect((await cluster('down')).code).toBe(0);
      expect(await shell('/usr/bin/squeue --noheader')).toBe('');
    }
  });

  test('a heterogeneous job starts and shows the hosts of every component', async () => {
    const name = ['--name', 'mixed'];
    await head.run(
      'cluster',
      'up',
      ...name,
      '--trusted',
      '--slurm',
      '1',
      '--sbatch',
      '--time 10 : --nodes 1',
    );
    const out = await head.untilOutput(
      /node1\W+connected[\s\S]*node2\W+connected/,
      'cluster',
      'status',
      ...name,
    );
    expect(out).not.toContain('FAULT');
    await head.run('cluster', 'down', ...name);
    expect(await shell('squeue --noheader')).toBe('');
  });
});
