/**
 * No request's work runs under another request's user, budget, listener or journal, in TypeScript, thin and Python agents.
 * The long tier, or `AMPMESH_TEST_SEEDS=300`, plays that many seeds in each.
 */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { playRowsInPython } from '../../../python/play-rows.ts';
import { isGate, isLong, readFirstSeed } from '../../../tiers.ts';
import { checkHistory } from './check-history.ts';
import { drawProgram, profiles } from './draw-program.ts';
import { withRequests, withThinAgents } from './draw-requests.ts';
import { playProgram } from './play-program.ts';
import { readHistory, type WrittenHistory } from './read-history.ts';

const usualCount = isGate ? 2 : 12;
const length = Number(process.env.AMPMESH_TEST_SEEDS ?? (isLong ? 300 : usualCount));
/** A replica retires during a vote, a task or an offer, a budget's holder moves, a participant leaves or stalls, or a part fails. */
const pastFailures = isGate
  ? []
  : [
      10_090, 20_055, 20_201, 20_205, 20_235, 20_295, 30_031, 30_065, 30_137, 30_274, 31_059, 31_067, 31_108,
      31_160, 31_169, 31_211, 32_296, 33_047, 33_118, 33_137, 34_044, 34_175,
    ];
const seeds = [...Array.from({ length }, (_, at) => readFirstSeed(10_000) + at), ...pastFailures];
const rows = [...new Set(seeds)].map((seed) => {
  const program = withRequests(drawProgram(seed, profiles[seed % profiles.length]!));
  return { name: `seed ${seed}, ${program.profile}`, program };
});

describe.each([
  ['TypeScript', rows],
  ['thin', rows.map((row) => ({ ...row, program: withThinAgents(row.program) }))],
])('%s', (_, own) => {
  test.each(own.map(({ name, program }) => [name, program] as const))('%s', async (_, program) => {
    const { breaches, actions } = await playProgram(program);
    expect(Object.fromEntries(breaches)).toEqual({});
    expect(actions.length).toBeGreaterThan(1);
  });
});

describe('Python', () => {
  const checked = rows.map((row) => ({
    ...row,
    check(written: WrittenHistory): void {
      const history = readHistory(row.program, written);
      checkHistory(history);
      expect(Object.fromEntries(history.breaches)).toEqual({});
      expect(history.actions.length).toBeGreaterThan(1);
    },
  }));
  playRowsInPython(join(import.meta.dirname, 'play_programs.py'), checked);
});
