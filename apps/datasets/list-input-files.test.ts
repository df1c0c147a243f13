import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listInputFiles } from './list-input-files.ts';

function listFolder(...names: string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-inputs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of names) writeFileSync(join(folder, name), '');

  const notes: string[] = [];
  const list = (source: string) =>
    listInputFiles(source, { onNote: (note) => notes.push(note) }).map((path) => basename(path));
  return { files: list(folder), notes, list };
}

test('a folder of one format is read in order, without a note', () => {
  expect(listFolder('10.parquet', '2.parquet', '_SUCCESS')).toMatchObject({
    files: ['2.parquet', '10.parquet'],
    notes: [],
  });
});

test('a folder of several formats gets a note, whose pattern names the most frequent one', () => {
  const { files, notes, list } = listFolder('a.csv', 'b.parquet', 'c.parquet');
  expect(files).toEqual(['a.csv', 'b.parquet', 'c.parquet']);

  const [, pattern] = notes[0]!.split('"');
  expect(list(pattern!)).toEqual(['b.parquet', 'c.parquet']);
});

test('a file that is no data is named and left out, unless there is no other', () => {
  expect(listFolder('README.md', 'a.csv')).toMatchObject({
    files: ['a.csv'],
    notes: [expect.stringContaining('README.md')],
  });
  expect(listFolder('a.md').files).toEqual(['a.md']);
});
