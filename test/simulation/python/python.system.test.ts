/** Python agents play programs, and the checks of TypeScript judge them. `AMPMESH_TEST_SEEDS` sets the number of seeds. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { playRowsInPython } from '../../python/play-rows.ts';
import { isGate, isLong, listSeeds } from '../../tiers.ts';
import { drawLostMachinePlan } from '../plans/draw-plan.ts';
import { failedPrograms } from '../plans/failed-plans.ts';
import { checkHistory } from '../programs/check-history.ts';
import { readHistory, type WrittenHistory } from './read-history.ts';

const usualCount = isGate ? 2 : 12;
const drawn = listSeeds(1, isLong ? 300 : usualCount).map((seed) => ({
  name: `seed ${seed}`,
  plan: drawLostMachinePlan(seed),
}));

const rows = [...drawn, ...(isGate ? [] : failedPrograms)].map(({ name, plan }) => ({
  name,
  program: { ...plan.program, seed: plan.seed, faults: plan.faults },

  check(written: WrittenHistory): void {
    const breaches: string[] = [];
    const history = readHistory(plan, written, (rule, detail) => breaches.push(`${rule}: ${detail}`));
    checkHistory(history);

    expect(breaches).toEqual([]);
    expect(history.actions.length).toBeGreaterThan(1);
  },
}));

playRowsInPython(join(import.meta.dirname, 'play_programs.py'), rows);
