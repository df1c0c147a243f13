import { expect, test } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import { mergePlan, type UpFlags } from './merge-plan.ts';

const flagsOf = (given: Partial<UpFlags> = {}) =>
  partial<UpFlags>({ name: 'lab', add: [], set: [], env: [], label: [], ...given });

const first = flagsOf({ serve: 'vllm serve small', gpus: '2', env: ['HF_HOME'], unconfined: true });
const before = mergePlan(undefined, ['gpu1'], first);

test('a run without flags keeps the plan of the last run', () => {
  expect(before).toMatchObject({ serve: 'vllm serve small', gpus: 2, env: ['HF_HOME'], isUnconfined: true });
  expect(mergePlan(before, [], flagsOf())).toEqual(before);
});

test('a flag replaces only its own value', () => {
  const plan = mergePlan(before, [], flagsOf({ env: ['LANG'], unconfined: false }));
  expect(plan).toEqual({ ...before, env: ['LANG'], isUnconfined: false });
});

test('--no-serve stops serving the model of the last run', () => {
  const plan = mergePlan(before, [], flagsOf({ serve: false }));
  expect(plan).toEqual({ ...before, serve: undefined, gpus: undefined });
});

test('new hosts join the earlier ones, and only the named hosts get a label', () => {
  const { hosts, labels } = mergePlan(before, ['gpu2'], flagsOf({ label: ['role=db'] }));
  expect({ hosts, labels }).toEqual({ hosts: ['gpu1', 'gpu2'], labels: { gpu2: ['role=db'] } });
});

test.each<[string, string[], Partial<UpFlags>]>([
  ['a cluster without machines', [], {}],
  ['SSH hosts together with Slurm', ['gpu1'], { slurm: '2' }],
  ['a job of no machines', [], { slurm: '0' }],
  ['--install with Slurm', [], { slurm: '2', install: true }],
  ['--resubmit without Slurm', ['gpu1'], { resubmit: '1' }],
  ['a longer grace than Slurm can give', [], { slurm: '2', grace: '19h' }],
  ['--gpus without --serve', ['gpu1'], { gpus: '1' }],
  ['a label without hosts', [], { slurm: '2', label: ['role=db'] }],
  ['deployments on serve-only hosts', ['gpu1'], { serveOnly: true, allowDeploy: true }],
])('the plan refuses %s', (_, hosts, flags) => {
  expect(() => mergePlan(undefined, hosts, flagsOf(flags))).toThrow(
    expect.objectContaining({ code: 'AMP-1502' }),
  );
});
