import { expect, test } from 'vitest';
import { charts } from '../charts.ts';
import { textFile } from '../work.ts';

const table = textFile(
  'shop.csv',
  'text/csv',
  'shop,units,price\nPorto,3,2.5\nFaro,10,3\nPorto,4,2.5\nFaro,1,4\nBraga,2,1\n',
);

test.each([
  ['make a bar chart of units per shop', 'Total units by shop'],
  ['draw the average units of each shop', 'Mean units by shop'],
  ['chart the price per shop', 'Mean price by shop'],
])('%s: the requested chart comes first', async (intent, caption) => {
  const { markdown } = await charts.work({ intent, attachments: [table], contributions: [], concerns: [] });
  expect(/!\[([^\]]*)\]/.exec(markdown)?.[1]).toBe(caption);
});
