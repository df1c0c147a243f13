/** A real folder behind a real node: what reaches the LLM's first prompt, and what a share leaves out. */
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findOwners } from '../../../apps/documents/client/index.ts';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { composeAnswer } from '../../../apps/jobs/answer/index.ts';
import { ask } from '../../../apps/jobs/ask/index.ts';
import { type ModelRequest, serveModel } from '../../../apps/llm/agent/index.ts';
import { type Strategy, startTeam } from '../../../cli/eval/strategies.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { startOwner } from './owners.ts';

const current = {
  'fp.md': '# Finance Policy FP-2\n\nSupplier invoices above the threshold of £1,000 need director approval.',
  'travel.md':
    '# Travel and Subsistence Policy\n\n## 1. Rail\n\nBook second class.\n\n## 2. Hotels\n\nThe hotel limit is 110 euros a night.',
  'norlund.md':
    '# Supply Agreement\n\nContract no. SA-2023-118 with Norlund Packaging.\n\n## 12. Termination\n\nWe must give Norlund 120 days of notice.',
  'cleaning.md': '# Cleaning Contract\n\nNo. 2025/114.\n\n## Hours\n\nSparkle cleans the offices on Mondays.',
  'plants.md': '# Plant Care Agreement\n\nNo. 4471.\n\n## Visits\n\nVerdant waters the plants weekly.',
  'leave.md': '# Annual Leave Policy\n\nIt applies to all. Staff get 27 days of annual leave a year.',
  'handbook.md':
    '# Handbook\n\nWelcome.\n\n## Time off\n\nSee the Annual Leave Policy. Ask for holidays 14 days ahead.\n\n## Sickness\n\nCall your manager.',
  'parking.md': '# Parking\n\nA staff parking permit costs 35 euros.',
  'm7.txt': 'Memo 7, 3 March 2026\nThe bicycle allowance is £150 a year.',
};
const amendments = {
  'm14.md': 'Memo 14, 2 April 2026\nThe threshold in FP-2 becomes £2,500.',
  'm19.md': 'Memo 19, 8 July 2026\nMemo 14 is withdrawn after the audit. Use £750 from today.',
  'scan7.md': 'Variation of 2025/114\n\nIn future, a crew will come each Friday instead.',
  'scan9.md': 'Rider to 4471\n\nFrom now on, somebody comes every fortnight.',
  'm12.txt': 'Memo 12, 9 September 2026\nThe figure in Memo 7 is reduced to £135.',
  'memo-14.txt':
    'MEMO, 12 May 2026\n\nThe ceiling in section 2 of the Travel and Subsistence Policy becomes 145 euros a night.',
  'scan0042.md':
    '# Addendum 2\n\nto SA-2023-118\n\n## Recitals\n\nThe parties wish to vary their arrangement, for the reasons that they have discussed.\n\n## Variation\n\nIn clause 12, "120 days" is deleted and "45 days" inserted.',
};
const leftOut = {
  '#recycle/parking-old.md': 'A staff parking permit costs 20 euros.',
  '$RECYCLE.BIN/S-1-5/$R4K2.md': 'Dismissal letter to the gardener.',
  'parking.sync-conflict-20261201-101500-ABCDEFG.md': 'A staff parking permit costs 25 euros.',
  'parking (Ana’s conflicted copy 2026-01-05).md': 'A staff parking permit costs 30 euros.',
  'site/node_modules/a/README.md': 'A library for staff parking permits.',
};
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-amendments-'));
const prompts: string[] = [];
const model = {
  name: 'scripted',
  tools: true,
  async call({ prompt, schema }: ModelRequest) {
    if (schema === undefined) prompts.push(prompt);
    return { text: schema ? '{"action":"answer"}' : 'MISSING: all', tokenCount: 1 };
  },
};
let team: Strategy;

beforeAll(async () => {
  for (const [file, text] of Object.entries({ ...current, ...amendments, ...leftOut })) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
    if (file in amendments) utimesSync(join(folder, file), 1.5e9, 1.5e9);
  }
  team = await startTeam(
    () => model,
    {},
    () => [{ name: 'office', can: 'Answers questions', knowledge: { folder, share: 'passages' } }],
  );
});

afterAll(async () => {
  await team.stop();
  rmSync(folder, { recursive: true });
});

async function readFirstPrompt(ask: string, tools: boolean): Promise<string> {
  model.tools = tools;
  prompts.length = 0;
  await team.answer({ ask, attach: [], facts: [] } as never);
  return prompts[0]!;
}

