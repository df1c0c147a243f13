/** The agents of a job model: their skills, speeds and sequential work queues. */
import type { RandomStream } from '../../../../sim/clock/random.ts';
import type { LightWorld } from '../../../../sim/light/index.ts';
import { type JobPart, skills } from './job-plan.ts';

/** The relative speed of work outside an agent's two skills. This is an assumption. */
const strangerSpeed = 0.6;
/** The standard deviation of the logarithm of agents' speeds. This is an assumption. */
const speedSigma = 0.2;

export class Crew {
  readonly world: LightWorld;
  /** Agent time spent: work, planning, handling, thinking about bids. */
  costMs = 0;

  readonly #speeds: readonly number[];
  readonly #freeAtMs: number[];

  constructor(world: LightWorld, random: RandomStream) {
    this.world = world;
    // The first agent has average speed, because it is the requester, the sequential worker and the supervisor.
    this.#speeds = world.dids.map((_, i) => (i === 0 ? 1 : Math.exp(speedSigma * random.normal())));
    this.#freeAtMs = world.dids.map(() => world.nowMs);
  }

  /**
   * Each agent has two skills, so three agents cover all six. The first agent has all skills, and every agent has
   * `anything`.
   */
  hasSkill(agent: number, skill: string): boolean {
    if (skill === 'anything') return true;
    const own = (agent * 2) % skills.length;
    return agent === 0 || skills[own] === skill || skills[own + 1] === skill;
  }

  durationOf(agent: number, { skill, workMs }: Pick<JobPart, 'skill' | 'workMs'>): number {
    return workMs / (this.#speeds[agent]! * (this.hasSkill(agent, skill) ? 1 : strangerSpeed));
  }

  /** How long until the agent could begin something new. */
  waitOf(agent: number): number {
    return Math.max(0, this.#freeAtMs[agent]! - this.world.nowMs);
  }

  /** Queues work for an agent, and calls `action` when it is finished. */
  occupy(agent: number, durationMs: number, action: () => void): void {
    const { world } = this;
    this.costMs += durationMs;
    this.#freeAtMs[agent] = Math.max(world.nowMs, this.#freeAtMs[agent]!) + durationMs;
    world.after(agent, this.#freeAtMs[agent]! - world.nowMs, action);
  }

  /** Up to `count` agents with a skill, searching cyclically from `from`. Falls back to agent 0. */
  listSkilled(skill: string, from: number, count: number): readonly number[] {
    const all = this.world.dids.length;
    const found: number[] = [];
    for (let i = 0; i < all && found.length < count; i++) {
      const agent = 1 + ((from + i) % Math.max(1, all - 1));
      if (agent < all && this.hasSkill(agent, skill)) found.push(agent);
    }
    return found.length > 0 ? found : [0];
  }
}
