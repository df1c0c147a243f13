/**
 * Every node answers as if compaction did not exist, and traffic returns to idle. Each history is played without
 * compaction, and then with tiny thresholds. Even seeds have a retention of ten seconds, and seeds 1 and 2 of every four
 * have their views on disk. The long tier, or `AMPMESH_TEST_SEEDS=100`, plays that many seeds of each profile.
 * `AMPMESH_TEST_STEPS` shortens the histories.
 *
 * Every node also answers as if all acknowledged writes had been made at one node. Those histories move running agents, and
 * their reference is computed on paper. Odd seeds have the tiny thresholds.
 */
import { expect, test } from 'vitest';
import { defaultThresholds } from '../../../node/runtime/graph/index.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import type { Answers } from './answers.ts';
import { type Profile, playHistory, profiles } from './history.ts';
import { importRelease } from './import-release.ts';
import { movingProfiles, playMovingHistory } from './moving-history.ts';

const never = {
  ...defaultThresholds,
  writesMin: Infinity,
  overdueWritesMin: Infinity,
  shortEpochsMin: Infinity,
};
const eager = {
  writesMin: 16,
  overdueWritesMin: 4,
  liveShareMax: 0.9,
  shortWrites: 4,
  shortEpochsMin: 4,
  recheckMs: 1_000,
  catchUpMs: 3_000,
};

const seedCount = Number(process.env.AMPMESH_TEST_SEEDS ?? (isLong ? 100 : 4));
const seeds = Array.from({ length: seedCount }, (_, at) => readFirstSeed(1) + at);
/** A multiple of 4. */
const steps = Number(process.env.AMPMESH_TEST_STEPS ?? 200);
const tried: readonly Profile[] = seedCount > 4 ? profiles : ['all'];

function listDifferences(place: string, found: Answers = {}, expected: Answers = {}): string[] {
  const show = (value: unknown) => String(value).slice(0, 40);
  return Object.keys({ ...found, ...expected })
    .filter((key) => found[key] !== expected[key])
    .map((key) => `${key} on ${place}: ${show(found[key])}, not ${show(expected[key])}`);
}

test.each(seeds.flatMap((seed) => tried.map((profile) => ({ profile, seed }))))(
  'compaction changes no answer: $profile, seed $seed',
  async ({ profile, seed }) => {
    const history = { profile, seed, steps };
    const retentionMs = seed % 2 === 0 ? 10_000 : 0;
    const isOnDisk = [1, 2].includes(seed % 4);
    const expected = await playHistory({ ...history, thresholds: never, retentionMs: 0, isOnDisk: false });
    const found = await playHistory({ ...history, thresholds: eager, retentionMs, isOnDisk });

    const places = new Set([...expected.answers.keys(), ...found.answers.keys()]);
    const copy = found.answers.get('the local copy');
    const source = found.answers.get('the node of the copy');
    const differences = [
      ...listDifferences('the copy, unlike its node', copy, source).filter((line) =>
        line.startsWith('claim'),
      ),
      ...found.last.flatMap((answers, node) => listDifferences(`node ${node}`, answers, expected.last[0])),
      ...[...places].flatMap((place) =>
        listDifferences(place, found.answers.get(place), expected.answers.get(place)),
      ),
    ];
    const wrong = differences.filter((line) => retentionMs === 0 || !line.startsWith('retracted'));

    expect(wrong.slice(0, 6)).toEqual([]);
    expect(found.isInStep).toBe(true);
    expect(found.idleBytes).toBeLessThan(2 * expected.idleBytes);
    expect(expected.checkpointCount).toBe(0);
    expect(found.checkpointCount).toBeGreaterThan(steps < 200 ? 0 : 5);
  },
);

const lastRelease = await importRelease('0.13.0');
const movingSeeds = seedCount > 4 ? seeds : seeds.slice(0, 2);

test.each(movingSeeds.flatMap((seed) => movingProfiles.map((profile) => ({ profile, seed }))))(
  'a move loses no acknowledged write: $profile, seed $seed',
  async ({ profile, seed }) => {
    const thresholds = seed % 2 === 1 ? eager : defaultThresholds;
    const isOnDisk = [1, 2].includes(seed % 4);
    const { differences, claimCount } = await playMovingHistory({
      profile,
      seed,
      thresholds,
      isOnDisk,
      lastRelease,
    });

    expect(differences.slice(0, 6)).toEqual([]);
    expect(claimCount).toBeGreaterThan(5);
  },
);
