import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { bin as command } from '../harness/command.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-set-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('`--set` replaces an invalid default, and its own value is still checked', async () => {
  writeFileSync(
    join(folder, 'study.yaml'),
    'name: study\nquestion: Why?\nmodel: peers\nparameters: { members: unset }\nseeds: 1\npeers: $members\nworkload: { questionsPerSecond: 1 }\nphases: { bootMs: 2000, runMs: 2000, settleMs: 10000 }',
  );
  const run = (...flags: string[]) =>
    promisify(execFile)(
      process.execPath,
      [command, 'sim', 'run', 'study.yaml', '--json', '-j', '1', ...flags],
      { cwd: folder },
    );
  const { stdout } = await run('--set', 'members=4');
  expect(JSON.parse(stdout)).toMatchObject({ runCount: 1, points: [{ point: { members: 4 } }] });
  await expect(run()).rejects.toThrow('AMP-1902');
  await expect(run('--set', 'members=many')).rejects.toThrow('AMP-1902');
});
