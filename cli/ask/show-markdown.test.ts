import { expect, test } from 'vitest';
import { showMarkdown } from './show-markdown.ts';

const onScreen = (text: string, columns = 40) => showMarkdown(text, { isTTY: true, columns });

test('Markdown is written to a pipe unchanged', () => {
  expect(showMarkdown('# `unit\\_price`', {})).toBe('# `unit\\_price`');
});

test('a terminal shows text without Markdown syntax, except in code', () => {
  expect(onScreen('**unit\\_price** of `a\\_b` &lt; [that](x.svg)')).toBe(
    'unit_price of a\\_b < that (x.svg)',
  );
});

test('list items are numbered and wrap with a hanging indent', () => {
  const list = '1. a long sentence about the south and its sales\n1. b';
  expect(onScreen(list, 30)).toBe('1. a long sentence about the\n   south and its sales\n2. b');
});

test('a table fits the screen, and nothing in it is cut off', () => {
  const long = 'parts/statistics/a-rather-long-file-name-without-any-space.csv';
  const shown = onScreen(`| file | 名前 |\n| --- | ---: |\n| ${long} | 東京都千代田区東京都千代田区 |`);
  expect(Math.max(...shown.split('\n').map((line) => line.length))).toBeLessThanOrEqual(40);
  const columns = shown.split('\n').map((line) => line.split('│').map((cell) => cell.trim()));
  expect(columns.map((row) => row[1] ?? '').join('')).toBe(`file${long}`);
  expect(columns.map((row) => row[2] ?? '').join('')).toBe('名前東京都千代田区東京都千代田区');
});

test('a terminal without a size gets the default width', () => {
  expect(onScreen('Two words', 0)).toBe('Two words');
});
