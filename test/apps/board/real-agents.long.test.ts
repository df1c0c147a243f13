/** Real Qwen Code and opencode processes on the task board. Only their model is scripted. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { buildCommand } from '../../../scripts/build-command.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { readTaken } from './mcp-client.ts';
import {
  configureAgents,
  installAgents,
  type ModelStep,
  type ModelTurn,
  startScriptedModel,
} from './real-agents.ts';
import { cloneRepository, createRepository, runGit } from './repositories.ts';

vi.setConfig({ testTimeout: 1_200_000 });
const mesh = nodesAsProcesses();
const acpCommands = ['qwen --acp --approval-mode yolo', 'opencode acp'];
let command: string;
let path: string;

beforeAll(async () => {
  path = installAgents();
  command = await buildCommand(join(mesh.folder, 'package'));
  for (let at = 0; at < 2; at++) await mesh.start({ command });
}, 600_000);
afterAll(() => mesh.stop());

/** Machines with their own home folders, whose agents use one scripted model. */
async function openScene(decide: (turn: ModelTurn) => ModelStep | Promise<ModelStep>) {
  const model = await startScriptedModel(decide);
  const children: ChildProcess[] = [];
  onTestFinished(() => {
    for (const child of children) child.kill('SIGKILL');
    model.stop();
  });
  return (cwd: string, node?: { agentUrl: string; agentToken: string }) => {
    const home = mkdtempSync(join(mesh.folder, 'home-'));
    const env = {
      ...configureAgents(home, path, model.url),
      PWD: cwd,
      ...(node && { AMPMESH_NODE: node.agentUrl, AMPMESH_TOKEN: node.agentToken }),
    };
    function run(program: string, ...args: string[]) {
      const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
      const running: { child: ChildProcess; log: string; ended: Promise<string> } = {
        child,
        log: '',
        ended: once(child, 'close').then(() => running.log),
      };
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (running.log += text));
      children.push(child);
      return running;
    }
    return { home, run, ampmesh: (...args: string[]) => run(process.execPath, command, ...args) };
  };
}

const testScript = `set -e
for file in src/*.sh; do sh -n "$file"; done
if grep -rq '^<<<<<<<' src; then echo 'conflict markers'; exit 1; fi
. ./src/price.sh
test "$(double 2)" = 4 || { echo 'double is wrong'; exit 1; }
`;
/** For each task: the agent's command, and its command after the merge queue has reopened the task. */
const scripts: Readonly<Record<string, readonly [string, string?]>> = {
  hello: ["echo 'greet=hello' > src/greet.sh", "printf 'greet=hello\\nfarewell=bye\\n' > src/greet.sh"],
  bye: ["echo 'farewell=bye' > src/greet.sh", "printf 'greet=hello\\nfarewell=bye\\n' > src/greet.sh"],
  breaks: [
    "printf '%s\\n' 'double() { expr $1 + 1; }' 'rate=2' > src/price.sh",
    "sed -i 's/+ 1/+ $1/' src/price.sh",
  ],
  tax: ["echo 'tax=19' > src/tax.sh"],
  total: ["cp src/tax.sh src/total.sh && echo 'total=119' >> src/total.sh"],
  logo: ["printf '\\211PNG\\000\\377' > logo.png"],
  rename: ['git mv old.txt new.txt'],
  commits: [
    "echo 1 > one.txt && git add one.txt && git commit -qm 'Add one' --author 'Bea <bea@example.org>'",
  ],
  spaces: ["echo 2 > 'read me ü.txt'"],
  remove: ['rm unused.txt'],
  mode: ['chmod +x test.sh'],
  docs: ['mkdir -p docs && echo 3 > docs/index.md'],
};

