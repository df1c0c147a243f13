/** A fixed range of seeds, and every plan that has ever failed. `npm run soak` plays fresh seeds. */
import { expect, test } from 'vitest';
import { isGate, listSeeds } from '../tiers.ts';
import { drawPlan, withThinAgents } from './plans/draw-plan.ts';
import { failedPlans, failedPrograms } from './plans/failed-plans.ts';
import type { Plan } from './plans/plan.ts';
import { playPlan } from './play-plan.ts';

async function expectNoBreach(plan: Plan, advice?: string): Promise<void> {
  expect(Object.fromEntries(await playPlan(plan)), advice).toEqual({});
}

test.each(listSeeds(1, isGate ? 40 : 200))('seed %i keeps the guarantees', (seed) =>
  expectNoBreach(drawPlan(seed), `npm run soak -- --replay ${seed}`),
);

const stored = [...failedPlans, ...(isGate ? [] : failedPrograms)];

test.each(stored.map(({ name, plan }) => [name, plan] as const))('%s', (name, plan) =>
  expectNoBreach(plan, `npm run soak -- --replay "${name}"`),
);

test.skipIf(isGate).each(failedPrograms)('$name, with thin agents', ({ plan }) =>
  expectNoBreach(withThinAgents(plan)),
);
