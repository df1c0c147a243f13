/**
 * Runs the commands of the guides as they are printed, each guide in a folder and on a node of its own. A scripted
 * server stands in for Ollama.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findFreePorts } from '../../node/local/spawn-nats.ts';
import { writePdf } from '../documents/sample-files.ts';
import { bin } from '../harness/command.ts';
import { fromRoot } from '../integrations/integration-mesh.ts';
import { type ModelServer, startModelServer } from '../models/model-server.ts';
import type { ToolPrompt } from '../models/plausible-model.ts';

interface Guide {
  /** Files that the guide takes for granted. YAML blocks that begin with `# name.yaml` are written too. */
  readonly files?: Readonly<Record<string, string | Buffer>>;
  /** Commands that run before those of the guide. */
  readonly before?: readonly string[];
  /** What a reader types in place of the guide's placeholders. */
  readonly typed?: Readonly<Record<string, string>>;
  /** Commands that need another program or machine. */
  readonly skipped?: RegExp;
  /** Patterns that the output must contain, in this order. */
  readonly shows: readonly string[];
}

const ollama = 'http://127.0.0.1:11434';
const llmAgent = (can: string, more = '') =>
  `can: ${can}\nmodel: { url: ${ollama}/v1, name: qwen3 }\n${more}`;
const dataAgents = `node ${fromRoot('extras/agents/many.ts')} answer outliers`;
const writer = { 'writer.yaml': llmAgent('Writes requirements', 'memory: true') };
const contract = 'Acme can cancel the contract with ninety days of notice.';

/** Starts a mesh with the operator `alpha` and a second node. */
const twoNodes = (second: string) => [
  'ampmesh init --mesh lab --name alpha --closed --address 127.0.0.1 --port $PORT',
  'ampmesh node --config ampmesh.yaml',
  `ampmesh link > first.link && ampmesh node --join first.link --name ${second} --data second --listen /ip4/127.0.0.1/tcp/0`,
  'ampmesh doctor --peers 1 --node alpha',
];
const secondDid = (name: string) => `$(ampmesh status --node ${name} --json | jq -r .did)`;

