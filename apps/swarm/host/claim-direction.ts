/** Keeps two workers from trying the same idea at the same time. */
import { createWordSimilarity } from '../../../node/internal.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { readTrails, type Swarm } from '../client/index.ts';
import type { EditTask } from './describe-task.ts';

/** Rewordings mostly lie above it, and different changes to the same thing mostly below. */
const similarityMin = 0.8;
/** The embedding also confuses some ideas, so in the end the worker decides. */
const refusalsMax = 2;
const traceMin = 0.5;

const running = new WeakMap<Swarm, Map<EditTask, string>>();
/** Directions that this member's workers have given up or finished, whose traces remain. */
const ended = new WeakMap<Swarm, Set<string>>();
let similarity: ReturnType<typeof createWordSimilarity> | undefined;

function isSame(first: string, other: string): boolean {
  similarity ??= createWordSimilarity();
  return first === other || similarity(first, other) >= similarityMin;
}

export function openDirections(task: EditTask) {
  const { swarm } = task;
  const here = running.get(swarm) ?? new Map<EditTask, string>();
  const old = ended.get(swarm) ?? new Set<string>();
  running.set(swarm, here);
  ended.set(swarm, old);
  let refusalCount = 0;
  function release(): void {
    if (here.has(task)) old.add(here.get(task)!);
    here.delete(task);
  }
  return {
    release,
    /** Returns the direction of another worker that is too close, or else takes `wanted`. */
    async claim(wanted: string): Promise<string | undefined> {
      const direction = oneLine(wanted, 100);
      const traces = readTrails(await swarm.sense(), 'direction');
      release();
      // A trace without an attempt belongs to a worker that is still busy.
      const finished = new Set([...old, ...swarm.view.attempts.map((attempt) => attempt.direction)]);
      const remote = [...traces].flatMap(([name, { tried }]) =>
        tried >= traceMin && !finished.has(name) ? name : [],
      );
      const taken = [...here.values(), ...remote].find((other) => isSame(direction, other));
      if (taken !== undefined && refusalCount++ < refusalsMax) return taken;
      here.set(task, direction);
      return undefined;
    },
  };
}
