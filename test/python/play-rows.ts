/** Declares the tests of a table whose rows a Python player plays under pytest. `ROW` selects rows by a regular expression. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ampmesh } from '../harness/integration-mesh.ts';
import { openSharedVenv } from './venv.ts';

interface PlayedRow {
  readonly name: string;
  check(played: never): void;
}

/**
 * The player reads the file `ROWS`, and writes `INDEX.json` beside it for each row.
 * @param toFile makes that file's content from the rows
 */
export function playRowsInPython(
  player: string,
  rows: readonly PlayedRow[],
  toFile: (chosen: readonly PlayedRow[]) => unknown = (chosen) => chosen,
): void {
  const chosen = rows
    .map((row, index) => ({ ...row, index }))
    .filter(({ name }) => new RegExp(process.env.ROW ?? '').test(name));
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-rows-'));
  let ended: { code?: number; stdout: string };

  beforeAll(async () => {
    const { python } = await openSharedVenv();
    const file = join(folder, 'rows.json');
    writeFileSync(file, JSON.stringify(toFile(chosen)));

    const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
    const words = [
      '-B',
      '-m',
      'pytest',
      '-q',
      '--tb=short',
      '--show-capture=no',
      '-p',
      'no:cacheprovider',
      command,
    ];
    const init = { cwd: folder, env: { ...process.env, ROWS: file } };
    ended = await promisify(execFile)(python, [...words, player], init).catch((error) => error);
  }, 1_800_000);
  afterAll(() => rmSync(folder, { recursive: true }));

  test('no handler raises an error that nobody gets', () => {
    expect(ended.code, ended.stdout).toBeUndefined();
  });

  test.each(chosen.map((row) => [row.name, row] as const))('%s', (_, row) => {
    const file = join(folder, `${row.index}.json`);
    expect(existsSync(file)).toBe(true);
    row.check(JSON.parse(readFileSync(file, 'utf8')) as never);
  });
}
