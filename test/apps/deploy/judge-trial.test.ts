/** The rules of "The trial of a new version" in docs/reference/deployments.md. */
import { expect, test } from 'vitest';
import { judgeProbation, judgeTrial, type TrialVerdict } from '../../../apps/deploy/host/judge-trial.ts';
import type { Probation, ReplicaReport } from '../../../apps/deploy/host/reports.ts';
import { release, replicaOf } from './sample-reports.ts';

type Counts = Partial<ReplicaReport>;
const dayMs = 86_400_000;

function skillOf(done: number, failed: number, name = 'price') {
  return { agent: 'shop', name, done, failed, open: 0, oldestMs: 0, recent: { done, failed } };
}

/** The replica's other calls hide this skill's failures in the totals. */
const withSkill = (done: number, failed: number): Counts => ({
  done: 1_000,
  failed,
  skills: [skillOf(done, failed)],
});

function summarize(verdict: TrialVerdict | undefined): string {
  return verdict?.do === 'pass' && verdict.probation ? 'probation' : (verdict?.do ?? 'wait');
}

test.each<[string, string, fresh: Counts, old?: Counts]>([
  ['time left', 'wait', { done: 30, runningMs: 9_999 }],
  ['a replica that still starts', 'wait', { state: 'starting' }],
  ['30 ended calls', 'pass', { done: 29, failed: 1 }],
  ['29 ended calls', 'probation', { done: 29, open: 1 }],
  ['no call', 'probation', {}],
  ['only a call that hangs', 'wait', { open: 1 }],
  ['one crash', 'reject', { done: 30, crashCount: 1 }],
  ['a replica that cannot start', 'reject', { state: 'failing' }],
  ['only a failure, at its end', 'reject', { failed: 1 }],
  ['only two failures, before its end', 'wait', { failed: 2, runningMs: 1 }],
  ['clearly more failures, before its end', 'reject', { done: 5, failed: 5, runningMs: 1 }],
  ['as many failures as before', 'pass', { done: 15, failed: 15 }, { done: 50, failed: 50 }],
  ['failures after a version that never worked', 'pass', { failed: 5 }, { failed: 1 }],
  ['a failure after a version that had no call', 'reject', { failed: 1 }, {}],
  ['one skill that is clearly worse', 'reject', withSkill(5, 5)],
  ['one skill that is as bad as before', 'pass', withSkill(5, 5), withSkill(50, 50)],
  [
    'one skill that is as bad as the totals of 0.6.0',
    'pass',
    withSkill(5, 5),
    { done: 50, failed: 50, skills: undefined },
  ],
  ['a flaky skill that has only failed three times', 'reject', withSkill(0, 3), withSkill(50, 50)],
  ['that skill, before its end', 'wait', { ...withSkill(0, 3), runningMs: 1 }, withSkill(50, 50)],
  ['a skill that never worked', 'pass', withSkill(0, 3), withSkill(0, 1)],
  ['a skill in doubt', 'wait', { ...withSkill(0, 2), runningMs: 29_999 }],
  ['a skill in doubt for three times as long', 'probation', { ...withSkill(0, 2), runningMs: 30_000 }],
])('a trial with %s: %s', (_, verdict, fresh, old = { done: 100 }) => {
  expect(summarize(judgeTrial(replicaOf(fresh), [replicaOf(old)], release))).toBe(verdict);
});

test('a trial of 0 s waits for no call, and has no probation', () => {
  expect(judgeTrial(replicaOf({ open: 1 }), [], { ...release, trialMs: 0 })).toEqual({
    do: 'pass',
    version: 2,
  });
});

test.each([
  [3, [2, 1]],
  [12, [11, 10, 9, 8, 7, 6, 5, 4, 3, 2]],
])('of %i old skills, a probation keeps the sums of at most ten that failed most', (length, kept) => {
  const skills = Array.from({ length }, (_, at) => skillOf(5, at, `s${at}`));
  const old = replicaOf({ done: 100, failed: 70, skills });

  expect(judgeTrial(replicaOf(), [old, old], release)).toHaveProperty('probation', {
    version: 2,
    done: 200,
    failed: 140,
    skills: kept.map((at) => ({ name: `shop/s${at}`, done: 10, failed: 2 * at })),
  });
});

const flaky = { skills: [{ name: 'shop/price', done: 50, failed: 50 }] };

test.each<[string, string, replicas: Counts[], old?: Partial<Probation>]>([
  ['29 calls', 'wait', [{ done: 15 }, { done: 14 }]],
  ['30 calls', 'pass', [{ done: 15 }, { done: 14, failed: 1 }]],
  ['almost a day', 'wait', [{ runningMs: dayMs - 1 }]],
  ['a day on one host', 'pass', [{ runningMs: dayMs }, {}]],
  ['a crash', 'wait', [{ crashCount: 1, state: 'failing' }]],
  ['two failures', 'wait', [{ failed: 2 }]],
  ['three failures', 'reject', [{ failed: 2 }, { failed: 1 }]],
  ['three failures after a flaky version', 'wait', [{ failed: 3 }], { failed: 100 }],
  ['a skill in doubt', 'wait', [withSkill(0, 2)]],
  ['a skill that works on another host', 'pass', [withSkill(0, 2), withSkill(9, 0)]],
  ['a skill that is clearly worse', 'reject', [withSkill(5, 5)]],
  ['a skill that is as bad as before', 'pass', [withSkill(5, 5)], flaky],
  ['a flaky skill that has only failed three times', 'reject', [withSkill(0, 2), withSkill(0, 1)], flaky],
])('a probation with %s: %s', (_, verdict, replicas, old = {}) => {
  const probation = { version: 2, done: 100, failed: 0, skills: [], ...old };
  expect(summarize(judgeProbation(replicas.map(replicaOf), probation))).toBe(verdict);
});

