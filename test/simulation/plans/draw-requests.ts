/** Adds users, questions, events, long waits, and shared queues and locks to a drawn program. */
import type { RandomStream } from '../../../sim/clock/random.ts';
import type { Program, Step } from './program.ts';

/** Longer than a default deadline, and long enough to suspend a durable run. */
const longMs = 90_000;

export function withRequests(random: RandomStream, program: Program): Program {
  // Under a written `concurrency`, a handler that calls while it holds a lock may deadlock.
  const sharesWork = random.chance(0.5);

  function drawLeaf(): Step {
    const leaf = random.pick<Step>([
      { op: 'who' },
      { op: 'who' },
      { op: 'ask', ms: random.pick([100, 1200]) },
      { op: 'show' },
      { op: 'llm', count: 1, ms: 200 },
    ]);
    return sharesWork && random.chance(0.7)
      ? { op: random.pick(['queue', 'queue', 'lock'] as const), of: [leaf] }
      : leaf;
  }

  function addLeaves(step: Step): Step {
    if (step.of !== undefined) return { ...step, of: step.of.map(addLeaves) };
    return random.chance(0.7) ? { op: 'seq', of: [drawLeaf(), step] } : step;
  }

  /** Only durable runs below durable runs may wait for long. */
  function drawWaiting(): Step {
    const wait = random.pick<Step>([
      { op: 'wait', ms: longMs },
      { op: 'ask', ms: longMs },
    ]);
    const rest: Step = { op: 'seq', of: [drawLeaf(), { op: 'llm', count: 3, ms: 200 }] };
    const inner: Step = {
      op: 'keyed',
      of: [{ op: 'seq', of: [{ op: 'seq', of: [drawLeaf(), wait] }, rest] }],
    };
    const middle: Step = { op: 'keyed', budget: random.pick([undefined, 2, 9]), of: [inner] };
    return { op: 'keyed', of: [middle] };
  }

  const jobs = program.jobs.map((job) => ({ ...job, body: addLeaves(job.body) }));
  // That profile writes its timeouts, so a wait would hold a place.
  if (program.profile !== 'slow' && random.chance(0.15)) jobs.push({ atMs: 3_000, body: drawWaiting() });

  const agents = program.agents.map((agent) => ({
    ...agent,
    hasDefaultLimit: sharesWork,
    isScoped: random.chance(0.6),
  }));
  return { ...program, agents, jobs, hasRequests: true };
}