const guides: Readonly<Record<string, Guide>> = {
  a2a: {
    before: ['ampmesh agent run --can "Counts the words of a text" -- sh -c "jq -r .text | wc -w"'],
    typed: { 'http://127.0.0.1:7700': '$NODE_URL', '~/.ampmesh': '$AMPMESH_HOME' },
    shows: ['TASK_STATE_COMPLETED'],
  },
  assistants: {
    skipped: /^claude/,
    typed: { 'mcp install': 'mcp install cursor --yes' },
    shows: ['mcp.json'],
  },
  'semantic-search': {
    files: {
      'my-set/agents.jsonl': '{"id":"cards","name":"cards","description":"Handles lost cards","tags":[]}\n',
      'my-set/queries.jsonl': '{"id":"q","query":"I lost my card","relevant":{"cards":3},"kind":"lexical"}\n',
      'my-set/examples.jsonl': '{"id":"cards","examples":["freeze my account"]}\n',
    },
    before: ['ampmesh agent run --can "Rodent control with traps and bait" -- cat'],
    skipped: /--embedder-models-folder/,
    // One agent is no contest, so the benchmark misses its goal of beating BM25.
    typed: { '--examples': '--examples || [ $? = 99 ]' },
    shows: ['Rodent control', 'ndcg'],
  },
  studies: {
    files: { 'a.csv': '1,2\n', 'b.csv': '1,2\n2,3\n', 'c.csv': '1,2\n2,3\n3,4\n' },
    skipped: /out\/before/,
    typed: { 'sweep my-swarm.yaml': 'sweep my-swarm.yaml --set mode=light' },
    shows: ['my-swarm.ts', 'report.html', 'http://127.0.0.1', 'reached', 'scales as peers', 'run.html'],
  },
  operating: {
    skipped: /^useradd|^cp |^su |^systemctl|^npm install|--stun/,
    typed: {
      '198.51.100.10': '127.0.0.1 --port $PORT',
      '--join lab.link': '--join lab.link --name beta --data beta --listen /ip4/127.0.0.1/tcp/0',
      'ampmesh doctor': 'ampmesh doctor --peers 1',
      '/backups/monday': 'monday',
      'restore monday': 'restore monday --data restored',
    },
    shows: ['No fault; connected to 1 other node', 'Restored "alpha"'],
  },
  trust: {
    before: twoNodes('laptop'),
    typed: { '4fTq9xWz': secondDid('laptop') },
    shows: ['laptop.*member', 'laptop.*removed', 'laptop.*member.*UTC'],
  },
  runbooks: {
    before: [
      ...twoNodes('beta'),
      'ampmesh queue add refunds 58',
      'openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out fullchain.pem -subj /CN=localhost -addext subjectAltName=DNS:localhost',
    ],
    // A mesh that still has its quorum refuses to recover. `test/cluster/administration.system.test.ts` loses one.
    skipped: /--recover$/,
    typed: {
      'recover ampmesh-recovery.key': 'recover ampmesh-recovery.key --node beta',
      '--keep-tokens': '--keep-tokens --node beta',
      'mesh remove alpha': 'mesh remove alpha --node beta',
      'key.pem --remember': 'key.pem',
      '--host 0.0.0.0 --hosts mesh.example.org': '--name tls --data tls --port $TLS_PORT',
      'ampmesh agents --node https://mesh.example.org:7700 --token-file token':
        'NODE_EXTRA_CA_CERTS=fullchain.pem ampmesh agents --node https://localhost:$TLS_PORT --token-file tls/token',
    },
    shows: ['operator', 'removed', '"ready"'],
  },
  'work-store': {
    before: ['nats-server --addr 127.0.0.1 --port $PORT --jetstream --store_dir nats'],
    typed: {
      'nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222': 'nats://127.0.0.1:$PORT',
      'ampmesh queue migrate nats':
        'ampmesh queue add q a && ampmesh queue migrate raft && ampmesh queue migrate nats',
    },
    shows: ['NATS'],
  },
  asking: {
    files: {
      ...writer,
      'notes.txt': 'Green tea only.',
      'tickets.txt': 'The app crashes.\nPlease add a dark mode.\n',
    },
    before: ['ampmesh agent run writer.yaml'],
    shows: ['Scripted answer', 'Scripted answer', 'Sources:', 'leave.md', 'Vote:', 'tickets.txt, line 2'],
  },
  agents: {
    files: {
      'agents.yaml': 'planner:\n  role: Planner\n  goal: Plan the {season} menu\n  backstory: A cook.\n',
      '.claude/agents/reviewer.md': '---\nname: reviewer\ndescription: Reviews code\n---\nBe brief.\n',
    },
    before: ['rm writer.yaml'],
    typed: {
      'new writer critic': `new writer critic --can "Writes requirements" --can "Finds risks" --url ${ollama} --model qwen3`,
    },
    shows: ['Wrote', 'Scripted answer', 'planner-0 joined', 'reviewer-0 joined'],
  },
  'agent-memory': {
    files: writer,
    before: ['timeout --preserve-status 15 ampmesh agent run writer.yaml', 'rm writer.yaml'],
    typed: { 'ampmesh agent import': 'AMPMESH_HOME=other-machine ampmesh agent import' },
    shows: ['Wrote writer-0.agent.json', 'Wrote writer.yaml', 'writer-0 joined'],
  },
  'agent-models': { shows: ['"ready"'] },
  'answer-cache': {
    files: {
      'cases.yaml': '- { ask: "Write requirements", expect: Scripted }\n',
      ...Object.fromEntries(
        ['auditor', 'bookkeeper', 'writer-old', 'writer-new'].map((name) => [
          `${name}.yaml`,
          llmAgent('Helps'),
        ]),
      ),
    },
    before: [dataAgents],
    typed: {
      'npx ampmesh graph settle ID':
        'ID=$(ampmesh graph claim "Prices include VAT") && ampmesh graph settle $ID',
      'npx ampmesh graph news':
        'ampmesh graph news && ampmesh agent run auditor.yaml bookkeeper.yaml writer-old.yaml writer-new.yaml',
    },
    shows: ['Complete', 'Remembered from', 'Complete', 'includes VAT', 'probability', 'Rated', 'writer-new'],
  },
  autoscaling: {
    files: { 'agents/counter.yaml': llmAgent('Counts words', 'serve: { min: 1 }') },
    shows: ['started counter'],
  },
  documents: {
    files: {
      'contracts/acme.pdf': writePdf([contract]),
      'invoice.pdf': writePdf(['The total of this invoice is 731.40 EUR.']),
      'notes/acme.md': contract,
    },
    shows: ['acme.pdf, page 1', 'Sources: .*acme.pdf, page 1', 'Scripted answer', 'Scripted answer'],
  },
  eval: { typed: { '--strategy': '--limit 2 --strategy' }, shows: ['team:4', 'vote:5'] },
  jobs: { before: [dataAgents], shows: ['what stands out', 'beyond 1.5 IQR'] },
  members: {
    skipped: /--acp|--a2a|git apply|esbuild|--origins|Draw a sign/,
    shows: ['joined', '^6$'],
  },
  monitoring: { typed: { 'http://127.0.0.1:4318': ollama }, shows: ['"ready"'] },
  permissions: { typed: { '2027-01-31': '30d' }, shows: ['ask, ?watch', 'revoked'] },
  queues: {
    before: ['ampmesh queue add thumbnails a.png'],
    // A queue that is empty and has no settings disappears by itself.
    typed: { 'ampmesh queue delete': 'ampmesh queue add thumbnails b.png && ampmesh queue delete' },
    shows: ['HELLO', 'WORLD', 'Deleted thumbnails'],
  },
  'web-ui': { shows: ['#code='] },
  'workflow-loops': {
    skipped: /flow plan/,
    typed: { '> route.yaml': '> route.yaml && cat route.yaml' },
    shows: ['handoff'],
  },
  workflows: {
    files: {
      'writer.yaml': llmAgent('Writes about software'),
      'reviewer.yaml': llmAgent('Knows this product'),
    },
    typed: { 'ampmesh flow approve release': 'ampmesh flow approve release && ampmesh flow follow release' },
    shows: ['waits for a person', 'published'],
  },
};

