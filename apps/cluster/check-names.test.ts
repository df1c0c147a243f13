import { expect, test } from 'vitest';
import { refuseOtherClusters, refuseTakenNames } from './check-names.ts';
import type { NamedPlan } from './cluster-plan.ts';

const code = { sha256: 'new', names: ['agent host', 'skill discuss'] };
const job = { id: '1', invitation: '1' };
const ended = { id: '1', state: 'TIMEOUT' };
const refusal = expect.objectContaining({ code: 'AMP-1502' });

const checkBeside = (more: Partial<NamedPlan>) => () =>
  refuseOtherClusters(code, [
    { name: 'first', add: [], set: [], env: [], hosts: [], code: { ...code, sha256: 'old' }, ...more },
  ]);

test.each<[string, Partial<NamedPlan>]>([
  ['a job', { slurm: 1, job }],
  ['a further job to come', { slurm: 1, ended, resubmit: 1 }],
  ['SSH hosts', { hosts: ['gpu1'] }],
])('other code with the same names is refused beside a cluster with %s', (_, plan) => {
  expect(checkBeside(plan)).toThrow(refusal);
});

test.each<[string, Partial<NamedPlan>]>([
  ['has the same code', { slurm: 1, job, code }],
  ['has other names', { slurm: 1, job, code: { sha256: 'old', names: ['skill fold'] } }],
  ['is down', { slurm: 1, resubmit: 1 }],
  ['has had its last job', { slurm: 1, ended }],
])('a cluster that %s takes no names', (_, plan) => {
  expect(checkBeside(plan)).not.toThrow();
});

test('the names of a deployment or of a running agent are refused too', () => {
  expect(() => refuseTakenNames(code, [{ name: 'skill discuss', by: 'shop' }])).toThrow(refusal);
  expect(() => refuseTakenNames(code, [{ name: 'skill fold', by: 'shop' }])).not.toThrow();
});
