/** `npm run soak`: plays fresh seeds until it is stopped. The README has its options. */
import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { drawPlan } from './plans/draw-plan.ts';
import { failedPlans, failedPrograms } from './plans/failed-plans.ts';
import type { Plan } from './plans/plan.ts';
import { shrinkPlan } from './plans/shrink-plan.ts';
import { type Breaches, playPlan } from './play-plan.ts';

const seedsPerReport = 100;

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: String(randomInt(1e6, 2e9)) },
    count: { type: 'string', default: 'Infinity' },
    minutes: { type: 'string', default: 'Infinity' },
    tries: { type: 'string', default: '100' },
    replay: { type: 'string' },
    shrink: { type: 'string' },
  },
});

/** A seed, the name of a failed plan, or a file with one such line. */
function findPlan(name: string): Plan {
  if (/^\d+$/.test(name)) return drawPlan(Number(name));
  if (existsSync(name)) return JSON.parse(readFileSync(name, 'utf8')).plan;

  const stored = [...failedPlans, ...failedPrograms].find((failed) => failed.name === name);
  if (stored === undefined) throw new Error(`"${name}" is no seed, no file and no failed plan.`);
  return stored.plan;
}

function report(name: string, breaches: Breaches): void {
  for (const [rule, detail] of breaches) console.log(`FAILED ${name}: ${rule}: ${detail}`);
  if (breaches.size > 0) process.exitCode = 1;
}

/** Prints a line for `failed-plans.jsonl`. */
async function shrink(plan: Plan, [rule]: Iterable<string>): Promise<void> {
  if (rule === undefined || Number(values.tries) === 0) return;

  const stillFails = async (smaller: Plan) => (await playPlan(smaller)).has(rule);
  const smallest = await shrinkPlan(plan, stillFails, Number(values.tries));
  console.log(JSON.stringify({ name: `seed ${plan.seed}: ${rule}`, plan: smallest }));
}

async function soak(first: number, count: number, minutes: number): Promise<void> {
  const untilMs = Date.now() + minutes * 60_000;
  let playedCount = 0;
  let failedCount = 0;

  function printProgress(): void {
    const { user, system } = process.cpuUsage();
    const cpuSeconds = ((user + system) / 1e6 / playedCount).toFixed(2);
    console.log(`${playedCount} seeds from ${first}: ${failedCount} failed, ${cpuSeconds} CPU-seconds each`);
  }

  console.log(`Playing seeds from ${first}.`);
  while (playedCount < count && Date.now() < untilMs) {
    const plan = drawPlan(first + playedCount++);
    const breaches = await playPlan(plan);

    if (breaches.size > 0) {
      failedCount += 1;
      report(`seed ${plan.seed}`, breaches);
      console.log(`  npm run soak -- --replay ${plan.seed}`);
      await shrink(plan, breaches.keys());
    }
    if (playedCount % seedsPerReport === 0) printProgress();
  }
  if (playedCount % seedsPerReport !== 0) printProgress();
}

if (values.replay !== undefined) {
  const plan = findPlan(values.replay);
  console.log(JSON.stringify(plan));
  report(values.replay, await playPlan(plan, console.log));
} else if (values.shrink !== undefined) {
  const plan = findPlan(values.shrink);
  const breaches = await playPlan(plan);
  report(values.shrink, breaches);
  await shrink(plan, breaches.keys());
} else {
  await soak(Number(values.from), Number(values.count), Number(values.minutes));
}
