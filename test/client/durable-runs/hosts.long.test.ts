/** Keyed counters on real nodes: five hosts that are killed and cut off, and a replica with 100,000 idle keys. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import {
  cutOff,
  type Namespace,
  setAddress,
  TestNetwork,
  whyNoHosts,
} from '../../node/cluster/hosts/network.ts';
import { increment } from './history.ts';

const program = [process.execPath, '--expose-gc', join(import.meta.dirname, 'counter-program.ts')];

interface Host {
  readonly namespace: Namespace;
  readonly machine: ServiceMachine;
  boot(): Promise<void>;
  kill(): Promise<unknown>;
}

async function startProgram(machine: ServiceMachine, ...words: string[]) {
  const child = machine.spawnProgram([...program, ...words], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => (await lines.next()).value ?? '';
  expect(await readLine()).toBe('ready');
  return { child, readLine };
}

test.skipIf(whyNoHosts() !== undefined)(
  '20,000 calls to 1,000 counters are linearizable while hosts are killed and the network splits',
  async () => {
    const network = new TestNetwork();
    onTestFinished(() => network.stop());
    const lan = await network.addPublicLan();
    const AMPMESH_STATE_KEY = await (await createAgentKey()).export();
    const numbers = [10, 11, 12, 13, 14];
    const hosts: Host[] = [];
    for (const number of numbers) {
      const namespace = await network.addHost(lan, `host-${number}`);
      setAddress(namespace, lan, number);
      const machine = new ServiceMachine(join(network.folder, namespace.name), namespace);
      Object.assign(machine.env, { AMPMESH_STATE_KEY });
      const peers = numbers
        .filter((other) => other !== number)
        .map((other) => `/ip4/${lan.prefix}.${other}/tcp/4001`);
      const flags = [
        '--mesh',
        'state',
        '--open',
        '--listen',
        '/ip4/0.0.0.0/tcp/4001',
        '--bootstrap',
        peers.join(),
      ];
      const processes: ChildProcess[] = [];
      async function boot(): Promise<void> {
        const node = machine.spawn(['node', '--name', namespace.name, '--data', 'data', ...flags]);
        processes.push(node);
        await new Promise((ready, reject) => {
          node.once('exit', () => reject(new Error(`${namespace.name} has ended.`)));
          createInterface({ input: node.stderr! }).on(
            'line',
            (line) => line.includes('"ready"') && ready(line),
          );
        });
        processes.push((await startProgram(machine, `counter-${number}`)).child);
      }
      const kill = () =>
        Promise.all(
          processes
            .splice(0)
            .map((childProcess) => childProcess.kill('SIGKILL') && once(childProcess, 'exit')),
        );
      hosts.push({ namespace, machine, boot, kill });
    }
    network.checkClosed();
    for (const host of hosts) await host.boot();

    const load = {
      keyCount: 1_000,
      callCount: 20_000,
      atOnce: 64,
      timeoutMs: 10_000,
      pauseMs: 200,
      keeperCount: 5,
    };
    const { readLine } = await startProgram(hosts[0]!.machine, 'caller', JSON.stringify(load));
    let isOver = false;
    const loaded = readLine().then(() => (isOver = true));
    const faults = { kills: 0, splits: 0 };
    for (let round = 0; !isOver; round++) {
      // Each host in turn, so the leader is among them. The caller's host is also cut off, but never killed.
      const victim = hosts[1 + (round % 4)]!;
      await sleep(3_000);
      await victim.kill();
      faults.kills += 1;
      await sleep(3_000);
      await victim.boot();
      const repairs = [round, round + 2].map((at) => cutOff(hosts[at % hosts.length]!.namespace));
      faults.splits += 1;
      await sleep(12_000);
      for (const repair of repairs) repair();
    }
    await loaded;
    const found = JSON.parse(await readLine());
    console.log({ ...found, ...faults });
    expect(found.violations).toEqual([]);
    expect(found.confirmedCount).toBeGreaterThan(15_000);
  },
  1_800_000,
);

test('100,000 idle keys cost the replica no memory', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const { agentUrl: url, agentToken: token } = await mesh.start();
  const machine = new ServiceMachine(join(mesh.folder, 'replica'));
  Object.assign(machine.env, { AMPMESH_NODE: url, AMPMESH_TOKEN: token });
  const { child, readLine } = await startProgram(machine, 'counter');
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const caller = (await startAgents([defineAgent({ name: 'caller' })], { connect }))[0]!;
  onTestFinished(() => caller.stop());
  let id = 0;
  async function measureHeapAt(keyCount: number): Promise<number> {
    const keepCalling = async () => {
      while (id < keyCount) await caller.call(increment, { id }, { key: `k${id++}` });
    };
    await Promise.all(Array.from({ length: 200 }, keepCalling));
    child.stdin!.write('\n');
    return Number(await readLine());
  }
  const before = await measureHeapAt(5_000);
  const after = await measureHeapAt(105_000);
  console.log({ before, after });
  // Less than the keys' names alone would take.
  expect(after - before).toBeLessThan(1_000_000);
  expect(await caller.call(increment, { id }, { key: 'k0' })).toEqual({ count: 2 });
}, 1_800_000);
