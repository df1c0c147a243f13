/**
 * Simulates task sharing by stigmergy, without messages. All agents see the same task list and, except in the `memory`
 * arm, each other's finished work. An agent deposits a trace when it takes a task, and picks the task with the weakest
 * trace. Traces replicate through the knowledge graph. The ablations use no traces or randomly placed ones; in
 * `memory`, an agent picks at random and remembers only its own work.
 * @see Grassé 1959; Bonabeau, Dorigo and Theraulaz 1999 (task sharing by marks)
 */

import { claimEdit } from '../../../crdt/index.ts';
import { strengthAt } from '../../../crdt/traces/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { type LightWorld, SharedMemory } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

type TracesScenario = FewAgents & {
  readonly tasks: number;
  readonly workMs: number;
  readonly halfLifeMs: number;
  readonly traces: 'on' | 'off' | 'random' | 'memory';
  readonly deathShare?: number;
};

/** The trace strength from which a task counts as taken: one deposit, at most one half-life old. */
const takenFrom = strengthAt({ amount: 1, halfLifeMs: 1, at: 0 }, 1);
/** An agent that finds all tasks taken retries after this share of the mean work time. */
const waitShare = 0.1;
/** Time limit of a run, as a multiple of the makespan with perfect sharing. */
const tolerance = 20;

export const tracesModel: ScenarioModel = {
  name: 'traces',
  about:
    'agents that divide tasks through fading traces (crdt/traces), compared with no traces or random traces',
  keys: {
    agents: {
      ...required(integer(1, 60)),
      note: 'the number of agents; each has its own replica of the traces',
    },
    tasks: required(integer(1, 1000)),
    ...networkKeys,
    workMs: {
      ...required(number(1)),
      note: 'the mean duration of a task; durations are exponentially distributed',
    },
    halfLifeMs: { ...required(number(100)), note: 'the time in which a trace fades to half its strength' },
    traces: required({ type: 'text', oneOf: ['on', 'off', 'random', 'memory'] }),
    deathShare: {
      ...optional(share),
      note: 'the share of agents that crash during their first task and leave its trace behind',
    },
  },
  metrics: {
    makespanMs: 'time until every task was done at least once, virtual ms',
    doubleWork: 'repeated starts per task (0 if no task was started twice)',
    wastedMs: 'time per agent spent on tasks that another agent had already taken, ms',
    waitedMs: 'time per agent spent waiting although a task was free, ms',
    speedup: 'total duration of all tasks ÷ duration of the run',
    packetsPerTask: 'packets on the wire per task',
  },
  check: checkFaults,
  run: (settings: TracesScenario, seed) => new TraceRun(settings, seed).run(),
};

class TraceRun {
  readonly #scenario: TracesScenario;
  readonly #world: LightWorld;
  readonly #memory: SharedMemory;
  readonly #random: RandomStream;
  readonly #works: readonly number[];
  /** Ground truth, regardless of what the agents know. */
  readonly #done: boolean[];
  readonly #underWay: number[];
  /** The tasks that each agent knows to be finished. */
  readonly #known: readonly Set<number>[];
  readonly #dying: ReadonlySet<number>;
  readonly #counts = { started: 0, done: 0, wastedMs: 0, waitedMs: 0 };

