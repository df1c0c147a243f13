/** Sets up two machines as the guide says, runs the assistants on one of them, and prints the results as JSON. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { connectAgent, createAgentKey } from '../../../../client/connection/index.ts';
import { configureAgents } from '../../../apps/board/real-agents.ts';
import { until } from '../../../harness/nodes.ts';
import { ownPortFlags, ServiceMachine } from '../../../harness/service-machine.ts';
import { price, type Step, startMockProvider } from './mock-provider.ts';
import type { Json } from './replies.ts';

assert.deepEqual(
  Object.keys(networkInterfaces()),
  ['lo'],
  'This must run in a network namespace with only loopback.',
);

const baseURL = 'http://127.0.0.1:7700/v1';
const stepCount = 30;
/** Each happens once, before the tool call with this number. */
const faults: [number, Step][] = [
  [0, { fault: 'error', after: 'opening' }],
  [3, { status: 429, retryAfter: 1 }],
  [7, { status: 500 }],
  [11, { fault: 'error', after: 'opening' }],
  [15, { fault: 'reset', after: 'opening' }],
  [19, { status: 429, retryAfter: 2 }],
  [23, { fault: 'reset', after: 'first content' }],
  [27, { status: 503, retryAfter: 1 }],
];

const office = new ServiceMachine(join(homedir(), 'office'));
const laptop = new ServiceMachine(join(homedir(), 'laptop'));
const accounts = [await startMockProvider(['wren']), await startMockProvider(['wren', 'lark'])];
const token = await setUpMesh();
Object.assign(laptop.env, configureAgents(laptop.home, process.env.PATH!, baseURL), { MESH_KEY: token });

const results = {
  codex: await runCodex(),
  'opencode with chat completions': await runOpencode('@ai-sdk/openai-compatible'),
  'opencode with messages': await runOpencode('@ai-sdk/anthropic'),
  plan: await writeToPlanSession(),
};
process.stdout.write(JSON.stringify(results), () => process.exit());

