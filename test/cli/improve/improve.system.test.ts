/** `ampmesh agent improve` and `agent restore` as commands, beside a mesh with an open and a private folder. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { splitCases } from '../../../cli/improve/split-cases.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { bin } from '../../harness/command.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { type ChatScene, startChatScene } from '../../web/chat-scene.ts';
import { flawedInstructions, listTickets, repairRules, route } from './router.ts';

const timeout = 360_000;
const passage = 'the tracking number';
const tickets = listTickets(32);
const split = splitCases(tickets);
let scene: ChatScene;
let llms: ModelServer;
let token: string;

const pathOf = (name: string) => join(scene.mesh.folder, name);
const read = (name: string) => readFileSync(pathOf(name), 'utf8');
const agentFile = (model: string, instructions = flawedInstructions) => `# Routes the support inbox.
can:   Routes tickets
instructions: |-  # agreed with support
${instructions.replace(/^/gm, '  ')}

model: { url: ${llms.url}, name: ${model}, tools: false, price: { in: 1, out: 2 } }
`;

function ampmesh(args: readonly string[], input = '') {
  const { folder } = scene.mesh;
  const env = {
    HOME: folder,
    AMPMESH_HOME: pathOf('home'),
    AMPMESH_NODE: scene.node.agentUrl,
    AMPMESH_TOKEN: token,
  };
  return new Promise<{ code: number; stdout: string; stderr: string }>((resolve) => {
    const child = execFile(process.execPath, [bin, ...args], { cwd: folder, env }, (_, stdout, stderr) =>
      resolve({ code: child.exitCode!, stdout, stderr }),
    );
    child.stdin!.end(input);
  });
}

const improve = (file: string, ...flags: readonly string[]) =>
  ampmesh(['agent', 'improve', file, '--cases', 'cases.yaml', '--proposer', 'proposer.yaml', ...flags]);

beforeAll(async () => {
  scene = await startChatScene({ folders: ['legal'] });
  token = (await scene.addPerson('ada', ['ask', 'join'])).token;
  llms = await startModelServer({
    scripts: {
      router: ({ system, text }) => ({ text: route(system, text) }),
      proposer: ({ text }) => ({ text: repairRules(text) }),
    },
  });
  writeFiles(scene.mesh.folder, {
    'cases.yaml': JSON.stringify(tickets),
    'proposer.yaml': agentFile('proposer'),
    'assistant.yaml': `${agentFile('router')}knowledge: ./handbook\n`,
    'handbook/parcels.md': `If something is wrong with a parcel, the ticket needs ${passage}.`,
  });
}, timeout);
afterAll(async () => {
  await llms?.stop();
  await scene?.stop();
});

test('a planted flaw is repaired on unseen cases, saved only on request, and restored', {
  timeout,
}, async () => {
  const before = agentFile('router');
  const after = before.replace(/Sales|Legal/g, 'Logistics');
  writeFiles(scene.mesh.folder, { 'router.yaml': before });
  const shown = await improve('router.yaml', '--record', 'calls.jsonl');
  expect(shown, shown.stderr).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('The gain is reliable.'),
  });
  expect(shown.stdout).toContain('+  Tickets about the parcel go to Logistics.');
  expect(shown.stdout).toContain(`(router): ${llms.callsOf('router').length} calls`);
  expect([read('router.yaml'), read('router.yaml.proposed')]).toEqual([before, after]);
  const proposerRead = llms.callsOf('proposer').map(({ prompt }) => prompt.text);
  for (const { ask } of [...split.validation, ...split.test]) expect(proposerRead.join()).not.toContain(ask);

  const saved = JSON.parse(
    (await improve('router.yaml', '--record', 'calls.jsonl', '--yes', '--json')).stdout,
  );
  expect(saved).toMatchObject({
    isReliable: true,
    isApplied: true,
    previous: 'router.yaml.1',
    costs: { proposer: { calls: 0 } },
    winner: { verdict: { cases: split.test.length, rightAfter: split.test.length, broken: 0 } },
  });
  expect([read('router.yaml'), existsSync(pathOf('router.yaml.proposed'))]).toEqual([after, false]);

  expect([(await ampmesh(['agent', 'restore', 'router.yaml'])).code, read('router.yaml')]).toEqual([
    1,
    after,
  ]);
  await ampmesh(['agent', 'restore', 'router.yaml', '--yes']);
  expect([read('router.yaml'), read('router.yaml.2')]).toEqual([before, after]);
});

test('a failing LLM and a private folder end the run, and change nothing', { timeout }, async () => {
  const files = {
    'missing.yaml': agentFile('missing'),
    'private.yaml': `${agentFile('router')}knowledge: { folder: ., with: [ada] }\n`,
  };
  writeFiles(scene.mesh.folder, files);
  for (const [name, reason] of [
    ['missing.yaml', /3 cases in a row.*404/],
    ['private.yaml', /is a private folder/],
  ] as const) {
    const { code, stderr } = await improve(name, '--yes');
    expect([code, stderr, read(name)]).toEqual([2, expect.stringMatching(reason), files[name]]);
  }
});

test('the proposer gets feedback on open answers, and none on private ones', { timeout }, async () => {
  const secret = 'zq91000';
  const folder = writeFiles(pathOf('payroll'), { 'pay.md': `The salary of Ida Berg is ${secret} euros.` });
  await scene.share('payroll', 0, { folder, with: ['ada'], readers: [scene.assistant.did] });
  const open = 'How big is the deposit in the lease?';
  const hidden = 'What is the salary of Ida Berg?';
  for (const [question, correction] of [
    [hidden, `It is ${secret} dollars.`],
    [open, 'Name the currency.'],
  ] as const) {
    const asked = await ampmesh(['ask', question, '--out', 'out']);
    expect(asked.stdout.includes(secret), asked.stderr).toBe(question === hidden);
    await ampmesh(['rate', '0.2']);
    expect((await ampmesh(['correct', correction])).code).toBe(0);
  }
  const lines = [
    open,
    '/bad',
    '/new',
    split.test[0]!.ask,
    '/bad',
    '/new',
    hidden,
    '/bad',
    `/correct ${secret}!`,
  ];
  expect((await ampmesh(['chat'], lines.join('\n'))).stdout).toContain(secret);

  const listFeedback = async (file: string) =>
    JSON.parse((await improve(file, '--dry-run', '--json')).stdout).feedback;
  expect(await listFeedback('assistant.yaml')).toMatchObject([
    { question: open, rating: 0 },
    { question: open, rating: 0.2, correction: 'Name the currency.' },
  ]);
  expect(await listFeedback('proposer.yaml')).toEqual([]);
  await improve('assistant.yaml', '--rounds', '1', '--record', 'feedback.jsonl');
  // The agent still has its documents after its instructions were replaced.
  const prompts = llms.callsOf('router').map(({ prompt }) => `${prompt.system}\n${prompt.text}`);
  expect(
    prompts.some((prompt) => prompt.includes('parcel go to Logistics') && prompt.includes(passage)),
  ).toBe(true);
  const { text } = llms.callsOf('proposer').at(-1)!.prompt;
  expect(text).toContain('Name the currency.');
  const stored = globSync(pathOf('home/answers/*')).map((file) => readFileSync(file, 'utf8'));
  expect([text, read('feedback.jsonl'), ...stored].join()).not.toContain(secret);

  await ampmesh(['jobs', 'delete']);
  expect(await listFeedback('assistant.yaml')).toMatchObject([{ rating: 0 }]);
});
