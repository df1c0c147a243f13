/**
 * Adds users, questions, events, long waits, and shared queues and locks to a drawn program. It draws its own numbers, so
 * each seed keeps its plain program.
 */
import { Draw, type Program, type Step } from './draw-program.ts';

/** Longer than a default deadline, and long enough to suspend a durable run. */
const longMs = 90_000;
const thinCount = 2;

export function withRequests(program: Program): Program {
  const draw = new Draw(program.seed + 0x5eed_0000, program.profile);
  // Under a written `concurrency`, a handler that calls while it holds a lock may deadlock.
  const sharesWork = draw.chance(0.5);

  function drawLeaf(): Step {
    const leaf = draw.pick<Step>([
      { op: 'who' },
      { op: 'who' },
      { op: 'ask', ms: draw.pick([100, 1200]) },
      { op: 'show' },
      { op: 'llm', count: 1, ms: 200 },
    ]);
    return sharesWork && draw.chance(0.7) ? { op: draw.pick(['queue', 'queue', 'lock']), of: [leaf] } : leaf;
  }

  function addLeaves(step: Step): Step {
    if (step.of !== undefined) return { ...step, of: step.of.map(addLeaves) };
    return draw.chance(0.7) ? { op: 'seq', of: [drawLeaf(), step] } : step;
  }

  /** Only durable runs below durable runs may wait for long. */
  function drawWaiting(): Step {
    const wait = draw.pick<Step>([
      { op: 'wait', ms: longMs },
      { op: 'ask', ms: longMs },
    ]);
    const rest: Step = { op: 'seq', of: [drawLeaf(), { op: 'llm', count: 3, ms: 200 }] };
    const inner: Step = {
      op: 'keyed',
      of: [{ op: 'seq', of: [{ op: 'seq', of: [drawLeaf(), wait] }, rest] }],
    };
    const middle: Step = { op: 'keyed', budget: draw.pick([undefined, 2, 9]), of: [inner] };
    return { op: 'keyed', of: [middle] };
  }

  const jobs = program.jobs.map((job) => ({ ...job, body: addLeaves(job.body) }));
  // That profile writes its timeouts, so a wait would hold a place.
  if (program.profile !== 'slow' && draw.chance(0.4)) jobs.push({ atMs: 3_000, body: drawWaiting() });

  const agents = program.agents.map((agent) => ({
    ...agent,
    hasDefaultLimit: sharesWork,
    isScoped: draw.chance(0.6),
  }));
  return { ...program, agents, jobs, hasRequests: true };
}

/** Thin agents have no replicas, and outlive their simulated machine. So the faults hit the other agents. */
export function withThinAgents(program: Program): Program {
  const agents = program.agents.map((agent, at) =>
    at < thinCount ? { ...agent, nodes: at, hasOnMessage: false, isScoped: true, isThin: true } : agent,
  );
  const faults = program.faults.map((fault) => ({
    ...fault,
    target: thinCount + (fault.target % thinCount),
  }));
  return { ...program, agents, faults };
}