/** Returns the laptop's token, after running the command that the router's error names. */
async function setUpMesh(): Promise<string> {
  await office.run('up', ...(await ownPortFlags()));
  await laptop.run('up', (await office.run('invite', '--trusted', 'laptop')).trim(), '--detach');
  const { in: input, out, ...more } = price;
  const prices = [input, out, ...Object.entries(more).map((entry) => entry.join('='))].join();
  for (const { url } of accounts) await office.run('add', url, '--price', prices);
  await laptop.untilOutput(/lark/, 'models');

  const key = readFileSync(join(laptop.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const body = JSON.stringify({ model: 'ampmesh:auto', input: 'Hi' });
  const ask = () =>
    fetch(`${baseURL}/responses`, { method: 'POST', headers: { authorization: `Bearer ${key}` }, body });
  const refusal = await (await ask()).text();
  process.stderr.write(`${refusal}\n`);
  await laptop.run('up', '--set', /`ampmesh up --set '(.*?)'`/.exec(refusal)![1]!);
  await until(() =>
    ask().then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return key;
}

function runCodex() {
  laptop.write(
    '.codex/config.toml',
    `model = "ampmesh:auto"
model_provider = "mesh"
check_for_update_on_startup = false
analytics.enabled = false
features = { daemon_auto_start = false, daemon_updates = false, apps = false, plugins = false }

[model_providers.mesh]
name = "mesh"
base_url = "${baseURL}"
env_key = "MESH_KEY"
`,
  );
  const command = ['codex', 'exec', '--skip-git-repo-check', '--sandbox', 'danger-full-access'];
  return runToolLoop(command, (cmd) => ({ name: 'exec_command', input: { cmd, login: false } }));
}

function runOpencode(npm: string) {
  const mesh = {
    npm,
    options: { baseURL, apiKey: '{env:MESH_KEY}' },
    models: { 'ampmesh:auto': {}, wren: {} },
  };
  const settings = {
    model: 'mesh/ampmesh:auto',
    provider: { mesh },
    enabled_providers: ['mesh'],
    autoupdate: false,
  };
  laptop.write('.config/opencode/opencode.json', JSON.stringify(settings));
  return runToolLoop(['opencode', 'run'], (command) => ({
    name: 'bash',
    input: { command, description: 'Count' },
  }));
}

async function readCosts() {
  const rows: { cost: number }[] = JSON.parse(await office.run('models', 'usage', '--json'));
  return {
    ledger: rows.reduce((sum, { cost }) => sum + cost, 0),
    bill: accounts.reduce((sum, { bill }) => sum + bill, 0),
  };
}

async function runToolLoop(command: readonly string[], toTool: (line: string) => NonNullable<Step['tool']>) {
  const cwd = join(laptop.home, crypto.randomUUID());
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'steps'), '');
  const left = new Map(faults);
  for (const account of accounts) {
    account.decide = ({ body }) => {
      if (!body.tools?.length) return { text: 'A title' };
      const step = new Set(JSON.stringify(body).match(/echo \d+ >> steps/g)).size;
      if (step === stepCount) return { text: 'All done' };

      const fault = left.get(step);
      left.delete(step);
      return { isReasoning: true, tool: toTool(`echo ${step} >> steps`), ...fault };
    };
  }

  const before = await readCosts();
  const child = laptop.spawnProgram([...command, 'Count to thirty'], {
    cwd,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const [output, log] = await Promise.all([text(child.stdout!), text(child.stderr!)]);
  const after = await readCosts();

  const costs = { ledger: after.ledger - before.ledger, bill: after.bill - before.bill };
  process.stderr.write(
    `${command[0]}: ${JSON.stringify(costs)} ${output.includes('All done') ? '' : log.slice(-800)}\n`,
  );
  return { ...costs, output, faultsLeft: left.size, steps: readFileSync(join(cwd, 'steps'), 'utf8') };
}

/** The model tries to write a file as soon as the plugin reminds it of a peer's message. */
async function writeToPlanSession() {
  await laptop.run('mcp', 'install', 'opencode', '--name', 'planner', '--yes');
  const filePath = join(laptop.home, 'note.txt');
  let hasTried = false;
  for (const account of accounts) {
    account.decide = ({ body }) => {
      const last = JSON.stringify(body.messages.at(-1));
      hasTried ||= last.includes('tool_result');
      return last.includes('Call read_inbox')
        ? { tool: { name: 'write', input: { filePath, content: 'Tea' } } }
        : { text: 'Planned' };
    };
  }

  const server = laptop.spawnProgram(['opencode', 'serve', '--port', '4096'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await new Promise((resolve) =>
    server.stdout!.on('data', (line) => String(line).includes(':4096') && resolve(line)),
  );
  async function call(path: string, body?: object): Promise<Json> {
    const sent = body && {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    return (await fetch(`http://127.0.0.1:4096${path}`, sent)).json();
  }
  const permission = [{ permission: 'bash', pattern: '*', action: 'deny' }];
  const { id } = await call('/session', { permission });
  await call('/mcp');

  const peer = await connectAgent({
    nodes: [{ url: 'ws://127.0.0.1:7700/amp/mesh', token }],
    name: 'peer',
    key: await createAgentKey(),
  });
  const findPlanner = async () => (await peer.listAgents()).find(({ name }) => name === 'planner');
  await until(async () => (await findPlanner()) !== undefined);
  await peer.send({ type: 'question', to: (await findPlanner())!.did, content: 'Please add a note file' });

  const model = { providerID: 'mesh', modelID: 'wren' };
  await call(`/session/${id}/message`, {
    agent: 'plan',
    model,
    parts: [{ type: 'text', text: 'Make a plan' }],
  });
  await until(() => hasTried);

  const messages: Json[] = await call(`/session/${id}/message`);
  return {
    prompts: messages
      .filter(({ info }) => info.role === 'user')
      .map(({ info }) => ({ agent: info.agent, model: info.model.modelID })),
    hasWritten: existsSync(filePath),
    keepsPermissions: isDeepStrictEqual((await call(`/session/${id}`)).permission, permission),
  };
}
