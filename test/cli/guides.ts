/** What each guide needs so that its commands run, and what they must print. `guides.long.test.ts` runs them. */
import { readFileSync } from 'node:fs';
import { writePdf } from '../apps/documents/sample-files.ts';
import { fromRoot } from '../harness/integration-mesh.ts';

export interface Guide {
  /** Files that the guide takes for granted. YAML blocks that begin with `# name.yaml` are written too. */
  readonly files?: Readonly<Record<string, string | Buffer>>;
  /** Commands that run before those of the guide. */
  readonly before?: readonly string[];
  /** What a reader types in place of the guide's placeholders. */
  readonly typed?: Readonly<Record<string, string>>;
  /** Commands that need another program or machine. */
  readonly skipped?: RegExp;
  /** By the start of a command: another that is repeated until it succeeds, where a reader would wait for a moment. */
  readonly waits?: Readonly<Record<string, string>>;
  /** Patterns that the output must contain, in this order. */
  readonly shows: readonly string[];
}

export const ollama = 'http://127.0.0.1:11434';
const llmAgent = (can: string, more = '') =>
  `can: ${can}\nmodel: { url: ${ollama}/v1, name: qwen3 }\n${more}`;
const dataAgents = `node ${fromRoot('extras/agents/many.ts')} answer outliers`;
const writer = { 'writer.yaml': llmAgent('Writes requirements', 'memory: true') };
const contract = 'Acme can cancel the contract with ninety days of notice.';

/** Starts a mesh with the operator `alpha` and a second node. */
const twoNodes = (second: string) => [
  'ampmesh init --mesh lab --name alpha --address 127.0.0.1 --port $PORT',
  'ampmesh node --config ampmesh.yaml',
  `ampmesh link > first.link && ampmesh node --join first.link --name ${second} --data second --listen /ip4/127.0.0.1/tcp/0`,
  'ampmesh doctor --peers 1 --node alpha',
];
const secondDid = (name: string) => `$(ampmesh status --node ${name} --json | jq -r .did)`;

const leave = 'Every employee has 30 vacation days.';
const pay = { 'payroll/pay.md': 'Ida Berg earns 91,000 euros.' };
const secondMachine = {
  'ampmesh up "ampmesh:join#…"':
    'HOME=$PWD/dana AMPMESH_HOME=$PWD/dana/home ampmesh up --name gpu "$(cat link)"',
};

/** The mock lists further models, which answer badly on purpose. */
const oneModel = { 'add ollama': 'add ollama --only qwen3' };

/** The build for tests lacks the unbundled client, which simulated agents import. */
const simFromSource = { 'ampmesh sim': `node ${fromRoot('cli/ampmesh.js')} sim` };

const complete = `curl -s $(ampmesh status --json | jq -r .service.node.httpUrl)/v1/chat/completions -H "authorization: Bearer $(cat $AMPMESH_HOME/node/agent-token)" --json '{"model":"ampmesh:auto","messages":[{"role":"user","content":"Hello"}]}'`;

/** Guides that need a setup of their own and are not in `guides`, with the file that runs their commands. */
export const testedElsewhere: Readonly<Record<string, string>> = {
  debug: 'test/client/tracing/export.system.test.ts',
  'operating#choose-a-package': 'test/package/slim.system.test.ts',
  frameworks: 'test/client/requests/desk.long.test.ts',
  teams: 'test/client/scope/guide-crash.system.test.ts',
  tutorial: 'test/cli/timeline/tutorials.system.test.ts',
  'sources#try-it-on-sample-data': 'test/cli/timeline/tutorials.system.test.ts',
  'tutorial-python': 'test/python/pip-install.system.test.ts',
  choose: 'test/client/agents/guide-programs.system.test.ts',
  checks: 'test/discovery/reputation/nodes.system.test.ts',
  'any-language': 'test/client/thin/examples.system.test.ts',
  votes: 'test/node/decisions/upgrade.system.test.ts',
  memory: 'test/crdt/graph/memory-cli.test.ts',
  swarm: 'test/apps/swarm/search.system.test.ts',
  'build#the-task-board': 'test/apps/board/guide.system.test.ts',
  build: 'test/apps/build/guide.system.test.ts',
  'write-agents': 'test/client/agents/dev.system.test.ts',
  concepts: 'extras/test/cli/readme.test.ts',
  cluster: 'test/apps/cluster/slurm-batch.long.test.ts',
  fleet: 'test/node/cluster/launch.system.test.ts',
  deploy: 'test/apps/deploy/deploy.system.test.ts',
  'deploy#replicas': 'test/apps/launch/replicas.long.test.ts',
  access: 'test/node/access/team.system.test.ts',
  durable: 'test/client/durable-runs/data.system.test.ts',
  'set-up-a-team#keep-sources-private': 'test/apps/privacy/restricted-team.system.test.ts',
  'sources#query-all-machines': 'test/apps/sources/query-guide.system.test.ts',
  'sources#share-what-each-machine-has': 'test/apps/sources/commands.system.test.ts',
};

