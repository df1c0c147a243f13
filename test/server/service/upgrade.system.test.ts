/** A running mesh of release 0.3.0 moves to the service one machine at a time, as docs/reference/nodes.md describes. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bin } from '../../harness/command.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { setAddress, TestNetwork, whyNoHosts } from '../../node/cluster/hosts/network.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

const names = ['alpha', 'beta', 'gamma'];
const fromAll = /^(?=.*pump of alpha)(?=.*pump of beta)(?=.*pump of gamma)/s;

test.skipIf(whyNoHosts() !== undefined)(
  'each machine keeps its identity, tokens, index and queues',
  { timeout: 1_200_000 },
  async () => {
    const network = new TestNetwork();
    const machines: ServiceMachine[] = [];
    onTestFinished(async () => {
      await Promise.all(machines.map((machine) => machine.try('down')));
      await network.stop();
    });
    const release = join(network.folder, 'old');
    unpackRelease('0.3.0', release);
    const lan = await network.addPublicLan();
    for (const [at, name] of names.entries()) {
      const host = await network.addHost(lan, name);
      setAddress(host, lan, 10 + at);
      const machine = new ServiceMachine(join(network.folder, name), host);
      machine.command = join(release, 'cli/ampmesh.js');
      machine.write(`${name}-files/pump.md`, `The Zephyr pump of ${name} works.\n`);
      machines.push(machine);
    }
    network.checkClosed();
    const [alpha, beta, gamma] = machines as [ServiceMachine, ServiceMachine, ServiceMachine];
    const quiet = { stdio: 'ignore' } as const;
    await alpha.run('init', '--mesh', 'lab', '--name', 'alpha', '--closed', '--address', '198.51.100.10');
    const nodes: ChildProcess[] = [alpha.spawn(['node', '--config', 'ampmesh.yaml'], quiet)];
    const link = (await alpha.untilOutput(/ampmesh:join/, 'link')).trim();
    nodes.push(...[beta, gamma].map((machine) => machine.spawn(['node', '--join', link], quiet)));
    await Promise.all([beta, gamma].map((machine) => machine.until(({ did }) => did)));
    const shares = machines.map((machine, at) => machine.spawn(['share', `${names[at]}-files`], quiet));
    await gamma.untilOutput(fromAll, 'search', 'Zephyr pump');
    const rights = ['--may', 'ask,watch', '--until', '1d'];
    const token = (await alpha.run('token', 'create', '--name', 'ci', ...rights)).trim();
    await beta.run('queue', 'add', 'shout', 'before');

    const readNodeIds = () => Promise.all(machines.map(async (machine) => (await machine.status()).did));
    const nodeIds = await readNodeIds();
    const oldAgents = await alpha.run('agents', '--json');
    for (const at of [1, 0, 2]) {
      const machine = machines[at]!;
      const name = names[at]!;
      machine.command = bin;
      expect(await machine.run('up', '--detach')).toContain(`${name} is up in the mesh "lab"`);
      expect(nodes[at]!.exitCode).toBe(0);
      const stopped = shares[at]!.exitCode === null && once(shares[at]!, 'exit');
      await machine.try('add', `${name}-files`);
      shares[at]!.kill();
      await stopped;
      const part = await machine.untilPart(`${name}-files`, (now) => now.state === 'running' && now.summary);
      expect(oldAgents).toContain(part.agents![0]!.did);
      // The index of 0.3.0 is deleted once its passages are imported.
      const stored = readdirSync(join(machine.home, `.ampmesh/agents/${name}-files-0`));
      expect(stored.filter((file) => /^documents-\d\.db$/.test(file))).toEqual(['documents-2.db']);
    }
    for (const machine of machines) {
      await machine.untilOutput(fromAll, 'search', 'Zephyr pump', '--token', token);
    }
    await gamma.run('queue', 'add', 'shout', 'after');
    expect(await readNodeIds()).toEqual(nodeIds);
    await gamma.run('add', 'queue', 'serve', 'shout', '--', 'tr', 'a-z', 'A-Z');
    expect(await beta.run('queue', 'result', 'shout', '--wait')).toMatch(/BEFORE.*AFTER/s);
  },
);
