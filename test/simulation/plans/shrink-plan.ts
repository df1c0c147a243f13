/** Makes a failing plan smaller, one removal at a time. */
import { type Plan, workloadNames } from './plan.ts';
import type { Step } from './program.ts';

/** Returns a plan that still fails, and from which nothing more can be removed, or the smallest one after `triesMax`. */
export async function shrinkPlan(
  first: Plan,
  stillFails: (plan: Plan) => Promise<boolean>,
  triesMax: number,
): Promise<Plan> {
  let plan = first;
  // The search goes on where it has last succeeded, because earlier removals mostly fail again.
  let at = 0;
  let failedCount = 0;

  for (let tries = 0; tries < triesMax; tries++) {
    const smaller = [...listSmallerPlans(plan)];
    if (failedCount >= smaller.length) break;

    const candidate = smaller[at % smaller.length]!;
    if (await stillFails(candidate)) {
      plan = candidate;
      failedCount = 0;
    } else {
      at += 1;
      failedCount += 1;
    }
  }
  return plan;
}

/** The large removals come first. */
function* listSmallerPlans(plan: Plan): Generator<Plan> {
  const { program, batch, workflow, durableRuns, tasks, writes } = plan;

  for (const name of [...workloadNames, 'model'] as const) {
    if (plan[name]) yield { ...plan, [name]: undefined };
  }
  for (const faults of listShorter(plan.faults)) yield { ...plan, faults };
  if (plan.clocks.length > 0) yield { ...plan, clocks: [] };

  if (program) {
    for (const jobs of listShorter(program.jobs)) yield { ...plan, program: { ...program, jobs } };
    for (const [at, job] of program.jobs.entries()) {
      for (const body of listSmallerSteps(job.body)) {
        yield { ...plan, program: { ...program, jobs: program.jobs.with(at, { ...job, body }) } };
      }
    }
  }
  if (batch) {
    for (const operations of listShorter(batch.operations)) {
      yield { ...plan, batch: { ...batch, operations } };
    }
    if (batch.budget) yield { ...plan, batch: { ...batch, budget: undefined } };
    for (const inputs of listShorter(batch.inputs)) {
      if (inputs.length > 0) yield { ...plan, batch: { ...batch, inputs } };
    }
  }
  if (workflow && workflow.steps.length > 1) {
    yield { ...plan, workflow: { ...workflow, steps: workflow.steps.slice(0, -1) } };
  }
  if (durableRuns) {
    for (const calls of listShorter(durableRuns.calls)) {
      yield { ...plan, durableRuns: { ...durableRuns, calls } };
    }
  }
  if (tasks) {
    for (const fewer of listShorter(tasks.tasks)) yield { ...plan, tasks: { ...tasks, tasks: fewer } };
  }
  if (writes) for (const fewer of listShorter(writes)) yield { ...plan, writes: fewer };
}

/** Without each half, and then without each item. */
function* listShorter<Item>(items: readonly Item[]): Generator<Item[]> {
  for (const size of items.length > 3 ? [Math.ceil(items.length / 2), 1] : [1]) {
    for (let at = 0; at < items.length; at += size) yield items.toSpliced(at, size);
  }
}

function* listSmallerSteps(step: Step): Generator<Step> {
  const { of = [] } = step;
  yield* of;
  if (step.budget !== undefined) yield { ...step, budget: undefined };

  for (const [at, inner] of of.entries()) {
    if (inner.op !== 'nop') yield { ...step, of: of.with(at, { op: 'nop' }) };
    for (const smaller of listSmallerSteps(inner)) yield { ...step, of: of.with(at, smaller) };
  }
}