test('two agents on two nodes land 12 tasks, although a worker and the merge queue are killed', async () => {
  const started = new Set<string>();
  const agents = new Set<string>();
  const rivals = Promise.withResolvers<void>();
  let killWorker: (() => void) | undefined;
  const openMachine = await openScene(async ({ text, toolResults, agent }) => {
    const id = /``` task (\w+),/.exec(text)![1]!;
    agents.add(agent);
    // Both rivals start from the same commit.
    if (started.add(id).has('hello') && started.has('bye')) rivals.resolve();
    await rivals.promise;
    if (toolResults.length > 0 && agent === 'opencode' && started.size > 4) killWorker?.();
    if (toolResults.length > 0) return 'Done.';
    return { shell: scripts[id]![text.includes('why the merge queue reopened it') ? 1 : 0]! };
  });
  const files = {
    'test.sh': testScript,
    'src/price.sh': 'double() { expr $1 + $1; }\n',
    'src/greet.sh': 'greet=hi\n',
    'old.txt': 'old\n',
    'unused.txt': 'unused\n',
  };
  const home = createRepository(mesh.folder, files);
  const user = openMachine(home, mesh.nodes[0]);
  const backlog = Object.keys(scripts).map((id) =>
    JSON.stringify({ id, text: `Do ${id}`, after: id === 'total' ? ['tax'] : [] }),
  );
  writeFileSync(join(user.home, 'backlog.jsonl'), backlog.join('\n'));
  expect(await user.ampmesh('task', 'add', '--from', join(user.home, 'backlog.jsonl')).ended).toContain(
    'docs',
  );
  const machines = mesh.nodes.map((node) => openMachine(cloneRepository(home), node));
  for (const machine of machines) await machine.ampmesh('mcp', 'install', '--yes', '--tools', 'all').ended;
  const serve = (at: number) =>
    machines[at]!.ampmesh('queue', 'serve', 'board', '--acp', acpCommands[at]!, '--setup', 'touch setup-ran');
  const workers = [serve(0), serve(1)];
  killWorker = () => {
    killWorker = undefined;
    workers[1]!.child.kill('SIGKILL');
    workers.push(serve(1));
  };
  // The merge queue is killed while it tests the binary file.
  const marker = join(user.home, 'testing');
  const land = () =>
    user.ampmesh(
      'land',
      '--test',
      `if [ -e logo.png ] && mkdir "${marker}" 2>/dev/null; then sleep 600; fi; sh test.sh`,
    );
  const landers = [land()];
  onTestFinished(() => console.log([...workers, ...landers].map(({ log }) => log).join('\n')));
  await until(() => existsSync(marker));
  landers[0]!.child.kill('SIGKILL');
  landers.push(land());
  const log = () => landers.map((lander) => lander.log).join('');
  await until(() => Object.keys(scripts).every((id) => log().includes(`${id} landed`)));

  expect(log()).toMatch(/(hello|bye) reopened: it conflicts/);
  expect(log()).toContain('breaks reopened');
  expect([workers.length, [...agents].sort()]).toEqual([3, ['opencode', 'qwen']]);
  expect(await user.ampmesh('task').ended).toContain('0 ready, 0 held, 0 blocked, 12 landed');
  const commits = runGit(home, 'rev-list', '--reverse', 'main..integration').split('\n');
  expect(commits).toHaveLength(12);
  for (const commit of commits) {
    runGit(home, 'switch', '--quiet', '--detach', commit);
    expect(await user.run('sh', '-c', 'sh test.sh && echo passed').ended).toBe('passed\n');
  }
  expect(readdirSync(home).sort()).toEqual([
    '.git',
    'docs',
    'logo.png',
    'new.txt',
    'one.txt',
    'read me ü.txt',
    'src',
    'test.sh',
  ]);
  expect(readFileSync(join(home, 'logo.png'), 'hex')).toBe('89504e4700ff');
  expect(readFileSync(join(home, 'src/greet.sh'), 'utf8')).toBe('greet=hello\nfarewell=bye\n');
  expect(runGit(home, 'log', '--format=%an %s')).toContain('Bea Add one');
  // The agents' own `ampmesh mcp` keeps one identity over all tasks.
  for (const machine of machines) expect(readdirSync(join(machine.home, '.ampmesh/agents'))).toHaveLength(1);
});

test.each([
  ['qwen', '--approval-mode', 'yolo'],
  ['opencode', 'run'],
])('with %s, five commands lead from mcp install to a landed commit', async (program, ...flags) => {
  const openMachine = await openScene(({ text, toolResults: [taken, ...rest] }) => {
    if (!text.includes('task board has 1 ready')) return 'The hook said nothing.';
    if (taken === undefined) return { tool: 'take_task', input: {} };
    const start = /git switch [^\n]*/.exec(taken)![0];
    if (rest.length === 0) {
      return {
        shell: `${start} && echo hi > hello.txt && git add . && git -c user.name=A -c user.email=a@example.org commit -qm Greet`,
      };
    }
    return rest.length === 1
      ? {
          tool: 'update_task',
          input: { id: readTaken(taken.slice(taken.indexOf('You hold')))!.id, action: 'hand_in' },
        }
      : 'Handed in.';
  });
  const home = createRepository(mesh.folder);
  const { ampmesh, run } = openMachine(home);
  await ampmesh('mcp', 'install', '--yes', '--tools', 'all').ended;
  const added = await ampmesh('task', 'add', 'Add a greeting').ended;
  onTestFinished(() => void process.kill(Number(/"kill (\d+)"/.exec(added)![1]), 'SIGKILL'));
  expect(await run(program, ...flags, 'Good morning').ended).toContain('Handed in.');
  expect(await ampmesh('land', '--test', 'true', '--once').ended).toContain('landed as');
  expect(runGit(home, 'log', '--format=%s', 'main..integration')).toBe('Greet');
});

test.each(acpCommands)('the usage that "%s" reports counts against the budget of an ask', async (acp) => {
  let callCount = 0;
  const openMachine = await openScene(({ toolResults: { length } }) => {
    callCount += 1;
    return length < 10 ? { shell: `echo ${length} > n${length}` } : 'Done.';
  });
  const { ampmesh } = openMachine(createRepository(mesh.folder), mesh.nodes[0]);
  const name = acp.split(' ')[0]!;
  const worker = ampmesh('agent', 'run', '--acp', acp, '--can', `Changes code with ${name}`);
  await until(
    async () => (await ampmesh('agents').ended).includes(`with ${name}`) || worker.child.exitCode !== null,
  );
  const said = await ampmesh('ask', `Change code with ${name}`, '--budget', 'tokens=500', '--json').ended;
  expect(said).toContain('"end":"budget"');
  console.log(`${name}: ${/"tokens":\d+/.exec(said)?.[0]} in ${callCount} calls of 1,000 tokens`);
});

test.each(['qwen', 'opencode'])(
  'at the end of a turn, the hook reminds %s of the task that it holds',
  async (program) => {
    const reminded = Promise.withResolvers<void>();
    const openMachine = await openScene(({ text, toolResults }) => {
      if (text.includes("You hold the board's task")) reminded.resolve();
      return toolResults.length === 0 ? { tool: 'take_task', input: {} } : 'I stop here.';
    });
    const { ampmesh, run } = openMachine(createRepository(mesh.folder), mesh.nodes[0]);
    await ampmesh('mcp', 'install', '--yes', '--tools', 'all').ended;
    await ampmesh('task', 'add', 'Add a greeting').ended;
    if (program === 'qwen') run('qwen', '--approval-mode', 'yolo', 'Good morning');
    else {
      // `opencode run` exits when its session is idle. The server behind the interactive program stays.
      const server = run('opencode', 'serve', '--hostname', '127.0.0.1', '--port', '0');
      await until(() => /http:\S+\s/.test(server.log));
      run('opencode', 'run', '--attach', /http:\S+/.exec(server.log)![0], 'Good morning');
    }
    await expect(reminded.promise).resolves.toBeUndefined();
  },
);
