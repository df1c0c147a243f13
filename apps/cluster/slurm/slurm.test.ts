/** How the output of Slurm's commands is read. A script stands in for each command. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Slurm } from './slurm.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-slurm-'));
afterAll(() => rmSync(folder, { recursive: true }));

const script = `#!/bin/sh
echo "$*" > "$PATH/arguments"
echo "$OUTPUT"
echo "$ERROR" >&2
[ -z "$ERROR" ]
`;
for (const name of ['sbatch', 'squeue', 'scontrol']) {
  writeFileSync(join(folder, name), script, { mode: 0o755 });
}

const job = { id: '42' };
const printing = (...lines: readonly string[]) => new Slurm({ PATH: folder, OUTPUT: lines.join('\n') });
const failing = (error: string) => new Slurm({ PATH: folder, ERROR: error });

const running = 'RUNNING|None|gpu[01-02]|1:30:00|2027-01-08T12:00:00';
const pending = 'PENDING|Resources||UNLIMITED|N/A';
const completed = 'COMPLETED|None|cpu01|0:00|2027-01-08T12:00:00';

test.each([
  [
    'a running job has its machines',
    [running],
    { hasEnded: false, nodes: 'gpu[01-02]', timeLeft: '1:30:00' },
  ],
  ['a pending job has a reason', [pending], { hasEnded: false, reason: 'Resources', startsAt: undefined }],
  ['a completed job has ended', [completed], { hasEnded: true, state: 'COMPLETED', nodes: '' }],
  ['the name of a cluster is no job', ['CLUSTER: north', completed], { hasEnded: true }],
  ['a heterogeneous job runs if any component does', [pending, running], { state: 'RUNNING' }],
  [
    'a heterogeneous job has not ended while one component runs',
    [completed, running],
    { hasEnded: false, state: 'RUNNING', nodes: 'gpu[01-02]' },
  ],
  ['a heterogeneous job ends with its last component', [completed, completed], { hasEnded: true }],
])('%s', async (_, lines, state) => {
  expect(await printing(...lines).readState(job)).toMatchObject(state);
});

test('a job that Slurm has forgotten has ended', async () => {
  const slurm = failing('slurm_load_jobs error: Invalid job id specified');
  expect(await slurm.readState(job)).toMatchObject({ hasEnded: true, state: undefined });
});

test('an outage of Slurm is an error, and not the end of a job', async () => {
  const slurm = failing('slurm_load_jobs error: Unable to contact slurm controller');
  await expect(slurm.readState(job)).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('the id of a job is found among the lines of a wrapper', async () => {
  expect(await printing('You have 100 hours left', '42').submit('job.sh', '')).toEqual(job);
  await expect(printing('Welcome').submit('job.sh', '')).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('a command about a job on another cluster names that cluster', async () => {
  const submitted = await printing('42;north').submit('job.sh', '--clusters north');

  expect(await printing('JobId=42 Requeue=1 Restarts=2').countRestarts(submitted)).toBe(2);
  expect(readFileSync(join(folder, 'arguments'), 'utf8')).toBe('--clusters=north show job 42\n');
});
