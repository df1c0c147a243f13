/** The plans that have ever failed. Each line of their files has a name and a plan. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plan } from './plan.ts';

export interface NamedPlan {
  readonly name: string;
  readonly plan: Plan;
}

function readPlans(file: string): NamedPlan[] {
  const lines = readFileSync(join(import.meta.dirname, file), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line));
}

/** These are not shrunk, and thin and Python agents play them too. In them, a replica retires, a budget's holder moves, or a participant stalls. */
export const failedPrograms = readPlans('failed-programs.jsonl');

export const failedPlans = readPlans('failed-plans.jsonl');
