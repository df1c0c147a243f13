/** Types the README's commands into a shell, on two hosts of a closed network that have only the installed package. */
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type Lan, setAddress, TestNetwork } from '../cluster/hosts/network.ts';
import { ServiceMachine } from '../service/service-machine.ts';

/** @param installed the folder of the package */
export async function expectReadmeWorks(installed: string): Promise<void> {
  const readme = readFileSync(join(installed, 'README.md'), 'utf8');
  const blocks = [...readme.matchAll(/^```(\w+)\n(.*?)^```$/gms)].filter(([, kind]) => kind !== 'mermaid');
  const lines = blocks
    .flatMap(([, kind, text]) => (kind === 'sh' ? text!.trim().split('\n') : []))
    .map((line) => line.replace(/\s+#\s.*/, '').replace('npm ci && ', ''));
  const untested = new Set(lines);
  function take(start: string): string {
    const line = untested.values().find((one) => one.startsWith(start));
    expect(line, start).toBeDefined();
    untested.delete(line!);
    return line!;
  }

  const network = new TestNetwork();
  onTestFinished(() => network.stop());
  const lan = await network.addPublicLan();
  const first = await addMachine(network, lan, 10, installed);
  const other = await addMachine(network, lan, 11, installed);
  network.checkClosed();

  const demo = { cwd: installed, staysUp: true };
  await type(first, take('npm start'), /#code=.*was killed.*Ctrl-C ends it/s, demo);
  await type(first, take('npm start -- company'), /Garrick Hulme.*#code=.*Ctrl-C ends it/s, demo);

  const sample = readFileSync(join(installed, 'examples/agents/first.ts'), 'utf8');
  expect(blocks.flatMap(([, kind, text]) => (kind === 'sh' ? [] : text))).toEqual([sample]);
  first.write('examples/agents/first.ts', sample);
  await type(first, take('ampmesh agent dev'), /counter.*"words":3/, { staysUp: true });
  const create = take('ampmesh agent new');
  await type(first, create, /my-agents/);
  await type(other, create.replace('--typescript', '--python'), /my-agents/);
  symlinkSync(dirname(installed), join(first.home, 'my-agents/node_modules'));
  await type(first, 'cd my-agents && npm test', /pass 1/);

  await type(first, take('ampmesh up'), /created the closed mesh/);
  const link = await type(first, take('ampmesh invite'), /ampmesh:join#[\w-]+/);
  await type(other, take('ampmesh up').replace('ampmesh:join#…', link), /has joined/);
  other.write('Documents/pump.md', 'Pump prices: the Zephyr pump costs 40 euros.\n');
  await type(other, take('ampmesh add'), /Documents/);
  await first.untilOutput(/40 euros/, 'search', 'Zephyr pump');
  await type(first, take('ampmesh ask'), /40 euros/);
  await type(other, take('ampmesh status'), /Documents/);

  await type(first, take('ampmesh sim new'), /my-swarm\.yaml/);
  await type(first, take('ampmesh sim sweep'), /^(?=.*deliveredShare 1 ).*report\.html/s);
  expect([...untested]).toEqual([]);
}

async function addMachine(network: TestNetwork, lan: Lan, number: number, installed: string) {
  const host = await network.addHost(lan, `host-${number}`);
  setAddress(host, lan, number);
  const machine = new ServiceMachine(join(network.folder, host.name), host);
  machine.command = join(installed, 'cli/ampmesh.js');
  const bin = join(machine.home, 'bin');
  mkdirSync(bin);
  symlinkSync(machine.command, join(bin, 'ampmesh'));
  machine.env.PATH = [bin, dirname(process.execPath), process.env.PATH].join(delimiter);
  machine.env.npm_config_update_notifier = 'false';
  onTestFinished(async () => void (await machine.try('down')));
  return machine;
}

/** Returns the match in the command's output. A command that stays up gets Ctrl-C after it has printed the match. */
async function type(
  machine: ServiceMachine,
  line: string,
  expected: RegExp,
  { cwd = machine.home, staysUp = false } = {},
): Promise<string> {
  // Ctrl-C signals a whole process group.
  const child = machine.spawnProgram(['sh', '-c', line], { cwd, detached: true });
  const interrupt = () => void (child.exitCode ?? child.signalCode ?? process.kill(-child.pid!, 'SIGINT'));
  onTestFinished(interrupt);
  const [closed, matched] = [once(child, 'close'), Promise.withResolvers<void>()];
  let output = '';
  for (const stream of [child.stdout!, child.stderr!])
    stream.on('data', (chunk) => {
      output += chunk;
      if (staysUp && expected.test(output)) matched.resolve();
    });
  await Promise.race([closed, matched.promise]);
  expect(child.exitCode, `${line}\n${output}`).toBe(staysUp ? null : 0);
  interrupt();
  await closed;
  expect(output, line).toMatch(expected);
  return expected.exec(output)![0];
}
