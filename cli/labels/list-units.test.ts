import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { listUnits } from './list-units.ts';
import { readEdits } from './read-edits.ts';

const folder = mkdtempSync(join(tmpdir(), 'units-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function list(name: string, content: string, columns?: readonly string[]) {
  writeFileSync(join(folder, name), content);
  const units = await listUnits([join(folder, name)], { kind: 'line', columns, note: () => undefined });
  return units.map((unit) => `${unit.place.split(', ')[1]} ${'text' in unit && unit.text}`);
}

const costs = 'Costs in March\n\nitem,owner,cost\nPaper,Ann,10\nInk,Bo,25\nDesk,Cy,300\nTotal,,335\n';

test('a title and a total are no items, and only the chosen columns are read', async () => {
  expect(await list('costs.csv', costs, ['Item', 'cost'])).toEqual([
    'row 4 item: Paper; cost: 10',
    'row 5 item: Ink; cost: 25',
    'row 6 item: Desk; cost: 300',
  ]);
  await expect(list('costs.csv', costs, ['price'])).rejects.toMatchObject({ code: 'AMP-1502' });
  await expect(list('costs.txt', costs, ['item'])).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('a single column keeps all its rows, although each has a comma', async () => {
  expect(await list('one.csv', 'text\nHello, it fails\nHi, add export\nWell, it is slow\n')).toEqual([
    'row 2 Hello, it fails',
    'row 3 Hi, add export',
    'row 4 Well, it is slow',
  ]);
});

test.each(['many.txt', 'many.csv'])('%s with millions of lines is refused', async (name) => {
  await expect(list(name, 'a\n'.repeat(10_000_000))).rejects.toThrow('at most 20,000');
});

test('a column that a person added follows its row, and so does the correction of a file', async () => {
  writeFileSync(join(folder, 'job.json'), '{}');
  writeFileSync(
    join(folder, 'labels.csv'),
    'item,text,label,checked,voted,question,owner\nline 1,slow,bug,,bug,Kind?,Ann\na.txt,add it,feature,,bug,Kind?,Bo\n',
  );
  const edits = await readEdits(folder, { text: 'Kind?' });
  expect(
    edits.appendColumns([
      ['item', 'text'],
      ['line 1', 'new'],
      ['line 2', 'slow'],
    ]),
  ).toEqual([
    ['item', 'text', 'owner'],
    ['line 1', 'new', ''],
    ['line 2', 'slow', 'Ann'],
  ]);
  expect(edits.correct({ item: 'a.txt', file: 0, text: 'add it' })).toMatchObject({ result: 'feature' });
});
