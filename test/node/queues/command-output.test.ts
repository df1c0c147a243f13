import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runCommand } from '../../../apps/host/member-process.ts';
import { saveResultFiles } from '../../../apps/host/task-files.ts';
import { createProgram } from '../../../cli/main.ts';
import type { Agent } from '../../../client.ts';
import type { TaskShown } from '../../../protocol/queue/task-record.ts';

function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-output-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

test.each([
  ['\\377\\376', 'fffe', /2 bytes are in the result file "stdout"/],
  ['\\377\\376a\\000', 'fffe6100', /^a$/],
  ['\\037\\213\\010\\000\\000\\000', '1f8b08000000', /6 bytes are in the result file "stdout"/],
])('output that is not UTF-8 keeps its bytes: %s', async (format, hex, result) => {
  const out = createFolder();
  const init = { line: '', out, outName: '$TASK_OUT', signal: new AbortController().signal };
  expect(await runCommand(['printf', format], init)).toMatch(result);
  expect(readFileSync(join(out, 'stdout'), 'hex')).toBe(hex);
});

test.each([
  ['echo 2 tests failed; exit 1', 'it ended with exit code 1: 2 tests failed'],
  ['echo progress; echo no disk >&2; exit 1', 'it ended with exit code 1: no disk'],
])('a failure quotes stderr, or else stdout: %s', async (script, message) => {
  const init = { line: '', out: createFolder(), outName: '$TASK_OUT', signal: new AbortController().signal };
  await expect(runCommand(['sh', '-c', script], init)).rejects.toMatchObject({ message });
});

test("backslashes in a task's value make no subfolders", async () => {
  const out = createFolder();
  const agent = { blobs: { get: async () => Buffer.from('x') } } as unknown as Agent;
  const task = { queue: 'bin', input: { value: 'M\\374ller\\n' }, result: { files: [{ name: 'stdout' }] } };
  const [path] = await saveResultFiles(agent, task as unknown as TaskShown, out);
  expect(relative(out, path!)).toMatch(/^bin\/M_374ller_n-\w{10}\/stdout$/);
});

test.each(['queue serve slug tr -d x', 'agent run tr -d x'])('"%s" hints at the missing --', async (line) => {
  const words = line.split(' ');
  const program = await createProgram(words[0]);
  const command = program.commands
    .flatMap((command) => command.commands)
    .find((command) => command.name() === words[1])!;
  let said = '';
  command.configureOutput({ writeErr: (text) => (said += text) });
  await expect(program.parseAsync(words, { from: 'user' })).rejects.toMatchObject({
    code: 'commander.unknownOption',
  });
  expect(said).toContain('put -- before');
});