/** Commands that keep running, each with the output after which the reader goes on in another terminal. */
const staysUp: readonly (readonly [command: RegExp, ready: RegExp])[] = [
  [/^timeout/, /(?!)/],
  [/ampmesh node/, /"ready"/],
  [/^nats-server/, /Server is ready/],
  [/sim watch(?!.*--out)/, /http:\/\//],
  [/ampmesh share|run (legal|examples)/, /shares \d+ passages? from/],
  [/agent serve/, /started \w/],
  [/agent run/, /joined/],
  [/many\.ts/, /"outliers","did"/],
  [/queue serve/, /shout/],
  [/flow run/, /waits for a person/],
];

function reply({ text }: ToolPrompt) {
  if (text.includes('{"plan"')) return { text: '{"plan": {"action": "answer"}}' };
  if (text.includes('probability')) return { text: '{"probability": 0.9, "why": "It is plausible."}' };
  return { text: text.includes('ACCEPT') ? 'ACCEPT' : 'Scripted answer about vacation days [1].' };
}

let server: ModelServer;
beforeAll(async () => {
  server = await startModelServer({ scripts: { qwen3: reply } });
});
afterAll(() => server.stop());

function openFolder({ files = {} }: Guide, page: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-guide-'));
  const origin = new URL(server.url).origin;
  const localise = (text: string) => text.replaceAll(ollama, origin);
  const printed = page.matchAll(/^```(?:yaml|sh)\n((?:#!.*\n)?# ([\w-]+\.(?:yaml|sh))[\s\S]*?)^```$/gm);
  const all = {
    'bin/ampmesh': `#!/bin/sh\nexec "${process.execPath}" "${bin}" "$@"\n`,
    'bin/npx': '#!/bin/sh\nexec "$@"\n',
    ...Object.fromEntries([...printed].map(([, text, name]) => [name!, text!])),
    ...files,
  };
  for (const [name, content] of Object.entries(all)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), typeof content === 'string' ? localise(content) : content, {
      mode: 0o755,
    });
  }
  cpSync(fromRoot('examples'), join(folder, 'examples'), { recursive: true });
  const env = {
    PATH: [join(folder, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter),
    ...{ HOME: folder, AMPMESH_HOME: join(folder, 'home'), NO_COLOR: '1', AMPMESH_MODEL_URLS: origin },
    ...{ AMPMESH_PORT: '0', AMPMESH_EMBEDDER: 'builtin' },
  };
  return { folder, env, localise };
}