test.each([true, false])(
  'an amendment in other words and with an older file date reaches the LLM (tools: %s)',
  async (tools) => {
    expect(await readFirstPrompt('What is the hotel limit?', tools)).toContain('145 euros');
    expect(await readFirstPrompt('What is the bicycle allowance?', tools)).toContain('£135');
    expect(await readFirstPrompt('Which supplier invoices need director approval?', tools)).toContain('£750');
    expect(await readFirstPrompt('How much notice must we give Norlund?', tools)).toMatch(
      /"45 days" inserted\.\n\n\(The file begins: Addendum 2 to SA-2023-118/,
    );
  },
);

test('an amendment that shares only the contract’s number reaches an LLM without tools', async () => {
  expect(await readFirstPrompt('When does Sparkle clean the offices?', false)).toContain('each Friday');
  expect(await readFirstPrompt('How often does Verdant water the plants?', false)).toContain('fortnight');
});

test('a handbook that names a policy in passing reaches the LLM, but causes no warning', async () => {
  const mesh = nodesInProcess();
  onTestFinished(mesh.stop);
  const node = await mesh.start();
  const asker = await mesh.attach(node, 'asker');
  const office = await mesh.attach(node, 'office', [{ text: 'Annual leave' }]);
  const owner = await startOwner(office, join(mesh.folder, 'home'), { folder });
  onTestFinished(owner.stop);
  async function call({ prompt, schema }: ModelRequest) {
    prompts.push(prompt);
    return {
      text: schema ? '{"action":"answer"}' : 'Staff get 27 days of annual leave a year.',
      tokenCount: 1,
    };
  }
  onTestFinished(
    serveModel(office, { can: 'Annual leave', models: [{ name: 'scripted', tools: true, call }] }),
  );
  await until(async () => (await findOwners(asker, 'annual leave')).length > 0);
  const { text } = composeAnswer(await ask(asker, { query: 'How many days a year do staff get?' }));
  expect(prompts.at(-1)).toContain('14 days ahead');
  expect(text).toContain('leave.md');
  expect(text).not.toContain('may change');
});

test('recycle bins, conflict copies and libraries are not shared', async () => {
  expect((await readFirstPrompt('staff parking permit', true)).match(/costs \d+|library/g)).toEqual([
    'costs 35',
  ]);
  expect(await readFirstPrompt('dismissal letter gardener', true)).not.toContain('R4K2');
});

test('patterns exclude more, or share what is left out by default', () => {
  const { files } = listFolder(folder, undefined, {
    isSkipped: () => false,
    exclude: ['*.md', '!node_modules', '!README.md'],
  });
  expect(files.map(({ file }) => file).sort()).toEqual([
    'm12.txt',
    'm7.txt',
    'memo-14.txt',
    'site/node_modules/a/README.md',
  ]);
});

test.each([true, false])(
  'an answer counts the unread documents that name its source (tools: %s)',
  async (tools) => {
    const mesh = nodesInProcess();
    onTestFinished(mesh.stop);
    const node = await mesh.start();
    const asker = await mesh.attach(node, 'asker');
    const office = await mesh.attach(node, 'office', [{ text: 'Notice for Norlund' }]);

    const shared = join(mesh.folder, 'contracts');
    const letters = ['alder', 'birch', 'cedar', 'hazel', 'larch', 'maple'];
    mkdirSync(shared);
    writeFileSync(join(shared, 'norlund.md'), current['norlund.md']);
    for (const name of letters) {
      writeFileSync(join(shared, `${name}.md`), `Under SA-2023-118, pallets are ${name} wood.`);
    }
    onTestFinished((await startOwner(office, join(mesh.folder, 'home'), { folder: shared })).stop);

    async function call({ prompt, schema }: ModelRequest) {
      prompts.push(prompt);
      return {
        text: schema ? '{"action":"answer"}' : 'We must give Norlund 120 days of notice [1].',
        tokenCount: 1,
      };
    }
    onTestFinished(
      serveModel(office, { can: 'Notice for Norlund', models: [{ name: 'scripted', tools, call }] }),
    );
    await until(async () => (await findOwners(asker, 'notice')).length > 0);
    const { text } = composeAnswer(await ask(asker, { query: 'How much notice must we give Norlund?' }));

    const unread = letters.filter((name) => !prompts.at(-1)!.includes(`${name} wood`));
    const warning = `norlund.md is named in at least ${unread.length} unread document`;
    expect(text).toContain(warning);
    for (const name of unread) expect(text).toContain(`${name}.md`);
    expect(prompts.at(-1)!.includes(warning)).toBe(tools);
  },
);
