import { test } from 'vitest';
import { realEngine } from '../../../sim/consensus/engine.ts';
import { livenessScenarios, safetyScenarios } from './scenarios.ts';

for (const { name, play } of [...safetyScenarios, ...livenessScenarios]) {
  test(name, () => play(realEngine));
}