test.for(Object.entries(guides))('docs/%s.md', { timeout: 600_000 }, async ([name, guide]) => {
  const page = readFileSync(fromRoot(`docs/${name}.md`), 'utf8');
  const { folder, env, localise } = openFolder(guide, page);
  const endings: (() => Promise<unknown>)[] = [];
  const [PORT, TLS_PORT] = (await findFreePorts(2)).map(String);
  let [output, id, NODE_URL] = ['', '', ''];
  onTestFinished(async () => {
    for (const end of endings.reverse()) await end();
    rmSync(folder, { recursive: true, force: true });
  }, 120_000);

  async function run(line: string): Promise<void> {
    const ready = staysUp.find(([command]) => command.test(line))?.[1];
    const child = spawn('sh', ['-c', line], {
      cwd: folder,
      env: { ...env, id, ID: id, PORT, TLS_PORT, NODE_URL },
      detached: true,
    });
    const closed = once(child, 'close');
    endings.push(async () => child.stdout.readable && process.kill(-child.pid!, 'SIGKILL') && closed);
    const isReady = Promise.withResolvers<[number]>();
    let own = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        [own, output] = [own + text, output + text];
        if (stream === child.stdout && /--detach|graph claim/.test(line)) id = text.trim();
        if (ready?.test(own)) isReady.resolve([0]);
      });
    expect((await Promise.race([closed, isReady.promise]))[0], `${line}\n${own}`).toBe(0);
  }

  const lines = [...page.matchAll(/^ *```sh\n(?!#!)([\s\S]*?)^ *```$/gm)]
    .flatMap(([, block]) => block!.replaceAll('\\\n', '').trim().split(/\n */))
    .map((line) => line.replace(/\s+#\s.*$/, ''))
    .filter((line) => guide.skipped?.test(line) !== true)
    .map((line) => Object.entries(guide.typed ?? {}).reduce((text, pair) => text.replace(...pair), line))
    .map((line) => line.replace(/^id=\$\((.*)\)$/, '$1').replace(/ ID\b/, ' $ID'));
  if (![...(guide.before ?? []), ...lines].some((line) => line.includes('ampmesh node'))) {
    await run('ampmesh node');
    NODE_URL = /ws(:\/\/[^/]+)/.exec(output)![0].replace('ws', 'http');
  }
  for (const line of guide.before ?? [])
    await run(line.replace('many.ts', () => `many.ts ${nodeFlags(output)}`));
  output = '';
  for (const line of lines) await run(localise(line));
  expect(output).toMatch(new RegExp(guide.shows.join('[\\s\\S]*'), 'm'));
});

/** The flags with which the built-in agents join the node whose log is given. */
function nodeFlags(log: string): string {
  const { agentUrl, agentTokenFile } = JSON.parse(/^.*"ready".*$/m.exec(log)![0]);
  return `--node ${agentUrl} --token-file ${agentTokenFile}`;
}