/** A replica with one skill, of whose failures `external` arose elsewhere. */
const withExternal = (done: number, failed: number, external: number, more = {}): ReplicaReport =>
  replicaOf({ done, failed, runningMs: 10_000, skills: [{ ...skillOf(done, failed), external, ...more }] });
const carts = (version: number, isStored: boolean) => ({ state: { name: 'carts', version, isStored } });
const afterSoundVersion: Probation = { version: 2, done: 1_000, failed: 0, skills: [] };

test.each<[string, string, ReplicaReport, Probation['states']?]>([
  ['an outage after a success', 'wait', withExternal(1, 40, 40)],
  ['an outage, and then enough calls', 'pass', withExternal(30, 8, 8)],
  ['only missed deadlines or failures of its provider', 'reject', withExternal(0, 3, 3)],
  ['own failures beside an outage', 'reject', withExternal(5, 10, 5)],
  ['failures after it has stored a newer state', 'pass', withExternal(1, 8, 0, carts(2, true))],
  ['failures before it has stored one', 'reject', withExternal(0, 8, 0, carts(2, false))],
  [
    'a state that the old code reads too',
    'reject',
    withExternal(1, 8, 0, carts(2, true)),
    [{ name: 'carts', version: 2 }],
  ],
])('a probation with %s gives %s', (_, verdict, replica, states) => {
  expect(summarize(judgeProbation([replica], { ...afterSoundVersion, ...(states && { states }) }))).toBe(
    verdict,
  );
});

test.each<[string, string, fresh: ReplicaReport, old: ReplicaReport]>([
  ['an outage that the old version has too', 'probation', withExternal(2, 8, 8), withExternal(1_000, 8, 8)],
  [
    'stalls that the old version has too',
    'probation',
    withExternal(2, 3, 3, { stallsMs: [3_000, 3_000, 3_000] }),
    withExternal(1_000, 1, 1, { stallsMs: [3_000] }),
  ],
  ['timeouts that only it has', 'reject', withExternal(2, 8, 8), withExternal(1_000, 0, 0)],
  [
    'a newer stored state',
    'pass',
    withExternal(1, 8, 0, carts(3, true)),
    withExternal(9, 0, 0, carts(2, true)),
  ],
  ['the same state', 'reject', withExternal(1, 8, 0, carts(2, true)), withExternal(0, 0, 0, carts(2, false))],
])('a trial with %s gives %s', (_, verdict, fresh, old) => {
  expect(summarize(judgeTrial(fresh, [old], release))).toBe(verdict);
});

const stalled = (ms: number, more = {}) => withExternal(1, 5, 5, { stallsMs: Array(5).fill(ms), ...more });

test.each<[string, string, fresh: ReplicaReport[], old: ReplicaReport]>([
  ['only quick successes', 'reject', [stalled(3_000)], withExternal(99, 0, 0)],
  [
    'a success in half of that time',
    'reject',
    [stalled(3_000, { longestMs: 1_500 })],
    withExternal(99, 0, 0),
  ],
  ['a slower success', 'wait', [stalled(3_000, { longestMs: 1_501 })], withExternal(99, 0, 0)],
  [
    'a slow success of another replica',
    'wait',
    [stalled(3_000), withExternal(1, 0, 0, { longestMs: 5_000 })],
    withExternal(99, 0, 0),
  ],
  [
    'a slow success of the old version',
    'wait',
    [stalled(3_000)],
    withExternal(99, 0, 0, { longestMs: 5_000 }),
  ],
  [
    'such a stall of the old version',
    'wait',
    [stalled(3_000)],
    withExternal(99, 1, 1, { stallsMs: [3_000] }),
  ],
  [
    'a slow success of another skill',
    'reject',
    [stalled(3_000)],
    withExternal(99, 0, 0, { name: 'report', longestMs: 5_000 }),
  ],
])('on probation, stalls of 3 s after %s give %s', (_, verdict, fresh, old) => {
  const passed = judgeTrial(withExternal(1, 0, 0), [old], release);
  if (passed?.do !== 'pass') expect.unreachable();
  expect(summarize(judgeProbation(fresh, passed.probation!))).toBe(verdict);
});

test('a probation keeps the versions of the old states', () => {
  const verdict = judgeTrial(withExternal(1, 0, 0), [withExternal(9, 0, 0, carts(2, false))], release);
  expect(verdict).toMatchObject({ probation: { states: [{ name: 'carts', version: 2 }] } });
});
