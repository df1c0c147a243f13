/** Which files are inputs, and what replacing a file of results leaves behind. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listInputFiles, writeResults } from './index.ts';

function makeFolder(...names: string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of names) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), 'old', { mode: 0o600 });
  }
  return folder;
}

test.each([
  ['', ['a-2.csv', 'a-10.csv', 'deep/b.jsonl.gz'], 2],
  ['*.csv', ['a-2.csv', 'a-10.csv'], 0],
  ['**/*.jsonl*', ['_temporary/c.jsonl', 'deep/b.jsonl.gz'], 0],
  ['README.md', ['README.md'], 0],
])('the source "%s" names %j', (source, expected, noteCount) => {
  const folder = makeFolder(
    ...['a-10.csv', 'a-2.csv', 'deep/b.jsonl.gz', 'README.md'],
    ...['_SUCCESS', '_temporary/c.jsonl', '.cache/d.csv', 'out/part-00001.jsonl'],
  );
  const notes: string[] = [];
  const files = listInputFiles(join(folder, source), {
    out: join(folder, 'out'),
    onNote: (note) => notes.push(note),
  });

  expect(files.map((file) => relative(folder, file))).toEqual(expected);
  expect(notes).toHaveLength(noteCount);
});

test('a folder of plain texts has only inputs, and a pattern without a match is refused', () => {
  const folder = makeFolder('a.txt', 'b');
  const onNote = () => expect.unreachable();

  expect(listInputFiles(folder, { onNote })).toHaveLength(2);
  expect(() => listInputFiles(join(folder, '*.csv'), { onNote })).toThrow(
    expect.objectContaining({ code: 'AMP-1502' }),
  );
});

test.each(['out.jsonl', 'out.parquet'])('%s keeps its mode', async (name) => {
  const folder = makeFolder(name);
  await writeResults(join(folder, name), [{ number: 1, input: 'a', state: 'done', tries: 1 }]);

  expect(readFileSync(join(folder, name), 'utf8')).not.toBe('old');
  expect(statSync(join(folder, name)).mode & 0o777).toBe(0o600);
  expect(readdirSync(folder)).toEqual([name]);
});

test('Ctrl-C during a write leaves the old file, and no draft', async () => {
  const folder = makeFolder('out.jsonl');
  const program = `
    const { replaceFile } = await import(${JSON.stringify(new URL('replace-file.ts', import.meta.url))});
    await replaceFile('out.jsonl', () => new Promise(() => setInterval(console.log, 10)));`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { cwd: folder });
  await once(child.stdout, 'data');
  expect(readdirSync(folder)).toHaveLength(2);

  child.kill('SIGINT');
  expect(await once(child, 'exit')).toEqual([null, 'SIGINT']);
  expect(readdirSync(folder)).toEqual(['out.jsonl']);
  expect(readFileSync(join(folder, 'out.jsonl'), 'utf8')).toBe('old');
});

test('a folder of several formats gets a note, whose pattern names the most frequent one', () => {
  const folder = makeFolder('a.csv', 'b.parquet', 'deep/c.parquet');
  const notes: string[] = [];
  const list = (source: string) =>
    listInputFiles(source, { onNote: (note) => notes.push(note) }).map((file) => relative(folder, file));

  expect(list(folder)).toEqual(['a.csv', 'b.parquet', 'deep/c.parquet']);
  const [, pattern] = notes[0]!.split('"');
  expect(list(pattern!)).toEqual(['b.parquet', 'deep/c.parquet']);
});
