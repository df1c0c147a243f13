/** `ampmesh ask` in real processes, over a real folder. The exit codes of right answers are a promise of every release. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ToolPrompt } from '../../harness/plausible-model.ts';
import { startOwner, writeFiles } from '../documents/owners.ts';
import { openWorkshop, type Workshop } from '../llm/workshop.ts';

const lease =
  '# Lease\n\nThe rent is 1,200 euros a month. The notice period is 45 days. The balance of the deposit account was -340 euros in March.';
/** Each with the releases in which it exited with 0. */
const rightAnswers = [
  ['What is the capital of France?', 'Paris.', '0.3.0'],
  [
    'What was the balance of the deposit account?',
    'The balance of the deposit account was -340 euros in March.',
    '0.3.0',
  ],
  ['What is the notice period of the lease?', 'The notice period is 45 days【1】.', '0.3.0'],
  [
    'What is the rent of the lease in a year?',
    'At 1,200 euros a month [1], it is 14,400 euros a year.',
    '0.3.0',
  ],
  ['What is the rent of the lease?', 'The rent is 1,200 euros a month [1].', '0.3.0 and 0.4.0'],
  ['Who wrote Hamlet?', 'Shakespeare.\nGENERAL', '0.3.0 and 0.4.0'],
] as const;
const replies = [
  ...rightAnswers,
  ['How high is the rent of the lease?', 'The rent is 1,200,000 euros a month [1].'],
];

function reply({ text: prompt, results }: ToolPrompt) {
  if (prompt.includes('{"plan"')) return { text: '{"plan":{"action":"answer"}}' };
  const known = replies.find(([question]) => prompt.includes(question));
  if (known !== undefined) return { text: known[1] };
  const call =
    '<function=query_table><parameter=file>van-hire.xlsx</parameter><parameter=sql>SELECT sum(Amount) FROM t</parameter></function>';
  return {
    text:
      results.length === 0
        ? `I will add them up.\n${call}`
        : `It cost 8740 ${/\[\d+\]/.exec(results[0]!)![0]}.`,
  };
}

let shop: Workshop;
let owner: Awaited<ReturnType<typeof startOwner>>;

beforeAll(async () => {
  shop = await openWorkshop([{}], { scripts: { clerk: reply } });
  const folder = writeFiles(join(shop.folder, 'office'), { 'lease.md': lease });
  cpSync(join(import.meta.dirname, '../documents/tables/van-hire.xlsx'), join(folder, 'van-hire.xlsx'));
  owner = await startOwner(await shop.mesh.attach(0, 'office'), join(shop.folder, 'owner'), { folder });
  await shop.start('clerk', { can: 'Answers questions', model: shop.model('clerk') });
});

afterAll(async () => {
  await owner.stop();
  await shop.stop();
});

const ask = (question: string) => shop.ampmesh(['ask', question], { node: 0 }).ended;

test('right answers exit with 0, also when they are asked at once in one folder', async () => {
  const ended = await Promise.all(rightAnswers.map(([question]) => ask(question)));
  expect(ended.map(({ exitCode, stdout, stderr }) => [exitCode === 0 || stderr, stdout.slice(0, 6)])).toEqual(
    rightAnswers.map(([, answer]) => [true, answer.slice(0, 6)]),
  );
});

test('a wrong scale exits with 1', async () =>
  expect(await ask('How high is the rent of the lease?')).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('(unsupported)'),
  }));

test('the rows that a query left out are named below the answer', async () =>
  expect(await ask('What did van hire cost in total?')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^It cost 8740 \[1\].*van-hire\.xlsx: 80 rows of 120 left out/s),
  }));
