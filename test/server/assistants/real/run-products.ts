/** Runs opencode on one machine and each named assistant on another, in their terminal interfaces. Nobody types. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceMachine } from '../../../harness/service-machine.ts';
import { createMachines, pitfall, projectOf } from '../two-machines.ts';
import { products } from './products.ts';
import { startSteppedModel } from './stepped-model.ts';

assert.deepEqual(
  Object.keys(networkInterfaces()),
  ['lo'],
  'This must run in a network namespace with only loopback.',
);

type Assistant = Awaited<ReturnType<typeof open>>;

const stepMs = 90_000;
/** No event shows that an assistant has run its last hook. */
const idleMs = 5_000;
const mirror = {
  problem: 'Gradle cannot download the kotlin plugin: mirror handshake refused',
  fix: 'Use the Lisbon proxy.',
};
const { office, laptop, start } = createMachines(homedir());
const report = (line: string) => process.stdout.write(`${line}\n`);

await start();
const opencode = await open('opencode', office);
await work(opencode, pitfall.lesson);
opencode.endTurn();

for (const [at, name] of process.argv.slice(2).entries()) {
  const other = await open(name, laptop);
  await work(other, mirror);
  await learn(other, opencode, pitfall.error, 'Set TZ=UTC');

  await sleep(idleMs);
  await wake(other, opencode);
  if (at === 0) await learn(opencode, other, mirror.problem, 'Lisbon');

  await opencode.mesh('send_message', { to: name, text: 'While you work' });
  assert.match((await other.shell('true')).all, /ampmesh: Your inbox has 1 unread/);
  await other.mesh('read_inbox', {});
  report(`${name}: mail`);

  other.endTurn();
  await sleep(idleMs);
  if (name !== 'gemini') await wake(opencode, other);
  other.close();
  opencode.endTurn();
}
process.exit();

async function open(name: string, machine: ServiceMachine) {
  const product = products[name]!;
  const model = await startSteppedModel();
  product.configure(machine, model.origin);
  const consent = ['--share', 'work,graph', '--wake', 'all', ...(name === 'claude' ? [] : ['--wake-auto'])];
  await machine.run('mcp', 'install', name, '--name', name, '--yes', ...consent);

  const cwd = projectOf(machine);
  const tmux = (...words: string[]) =>
    execFileSync('tmux', ['-S', join(homedir(), name), ...words], { cwd, env: machine.env });
  tmux('new-session', '-d', '-x', '160', '-y', '60', `${product.command} 'go ahead'; cat`);

  async function step<Result>(running: Promise<Result>): Promise<Result> {
    const result = await Promise.race([running, sleep(stepMs, undefined)]);
    return result ?? assert.fail(`${name} sent no request:\n${tmux('capture-pane', '-p')}`);
  }

  const assistant = {
    name,
    cwd,
    endTurn: model.endTurn,
    close: () => tmux('kill-session'),
    next: () => step(model.next()),
    mesh: (tool: string, input: object) => step(model.call(product.mesh(tool, input))),
    shell: (command: string) => step(model.call(product.shell(command))),
    write: (file: string) => step(model.call(product.write(join(cwd, file)))),
  };

  // The first turn may begin before the MCP server is ready.
  let request = await assistant.next();
  for (let tries = 0; !request.all.includes(`You are ${name} (did:`); tries++) {
    assert.ok(tries < 4, request.all.slice(-1_500));
    await sleep(tries * idleMs);
    request = await assistant.mesh('find_agents', {});
  }
  return assistant;
}

async function work(assistant: Assistant, lesson: object): Promise<void> {
  await assistant.mesh('announce', { work: `Refunds by ${assistant.name}` });
  for (const reader of assistant.name === 'opencode' ? process.argv.slice(2) : ['opencode']) {
    await assistant.write(`${assistant.name}-${reader}.txt`);
  }
  await assistant.mesh('add_lesson', lesson);
}

/** A peer's words must arrive, and only in the result of a tool. */
function expectQuoted({ all, trusted }: { all: string; trusted: string }, words: string): void {
  assert.ok(all.includes(words), `"${words}" is missing: ${all.slice(-2_000)}`);
  assert.ok(!trusted.includes(words), `"${words}" is outside a tool result`);
}

async function learn(reader: Assistant, author: Assistant, error: string, fix: string): Promise<void> {
  const { all } = await reader.shell(`sh -c 'echo ${error}; exit 1'`);
  const pattern = /call read_notes with id (\w+)/;
  const id = (pattern.exec(all) ?? pattern.exec((await reader.shell('sleep 2')).all))?.[1];
  expectQuoted(await reader.mesh('read_notes', { id }), fix);
  report(`${reader.name}: lesson`);

  const file = `${author.name}-${reader.name}.txt`;
  expectQuoted(await reader.write(file), `Refunds by ${author.name}`);
  assert.ok(!existsSync(join(reader.cwd, file)));
  await reader.write(file);
  assert.ok(existsSync(join(reader.cwd, file)));
  report(`${reader.name}: warning`);
}

async function wake(sender: Assistant, receiver: Assistant): Promise<void> {
  const text = `A question of ${sender.name}`;
  await sender.mesh('send_message', { to: receiver.name, text });
  await receiver.next();
  expectQuoted(await receiver.mesh('read_inbox', {}), text);
  report(`${receiver.name}: wake`);
}
