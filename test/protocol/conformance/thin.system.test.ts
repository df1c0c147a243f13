/** `ampmesh conformance` for bids, ballots, thinking and cancellation. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bin } from '../../harness/command.ts';

function runKit(file: string, fault: readonly string[], ...flags: string[]): Promise<object> {
  const words = [
    bin,
    'conformance',
    '--json',
    ...flags,
    '--',
    process.execPath,
    join(import.meta.dirname, file),
    ...fault,
  ];
  return new Promise((resolve) =>
    execFile(process.execPath, words, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, ...JSON.parse(stdout || JSON.stringify({ stderr })) }),
    ),
  );
}

test('a thin agent that thinks about its bid for 4 s passes every rule', async () => {
  const report = await runKit('thin.ts', []);

  expect(report).toMatchObject({ code: 0, role: 'thin', untested: [] });
  expect(report).toHaveProperty('passed', expect.arrayContaining(['F1', 'F2', 'T1', 'T2', 'T3']));
});

test.each([
  ['bids-late', 'F1'],
  ['invents-option', 'F2'],
  ['overspends', 'T2'],
  ['drops-cancelled', 'T3'],
  ['forgets-identity', 'C4'],
])('a thin agent with the fault %s breaks rule %s', async (fault, rule) => {
  expect(await runKit('thin.ts', [fault], '--timeout', '15s')).toMatchObject({ code: 99, broken: { rule } });
});

test('with --team, a skill of amp.v1.json must bid, and its agent must vote', async () => {
  const report = await runKit('skills.ts', [], '--team', '--skill', 'first', '--input', '{"text":"a b"}');

  expect(report).toMatchObject({ code: 99, passed: expect.arrayContaining(['F1']), broken: { rule: 'F2' } });
});
