/** Draws the workloads beside programs. Each lasts about as long as the time in which the faults begin. */
import type { RandomStream } from '../../../sim/clock/random.ts';
import { times } from './draw-program.ts';
import type { BatchPlan, DurableRunsPlan, GraphWrite, TasksPlan, WorkflowPlan } from './plan.ts';
import type { Placement } from './program.ts';

const spanMs = 12_000;
const operationKinds = ['retry', 'resize', 'raiseCalls', 'raiseTokens', 'cancel', 'follow'] as const;

/** A plan's JSON leaves out what is false. */
const sometimes = (random: RandomStream, share: number) => random.chance(share) || undefined;

export function drawBatch(random: RandomStream, nodes: Placement): BatchPlan {
  const timeoutMs = random.chance(0.15) ? 10_000 : undefined;
  const brokenShare = random.pick([0, 0, 0.2]);
  const inputs = times(3 + random.below(8), () => ({
    second: random.pick([undefined, undefined, 'llm', 'call'] as const),
    restMs: random.chance(timeoutMs ? 0.2 : 0.015) ? 2 * (timeoutMs ?? 20_000) : random.below(5_000),
    isBroken: sometimes(random, brokenShare),
    isLarge: sometimes(random, 0.02),
  }));
  const budget = {
    calls: random.pick([1_000, 2 + random.below(inputs.length)]),
    tokens: random.pick([5_000_000, 5_000_000, 2_000, 200]),
  };

  return {
    nodes,
    atMs: random.below(3_000),
    skill: random.pick(['pay', 'pay', 'read', 'count'] as const),
    inputs,
    concurrency: random.pick([2, 4, 16]),
    budget: random.chance(0.6) ? budget : undefined,
    timeoutMs,
    operations: times(random.pick([0, 0, 2, 5]), () => ({
      afterMs: random.pick([0, 300, 4_000]),
      kind: random.pick(operationKinds),
    })),
  };
}

export function drawWorkflow(random: RandomStream, nodes: Placement): WorkflowPlan {
  const steps = times(3 + random.below(4), (at) => ({
    kind: random.pick(['ask', 'ask', 'call'] as const),
    after: [at - 1, at - 2].filter((earlier) => earlier >= 0 && random.chance(0.75)),
    llmCalls: random.below(4),
    ms: random.below(3_000),
  }));

  return {
    nodes,
    atMs: random.below(3_000),
    steps,
    failingStep: random.chance(0.3) ? random.below(steps.length) : undefined,
    budgetTokens: random.pick([undefined, 5_000_000, 60 + random.below(150)]),
    cancelAfterMs: random.chance(0.15) ? random.below(spanMs) : undefined,
  };
}

export function drawDurableRuns(random: RandomStream, nodes: Placement): DurableRunsPlan {
  const keyCount = random.pick([1, 3, 6]);
  const failingShare = random.pick([0, 0.15]);
  const calls = times(5 + random.below(10), () => ({
    atMs: random.below(spanMs),
    key: `k${random.below(keyCount)}`,
    how: random.pick(['call', 'call', 'call', 'submit', 'live', 'read'] as const),
    ms: random.pick([0, 50, 400, 1_500]),
    hasUndo: sometimes(random, 0.5),
    throws: sometimes(random, failingShare),
    timeoutMs: random.chance(failingShare) ? 100 + random.below(3_000) : undefined,
  }));
  return { nodes, calls };
}

export function drawTasks(random: RandomStream, nodes: Placement): TasksPlan {
  const tasks = times(3 + random.below(6), () => ({
    afterMs: random.below(3_000),
    ms: random.pick([0, 400, 3_000]),
    key: random.pick([undefined, 'ordered']),
    failsOnce: sometimes(random, 0.1),
  }));
  return { nodes, tasks };
}

export function drawWrites(random: RandomStream): GraphWrite[] {
  return times(4 + random.below(8), () => ({
    atMs: random.below(spanMs),
    by: random.below(2),
    subject: random.pick([undefined, 'pump', 'valve']),
  }));
}