  constructor(scenario: TracesScenario, seed: number) {
    this.#scenario = scenario;
    const { agents, tasks } = scenario;
    this.#world = openWorld(scenario, seed);
    this.#random = this.#world.random.split('tasks');
    this.#works = Array.from({ length: tasks }, () => this.#random.exponential(scenario.workMs));
    this.#done = this.#works.map(() => false);
    this.#underWay = this.#works.map(() => 0);
    this.#known = Array.from({ length: agents }, () => new Set<number>());
    const order = this.#random.shuffle(Array.from({ length: agents }, (_, i) => i));
    this.#dying = new Set(order.slice(0, Math.round(agents * (scenario.deathShare ?? 0))));
    this.#memory = new SharedMemory(this.#world, {
      onChange: (agent, changes) => {
        if (scenario.traces === 'memory') return;
        for (const { key } of changes) {
          if (key.startsWith('e/done-')) this.#known[agent]!.add(Number(key.slice(7)));
        }
      },
    });
  }

  run(): RunResult {
    const { agents, tasks, workMs } = this.#scenario;
    const world = this.#world;
    // Agents join at random times within one mean task duration.
    for (let agent = 0; agent < agents; agent++) {
      world.after(agent, this.#random.unit() * workMs, () => this.#choose(agent));
    }
    const total = this.#works.reduce((sum, ms) => sum + ms, 0);
    world.run((tolerance * total) / agents + tolerance * workMs, () => this.#counts.done === tasks);
    const { started, wastedMs, waitedMs } = this.#counts;
    if (this.#counts.done < tasks) world.censored.push('makespanMs');
    return world.finish({
      makespanMs: world.elapsedMs,
      doubleWork: started / tasks - 1,
      wastedMs: wastedMs / agents,
      waitedMs: waitedMs / agents,
      speedup: total / world.elapsedMs,
      packetsPerTask: world.packetCount / tasks,
    });
  }

  #choose(agent: number): void {
    const open = this.#works.flatMap((_, task) => (this.#known[agent]!.has(task) ? [] : [task]));
    if (open.length === 0) return;
    const marks = this.#sense(agent);
    const strength = (task: number) => marks.get(task) ?? 0;
    const least = Math.min(...open.map(strength));
    if (least >= takenFrom) return this.#wait(agent);
    const best = open.filter((task) => strength(task) <= least);
    this.#take(agent, best[this.#random.below(best.length)]!);
  }

  #wait(agent: number): void {
    const waitMs = waitShare * this.#scenario.workMs;
    const isNeedless = this.#works.some((_, task) => !this.#done[task] && this.#underWay[task] === 0);
    if (isNeedless) this.#counts.waitedMs += waitMs;
    this.#world.after(agent, waitMs, () => this.#choose(agent));
  }

  #take(agent: number, task: number): void {
    const world = this.#world;
    this.#counts.started++;
    this.#underWay[task]!++;
    const isDouble = this.#done[task] || this.#underWay[task]! > 1;
    world.log.note(world.elapsedMs, 'take', { agent, task, isDouble });
    this.#mark(agent, task);
    if (this.#dying.has(agent)) {
      world.after(agent, this.#works[task]! / 2, () => {
        this.#underWay[task]!--;
        world.crash(agent);
      });
      return;
    }
    world.after(agent, this.#works[task]!, () => {
      this.#underWay[task]!--;
      if (isDouble) this.#counts.wastedMs += this.#works[task]!;
      if (!this.#done[task]) this.#counts.done++;
      this.#done[task] = true;
      this.#known[agent]!.add(task);
      this.#write(agent, claimEdit(`done-${task}`, { type: 'solution', text: `review of task ${task}` }));
      this.#choose(agent);
    });
  }

  #mark(agent: number, task: number): void {
    const { traces, tasks, halfLifeMs } = this.#scenario;
    if (traces === 'off' || traces === 'memory') return;
    const marked = traces === 'random' ? this.#random.below(tasks) : task;
    const { traces: view, author } = this.#memory.agents[agent]!;
    const deposit = { location: `tasks/${marked}`, kind: 'taken', amount: 1, halfLifeMs };
    this.#write(agent, view.deposit(author, deposit, this.#world.nowMs));
  }

  #write(agent: number, edit: ReturnType<typeof claimEdit>): void {
    if (edit.ok) this.#memory.agents[agent]!.write([edit.value]);
  }

  /** The trace strength of each task in this agent's replica. */
  #sense(agent: number): ReadonlyMap<number, number> {
    const { traces } = this.#scenario;
    if (traces === 'off' || traces === 'memory') return new Map();
    const found = this.#memory.agents[agent]!.traces.sense('tasks/', this.#world.nowMs, true);
    return new Map(found.map(({ location, amount }) => [Number(location.slice('tasks/'.length)), amount]));
  }
}
