/**
 * The research of docs/teams.md, deployed to three machines from the packed package, in each language. Each machine is
 * killed in turn, and then a new version is deployed, while one of the ten parts is still open. It needs PyPI.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { installPacked } from '../../package/install-packed.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-research-'));
const machines = ['alpha', 'beta', 'gamma'].map((name) => new ServiceMachine(join(folder, name)));
const deployer = machines[0]!;
const notes = join(folder, 'notes');
const gate = join(folder, 'gate');
const held = 'money: Which duties?';

/** The guide's program, which also notes each study and each answer in a file, and holds one study at a gate. */
const programs = {
  ts: (source: string) =>
    source
      .replace('export const reader', 'const reader')
      .replace('=> self.log(', '=> note(')
      .replace('await setTimeout(1_000);', 'await hold(question);') +
    `
import { appendFileSync, existsSync } from 'node:fs';
const note = (line: string) => appendFileSync('${notes}', line + '\\n');
async function hold(question: string) {
  note('studies ' + question);
  while (question === '${held}' && !existsSync('${gate}')) await setTimeout(100);
}`,
  py: (source: string) =>
    source
      .replace('@reader.on_start\n', '')
      .replace('part: print(', 'part: note(')
      .replace('await asyncio.sleep(1)', 'await hold(question)') +
    `
import os
def note(line):
    with open("${notes}", "a") as file:
        file.write(line + "\\n")
async def hold(question):
    note("studies " + question)
    while question == "${held}" and not os.path.exists("${gate}"):
        await asyncio.sleep(0.1)
`,
};

const readNotes = () => readFileSync(notes, 'utf8').split('\n');
const deploy = () => deployer.run('deploy', 'research', '--replicas', '3', '--trial', '0s');

beforeAll(async () => {
  const command = join(await installPacked(folder), 'cli/ampmesh.js');
  const python = execFileSync('python3', ['-c', 'import os, sys; print(os.path.dirname(sys.executable))']);
  for (const machine of machines) {
    machine.command = command;
    machine.env.PATH = `${machine.env.PATH!.split(':')[0]}:${String(python).trim()}:${machine.env.PATH}`;
  }

  await deployer.run('up', '--name', 'alpha', ...(await ownPortFlags()));
  const invitation = (await deployer.run('invite', '--trusted', '--uses', '2')).trim();
  const link = (await deployer.run('deploy', 'invite')).trim();
  for (const machine of machines.slice(1)) await machine.run('up', invitation, ...(await ownPortFlags()));
  for (const machine of machines) await machine.run('deploy', 'allow', link);
});
afterAll(async () => {
  await Promise.all(machines.map((machine) => machine.killAll()));
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

/** Disturbs a run when seven parts have finished: all but the held one, and the two that wait for it. */
async function runThrough(
  key: string,
  caller: ServiceMachine,
  disturb: () => Promise<unknown>,
): Promise<void> {
  rmSync(gate, { force: true });
  writeFileSync(notes, '');
  const program = join(import.meta.dirname, 'call-research.ts');
  const child = caller.spawnProgram([process.execPath, program, key], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const report = text(child.stdout!);

  await until(() => new Set(readNotes().filter((line) => line.includes('has answered'))).size === 7);
  await disturb();
  writeFileSync(gate, '');

  expect((await report).trim().split('\n')).toHaveLength(10);
  const studies = readNotes().filter((line) => line.startsWith('studies') && !line.endsWith(held));
  console.log(`${key}: ${studies.length} runs of the other nine studies`);
  expect([studies.length, new Set(studies).size]).toEqual([9, 9]);
}

describe.each(['ts', 'py'] as const)('%s', (extension) => {
  const source = programs[extension](readFileSync(fromRoot(`examples/teams/research.${extension}`), 'utf8'));
  const file = `research/agents.${extension}`;

  beforeAll(async () => {
    const project = join(deployer.home, 'research');
    rmSync(project, { recursive: true, force: true });
    deployer.write(file, source);
    if (extension === 'ts') deployer.write('research/package.json', '{ "type": "module" }');
    if (extension === 'py') {
      execFileSync('sh', ['-c', 'python3 -m pip wheel --quiet -w vendor websockets cryptography'], {
        cwd: project,
      });
      const wheels = readdirSync(join(project, 'vendor')).map((name) => `./vendor/${name}`);
      deployer.write('research/requirements.txt', ['--no-index', ...wheels].join('\n'));
    }
    await deploy();
  });

  test.each([0, 1, 2])('after kill -9 of machine %i, no finished part runs again', async (at) => {
    await runThrough(`${extension}-kill-${at}`, machines[(at + 1) % 3]!, () => machines[at]!.killAll());
    await machines[at]!.run('up', '--detach');
    await machines[at]!.until(({ service }) => service?.parts.some(({ replicas }) => replicas?.length));
  });

  test('after a new version is deployed, no finished part runs again', async () => {
    deployer.write(file, `${source}\n\n`);
    let deploying: Promise<unknown> | undefined;
    // The replica with the held study stops only when that has ended.
    await runThrough(`${extension}-deploy`, machines[1]!, () => {
      deploying = deploy();
      return Promise.race([deploying, setTimeout(45_000)]);
    });
    await deploying;
  });
});