/** By page, or as `page#heading` for a part that has a setup of its own. */
export const guides: Readonly<Record<string, Guide>> = {
  batches: {
    files: {
      'tickets.csv':
        'id,text,priority,label\n1,The printer is down,2,hardware\n2,"I paid twice, and want it back",1,billing\n',
      'package.json': '{"name":"support","type":"module"}',
      '.deployignore': 'home/\nbin/\ndeploy/\nexamples/\n',
    },
    before: [
      `mkdir node_modules && ln -s ${fromRoot('.')} node_modules/ampmesh && ln -s ${fromRoot('node_modules/zod')} node_modules/`,
      'ampmesh up && ampmesh add ollama --only qwen3 && ampmesh deploy allow',
    ],
    typed: {
      'deploy --environment': 'deploy classify.ts --environment',
      '$(git rev-parse --short HEAD)-$(date +%s)': '1a2b3c4',
      '--min 0.8': '--min 0',
      'tickets/*.parquet': 'ticket*.csv',
    },
    skipped: /llama-server|:808\d|^set -e/,
    waits: { "ampmesh call classify '": 'ampmesh models | grep qwen3' },
    shows: [
      '"team":',
      '2 done',
      'classifier',
      'I paid twice',
      '0 inputs have another result',
      'difference from old',
      'ci-1a2b3c4 .*the same score',
      'next at',
      'is removed',
    ],
  },
  'set-up-a-team': {
    files: { 'Documents/acme.md': contract },
    typed: {
      ...secondMachine,
      ...oneModel,
      'invite --person dana': 'invite --person dana > link',
      '0.0.0.0 --set hosts=office.example.org': '127.0.0.1 --set hosts=localhost --set port=$PORT',
      'office.example.org:7700': 'localhost:$PORT',
    },
    waits: { 'ampmesh ask': 'ampmesh search "Acme cancel" && ampmesh models | grep qwen3' },
    shows: ['Documents', 'Sources: .*acme.md', 'http://127.0.0.1:\\d+/#code='],
  },
  'operating#the-background-service': {
    files: {
      'Documents/leave.md': leave,
      ...pay,
      'legal.yaml': llmAgent('Knows contracts'),
      'app/package.json': '{"scripts":{"test":"true"}}',
    },
    typed: {
      'ampmesh down':
        'ampmesh down && ampmesh up && ampmesh people add erik --yes && ampmesh group add finance erik',
      'ampmesh add land': 'cd app && git init -q && git add . && git commit -q -m Start && ampmesh add land',
      '-- date': '-- date && ampmesh status',
    },
    // It would remove the service that the later commands need.
    skipped: /^ampmesh uninstall/,
    shows: ['Documents', 'payroll', 'legal', 'shout', 'land'],
  },
  'sharing#let-the-mesh-choose-the-model': {
    typed: {
      ...oneModel,
      '~/.ampmesh': '$AMPMESH_HOME',
      'chatcmpl-abc': `$(${complete} | jq -r .ampmesh.id)`,
    },
    waits: { 'ampmesh rate': 'ampmesh models | grep qwen3' },
    shows: ['Recorded the scores: qwen3', 'Recorded the scores: qwen3'],
  },
  sharing: {
    files: {
      'notes/acme.md': contract,
      ...pay,
      '@acme/tickets-mcp': `#!/bin/sh\nexec node ${fromRoot('test/node/model-sharing/ticket-server.ts')} tickets.log\n`,
    },
    before: [
      'ampmesh up',
      'ampmesh people add me --machine $(ampmesh status --json | jq -r .did)',
      'ampmesh group add support me && ampmesh group add research me',
      'ampmesh add notes --open && ampmesh add payroll --with support',
    ],
    typed: {
      ...oneModel,
      'https://api.openai.com': ollama,
      'gpt-5-mini': 'qwen3 --price 1,2',
      // A person approves the call in another terminal.
      'tickets/create': 'tickets/create-ticket',
      '"Printer"}\'': `"Printer"}' & until id=$(ampmesh approvals list --json | jq -er '..|.id?|strings'); do kill -0 $! || exit; done; ampmesh approvals approve $id && wait $!`,
    },
    waits: { 'ampmesh models;': 'ampmesh search "Acme cancel" && ampmesh models | grep qwen3' },
    shows: ['qwen3', 'Sources: .*acme.md', 'tickets/', 'Opened "Printer"'],
  },
  'asking#answers-from-documents': {
    files: { 'legal/acme.md': `Acme: ${contract}`, 'clerk.yaml': llmAgent('Answers questions') },
    before: [
      'ampmesh share legal',
      'ampmesh agent run clerk.yaml',
      'ampmesh ask "Which colour has the Acme contract?" || [ $? = 1 ]',
    ],
    shows: ['Sources: .*acme.md', 'Corrected', 'Which colour', 'Published', 'It is 30 days'],
  },
  'set-up-a-team#people-without-a-machine': {
    files: {
      ...pay,
      'handbook/parts.md': 'Order parts through the purchasing office.',
    },
    before: [
      'ampmesh up --name gpu --set port=$PORT',
      'ampmesh people add ida',
      'ampmesh people add sam && ampmesh group add it sam',
      'ampmesh add ./handbook --open',
    ],
    typed: {
      'wss://mesh.example.com:7700': 'http://127.0.0.1:$PORT',
      'ampmesh jobs delete': 'AMPMESH_TOKEN_FILE=dana.token ampmesh jobs delete',
    },
    waits: { 'ampmesh search "What': 'ampmesh search "What does Ida earn?" --token-file dana.token' },
    // This `ask` needs an LLM. It would also become the last job, and the guide's `jobs delete` expects Dana's.
    skipped: /--attach secrets\.json/,
    shows: ['pay.md', '91,000', '#code=', 'purchasing office', 'dana.*pay.md'],
  },
  'studies#replace-a-rule': {
    files: { 'my-rules.ts': 'export const select = (all) => all.map(({ quality }) => quality.mean);' },
    typed: {
      ...simFromSource,
      'ablate team-learning': 'ablate team-learning --set questions=3',
      '--live': '--live --seeds 1 --set questions=3',
    },
    skipped: /^ampmesh node/,
    shows: ['minus baseline', 'accuracy: real'],
  },
  'studies#what-each-mechanism-contributes': {
    typed: {
      ...simFromSource,
      'ablate mechanisms': 'ablate mechanisms --set peers=10 --set questions=4 --seeds 1',
    },
    shows: ['report.html'],
  },
  'reference/python': {
    before: [`cp -r ${fromRoot('python')} python`],
    skipped: /\.whl|git\+/,
    typed: { 'pip install': 'python3 -m venv .venv && .venv/bin/pip install' },
    shows: ['Successfully installed ampmesh'],
  },
  'assistants#call-the-mesh-over-a2a': {
    before: [
      'ampmesh agent run --can "Counts the words of a text" --read-only -- sh -c "jq -r .text | wc -w"',
    ],
    typed: { 'http://127.0.0.1:7700': '$NODE_URL', '~/.ampmesh': '$AMPMESH_HOME' },
    shows: ['TASK_STATE_COMPLETED'],
  },
  'sources#investigate-an-incident': {
    before: [
      'mkdir logs && date -d -3hour "+%FT%T%:z INFO shop serves a basket" > logs/shop.log',
      'date -d -9min "+%FT%T%:z ERROR shop returns errors%n%FT%T%:z INFO machine web7 became ready" >> logs/shop.log',
      'ampmesh up && ampmesh add logs',
    ],
    typed: { '08:02 --until 08:05': '15m --until 5m' },
    waits: { 'ampmesh ask "Why': 'ampmesh search --grep web7' },
    shows: ['ERROR shop returns errors', 'web7 became ready'],
  },
  assistants: {
    typed: { 'mcp install': 'mcp install claude --yes', 'invite --person': 'invite --yes --person' },
    skipped: /^claude /,
    shows: ['It may be woken by all', 'as assistant-notes'],
  },
  'semantic-search': {
    files: {
      'my-set/agents.jsonl': '{"id":"cards","name":"cards","description":"Handles lost cards","tags":[]}\n',
      'my-set/queries.jsonl': '{"id":"q","query":"I lost my card","relevant":{"cards":3},"kind":"lexical"}\n',
      'my-set/examples.jsonl': '{"id":"cards","examples":["freeze my account"]}\n',
    },
    before: ['ampmesh agent run --can "Rodent control with traps and bait" --read-only -- cat'],
    skipped: /--embedder-models-folder/,
    // One agent is no contest, so the benchmark misses its goal of beating BM25.
    typed: { '--examples': '--examples || [ $? = 99 ]' },
    shows: ['Rodent control', 'ndcg'],
  },
  studies: {
    typed: { 'llm=llama3.2': 'llm=qwen3' },
    shows: ['support', 'http://127.0.0.1', 'tokens', 'report.html', 'degree'],
  },
  'operating#three-machines-by-hand': {
    skipped: /stunPort/,
    typed: {
      '198.51.100.10': '127.0.0.1 --port $PORT',
      '--join lab.link': '--join lab.link --name beta --data beta --listen /ip4/127.0.0.1/tcp/0',
      'ampmesh doctor': 'ampmesh doctor --peers 1',
      '/backups/monday': 'monday',
      'restore monday': 'restore monday --data restored',
    },
    shows: ['No fault; connected to 1 other node', 'Restored "alpha"'],
  },
  'access#nodes-of-a-mesh': {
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
    // A mesh that still has its quorum refuses to recover. `test/node/cluster/administration.system.test.ts` loses one.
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
  'queues#store-work-in-nats-jetstream': {
    before: ['nats-server --addr 127.0.0.1 --port $PORT --jetstream --store_dir nats'],
    typed: {
      'nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222': 'nats://127.0.0.1:$PORT',
      'ampmesh queue migrate nats':
        'ampmesh queue add q a && ampmesh queue migrate raft && ampmesh queue migrate nats',
    },
    shows: ['NATS'],
  },
  'write-agents#call-a-skill-from-a-terminal': {
    before: ['ampmesh agent dev examples/guides/shop.ts'],
    typed: { "5}'": "5}' || true", 'valve"}\'': 'valve"}\' || true' },
    shows: ['Ordered 2 of 3', 'only 3 left', 'The input of order is invalid'],
  },
  asking: {
    files: {
      ...writer,
      'notes.txt': 'Green tea only.',
      'tickets.txt': 'The app crashes.\nPlease add a dark mode.\n',
    },
    before: [
      // The mock lists further models, which answer badly on purpose.
      'sed -i "s|^model: auto|model: { url: $OLLAMA_HOST/v1, name: qwen3 }|" examples/team/*.yaml',
      'ampmesh agent run writer.yaml',
    ],
    // `test/apps/skill-choice/trip.system.test.ts` has the agents for it.
    skipped: /Find a flight/,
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
  'agents#memory': {
    files: writer,
    before: ['timeout --preserve-status 15 ampmesh agent run writer.yaml', 'rm writer.yaml'],
    typed: { 'ampmesh agent import': 'AMPMESH_HOME=other-machine ampmesh agent import' },
    shows: ['Wrote writer-0.agent.json', 'Wrote writer.yaml', 'writer-0 joined'],
  },
  'agents#models': { shows: ['"ready"'] },
  'asking#vote-and-learn': {
    files: {
      'cases.yaml': '- { ask: "Write requirements", expect: Scripted }\n',
      'tickets.txt': 'The app crashes.\nPlease add a dark mode.\n',
      ...writer,
    },
    before: ['ampmesh agent run writer.yaml'],
    shows: [
      'The mesh has recorded',
      'Confidence:',
      'weight',
      'Rated 1',
      'learning curve',
      '2 of 2 items are labelled',
    ],
  },
  'asking#the-answer-cache': { before: [dataAgents], shows: ['Complete', 'Remembered from', 'Complete'] },
  'memory#claims': {
    files: {
      ...Object.fromEntries(['auditor', 'bookkeeper'].map((name) => [`${name}.yaml`, llmAgent('Helps')])),
    },
    typed: {
      'ampmesh graph settle ID': 'ID=$(ampmesh graph claim "Prices include VAT") && ampmesh graph settle $ID',
      'ampmesh graph news': 'ampmesh graph news && ampmesh agent run auditor.yaml bookkeeper.yaml',
    },
    shows: ['includes VAT', 'probability'],
  },
  'deploy#autoscaling': {
    files: { 'agents/counter.yaml': llmAgent('Counts words', 'serve: { min: 1 }') },
    shows: ['started counter'],
  },
  'asking#search-documents': {
    files: {
      'contracts/acme.pdf': writePdf([contract]),
      'invoice.pdf': writePdf(['The total of this invoice is 731.40 EUR.']),
      'notes/acme.md': contract,
      'Documents/leave.md': leave,
      'Documents/drafts/plan.md': 'A draft.',
      'contracts/contracts/douro.pdf': writePdf([
        'The notice period of the supplier Douro Works is one month.',
      ]),
    },
    before: ['touch -d 2026-01-15 contracts/contracts/douro.pdf', 'ampmesh up'],
    waits: { 'ampmesh search "When': 'ampmesh search "Acme cancel"' },
    typed: { 'http://gpu-box:11434': ollama },
    shows: [
      'acme.pdf, page 1',
      'Sources: .*acme.pdf, page 1',
      'Scripted answer',
      'Scripted answer',
      'douro.pdf',
      'douro.pdf',
    ],
  },
  'asking#evaluate-a-team': {
    files: writer,
    typed: { '--strategy': '--limit 2 --strategy', '--rounds 2': '--rounds 1' },
    shows: ['team:4', 'vote:5', '12 for the test', 'No reliable gain'],
  },
  'asking#detached-jobs': { before: [dataAgents], shows: ['what stands out', 'beyond 1.5 IQR'] },
  'agents#run-an-existing-program': {
    skipped: /--acp|--a2a|git apply|esbuild|--origins|Draw a sign/,
    shows: ['joined', '^6$'],
  },
  'operating#monitoring': { typed: { 'http://127.0.0.1:4318': ollama }, shows: ['"ready"'] },
  'access#tokens-and-permissions': { shows: ['ask, ?watch', 'revoked'] },
  queues: {
    before: ['ampmesh queue add thumbnails a.png'],
    // A queue that is empty and has no settings disappears by itself.
    typed: { 'ampmesh queue delete': 'ampmesh queue add thumbnails b.png && ampmesh queue delete' },
    shows: ['HELLO', 'WORLD', 'Deleted thumbnails'],
  },
  'asking#chat': { typed: { 'ampmesh chat': 'echo /help | ampmesh chat' }, shows: ['#code=', '/build'] },
  'workflows#generate-a-workflow': {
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

/** The text of a guide's entry: from its heading, or the top of the page, to the heading of the page's next entry. */
export function readGuide(name: string): string {
  const [page] = name.split('#');
  const parts = new Map([[page!, '']]);
  let current = page!;
  for (const line of readFileSync(fromRoot(`docs/${page}.md`), 'utf8').split('\n')) {
    const entry = `${page}#${/^##+ (.+)/.exec(line)?.[1]?.toLowerCase().replaceAll(' ', '-')}`;
    if (entry in guides || entry in testedElsewhere) current = entry;
    parts.set(current, `${parts.get(current) ?? ''}${line}\n`);
  }
  return parts.get(name) ?? '';
}
