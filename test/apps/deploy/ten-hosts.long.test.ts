/**
 * Ten hosts in network namespaces, which see no folder of each other. A laptop deploys a TypeScript and a Python agent, and
 * is then switched off. The hosts reach no registry, so the project carries its packages in `vendor/`.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import {
  cutOff,
  type Namespace,
  setAddress,
  TestNetwork,
  whyNoHosts,
} from '../../node/cluster/hosts/network.ts';
import { startCaller, survey, writeGreeter } from './scene.ts';

const writeNamer = (body: string) => `
import asyncio
from ampmesh import Agent, Skill
from humanize import apnumber

namer = Agent("namer")

@namer.skill(Skill("name", "Names its version", read_only=True))
async def name(text: str) -> str:
    await asyncio.sleep(0.05)
    ${body}
`;

describe.skipIf(whyNoHosts() !== undefined)('ten hosts', () => {
  let network: TestNetwork;
  let laptop: ServiceMachine;
  const hosts = new Map<string, ServiceMachine>();
  const namespaces = new Map<string, Namespace>();
  let caller: ReturnType<typeof startCaller> | undefined;
  let callerHost: string;

  function edit(typescript: string, python: string): void {
    laptop.write('chat/agents.ts', writeGreeter(typescript, "import ms from 'ms';"));
    laptop.write('chat/app.py', writeNamer(python));
  }

  /** Runs a command under load, prints what the caller saw, and returns the output. */
  async function measure(what: string, code: number, ...words: string[]): Promise<string> {
    const result = await laptop.try(...words);
    const { answers, failures, seconds } = await caller!.read();
    const count = Object.values(answers).reduce((sum, answer) => sum + answer, failures.length);
    console.log(
      `${what}: ${seconds.toFixed(0)} s, ${count} calls, ${failures.length} failed`,
      answers,
      result.out,
    );
    expect([result.code, failures.slice(0, 5)], result.said).toEqual([code, []]);
    return result.out;
  }

  beforeAll(async () => {
    network = new TestNetwork();
    const lan = await network.addPublicLan();
    const disks = join(network.folder, 'disks');
    const mountPoint = join(network.folder, 'own');
    mkdirSync(mountPoint);
    const machines: ServiceMachine[] = [];
    for (const [at, name] of ['laptop', ...Array.from({ length: 10 }, (_, n) => `host${n}`)].entries()) {
      const host = await network.addHost(lan, name);
      setAddress(host, lan, 10 + at);
      namespaces.set(name, host);
      machines.push(new ServiceMachine(join(disks, name), host));
      const home = machines[at]!.home;
      host.sh(
        `mount --bind ${home} ${mountPoint}; mount -t tmpfs none ${disks}; mkdir ${home}; mount --move ${mountPoint} ${home}`,
      );
      expect(host.sh(`ls ${disks}`)).toBe(`${name}\n`);
      if (at > 0) hosts.set(name, machines[at]!);
    }
    network.checkClosed();
    laptop = machines[0]!;
    laptop.write('chat/package.json', '{ "type": "module" }');
    const script = `mkdir vendor && npm pack --silent ms@2.1.3 --pack-destination vendor && npm install --no-audit ./vendor/ms-2.1.3.tgz
      cp -r ${fromRoot('python')} ../client && python3 -m pip wheel --quiet --wheel-dir vendor ../client cryptography humanize`;
    execFileSync('sh', ['-ec', script], { cwd: join(laptop.home, 'chat') });
    const wheels = readdirSync(join(laptop.home, 'chat/vendor')).filter((name) => name.endsWith('.whl'));
    laptop.write(
      'chat/requirements.txt',
      ['--no-index', ...wheels.map((name) => `./vendor/${name}`)].join('\n'),
    );
    // The same Python, whichever version manager chose it.
    const python = execFileSync('python3', ['-c', 'import os, sys; print(os.path.dirname(sys.executable))']);
    for (const { env } of machines) {
      env.PATH = `${env.PATH!.split(':')[0]}:${String(python).trim()}:${env.PATH}`;
    }

    await laptop.run('up', '--detach', '--set', 'neverKeeper=true');
    const invitation = (await laptop.run('invite', '--trusted', '--uses', '10')).trim();
    for (const host of hosts.values()) await host.run('up', invitation, '--detach');
    const link = (await laptop.run('deploy', 'invite')).trim();
    for (const host of hosts.values()) await host.run('deploy', 'allow', link);
  });
  afterAll(async () => {
    caller?.stop();
    await Promise.all([laptop, ...hosts.values()].map((machine) => machine.killAll()));
    await network.stop();
  });

  test('one command deploys both agents with their dependencies', async () => {
    edit("return ms(1000) + '';", 'return apnumber(1)');
    const startMs = performance.now();
    console.log(
      await laptop.run('deploy', 'chat', '--replicas', '3'),
      `${Math.round((performance.now() - startMs) / 1_000)} s`,
    );
    const { deployments, hosts: answering } = await survey(laptop);
    expect([deployments[0]!.replicas.length, answering.length]).toEqual([3, 10]);
    callerHost = [...hosts.keys()].find((name) =>
      deployments[0]!.replicas.every(({ machine }) => machine !== name),
    )!;
    caller = startCaller(hosts.get(callerHost)!, 100, 'greet', 'name');
    await expect.poll(async () => Object.keys((await caller!.read()).answers).sort()).toEqual(['1s', 'one']);
  });

  test('under 100 calls a second, an upgrade, broken upgrades and a rollback fail no call', async () => {
    edit("return ms(2000) + '';", 'return apnumber(2)');
    expect(await measure('upgrade', 0, 'deploy', 'chat')).toContain('Version 2 of chat runs: 3 replicas');
    edit("throw new Error('broken');", 'raise ValueError("broken")');
    expect(await measure('upgrade that fails its calls', 1, 'deploy', 'chat')).toContain(
      'Version 2 stays: 3 replicas',
    );
    edit("return ms(4000) + '';", 'return (');
    expect(await measure('upgrade that does not start', 1, 'deploy', 'chat')).toContain(
      'Version 2 stays: 3 replicas',
    );
    expect(await measure('rollback', 0, 'deploy', 'rollback', 'chat')).toContain(
      'Version 5 of chat runs: 3 replicas',
    );
    await expect.poll(async () => Object.keys((await caller!.read()).answers).sort()).toEqual(['1s', 'one']);
  });

  test('a killed host’s replica returns within 30 s, without the deployer', async () => {
    const { replicas } = (await survey(laptop)).deployments[0]!;
    const victim = replicas.find(({ machine }) => machine !== callerHost)!.machine;
    const readLog = ({ home }: ServiceMachine) => readFileSync(join(home, '.ampmesh/service/log'), 'utf8');
    const countStarts = () =>
      [...hosts.values()].flatMap((host) => readLog(host).match(/chat v5: Running (greeter|namer)/g) ?? [])
        .length;
    const before = countStarts();
    await laptop.killAll();
    // A power cut: no process says goodbye, and no connection is closed.
    const pids = await hosts.get(victim)!.listPids();
    cutOff(namespaces.get(victim)!);
    const startMs = performance.now();
    for (const pid of pids) process.kill(pid, 'SIGKILL');
    await expect.poll(countStarts, { interval: 250 }).toBe(before + 2);
    const seconds = (performance.now() - startMs) / 1_000;
    const { failures, answers } = await caller!.read();
    console.log(`takeover: ${seconds.toFixed(1)} s, ${failures.length} failed`, answers);
    expect([seconds < 30, failures.slice(0, 5)]).toEqual([true, []]);
    const after = (await survey(hosts.get(callerHost)!)).deployments[0]!;
    expect([after.state, after.replicas.some(({ machine }) => machine === victim)]).toEqual(['ready', false]);
  });
});
