/**
 * Runs one job in four ways with the same agents: sequentially, through a central supervisor, by independent agents,
 * and by a mesh that uses a contract net. Makespan, quality, message count and cost follow from the task
 * graph, the latencies and the agents' queues.
 */

import type { RandomStream } from '../../../sim/clock/random.ts';
import type { LightWorld } from '../../../sim/light/index.ts';
import { fourRegions, measureKm, type PeerPlaces } from '../../../sim/network/places.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, required, share } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';
import { Contract } from './job/contract.ts';
import { Crew } from './job/job-crew.ts';
import { type JobPart, type JobPlan, planApp, planRegions } from './job/job-plan.ts';

const arms = ['sequential', 'independent', 'supervisor', 'mesh'] as const;

type JobScenario = FewAgents & {
  readonly job: 'app' | 'regions';
  readonly modules: number;
  readonly arm: (typeof arms)[number];
  readonly handleMs: number;
  readonly bidders: number;
  readonly bidWindowMs: number;
  readonly bidThinkMs: number;
  readonly conventionShare: number;
};

/** The number of possible conventions on which an app's modules must agree. */
const conventionCount = 4;

export const jobModel: ScenarioModel = {
  name: 'job',
  about:
    'one job done in four ways: by a single agent, under a supervisor, by independent agents, and by bidding in a mesh',
  keys: {
    agents: {
      ...required(integer(2, 2000)),
      note: 'the number of agents; the first agent requests the job, and is the supervisor in the arm `supervisor`',
    },
    ...networkKeys,
    job: required({ type: 'text', oneOf: ['app', 'regions'] }),
    modules: {
      ...required(integer(0, 1000)),
      note: 'the number of modules in the job `app`; 0 means one module per five agents',
    },
    arm: required({ type: 'text', oneOf: arms }),
    handleMs: {
      ...required(number(0)),
      note: 'the mean time that the supervisor needs to assign one part or to read one result',
    },
    bidders: {
      ...required(integer(1, 64)),
      note: 'the number of agents that are asked to bid for each part',
    },
    bidWindowMs: required(number(1)),
    bidThinkMs: { ...required(number(0)), note: 'the time that an agent needs to prepare one bid' },
    conventionShare: {
      ...required(share),
      note: 'the probability that an independent agent chooses the usual design convention, so that its modules fit the others',
    },
  },
  metrics: {
    makespanMs: 'time from the request until the last part is done, virtual ms',
    speedup: 'time that a single agent needs ÷ time that the job took',
    quality: 'share of modules that follow the most common design convention, 0 to 1',
    messages: 'messages sent',
    messagesPerPart: 'messages per part',
    costMs: 'time that all agents spent on work, planning, supervision and bids, ms',
    costOverWork: 'time that all agents spent ÷ time that a single agent needs',
    hubOverhead: 'relative increase of the job’s duration caused by the supervisor’s handling time',
  },
  check: checkFaults,
  run(scenario: JobScenario, seed) {
    const free =
      scenario.arm === 'supervisor'
        ? new JobRun({ ...scenario, handleMs: 0 }, seed).run().metrics.makespanMs
        : undefined;
    return new JobRun(scenario, seed).run(free);
  },
};

/** One run of the job model. Agent 0 requests the job and does its final part. */
class JobRun {
  readonly #scenario: JobScenario;
  readonly #world: LightWorld;
  readonly #crew: Crew;
  readonly #random: RandomStream;
  readonly #plan: JobPlan;
  readonly #done = new Set<number>();
  readonly #begun = new Set<number>();
  readonly #contracts = new Map<string, Contract>();
  /** The convention chosen for each module. */
  readonly #conventions: number[];
  readonly #orderedUntilMs: number[] = [];
  #isOver = false;

  constructor(scenario: JobScenario, seed: number) {
    this.#scenario = scenario;
    const { agents, job, modules } = scenario;
    this.#world = openWorld(scenario, seed, { places: spread(agents) });
    this.#random = this.#world.random.split('job');
    this.#crew = new Crew(this.#world, this.#random.split('crew'));
    this.#plan =
      job === 'regions'
        ? planRegions()
        : planApp(modules > 0 ? modules : Math.max(1, Math.round(agents / 5)));
    this.#conventions = Array.from({ length: this.#plan.moduleCount }, () => 0);
    this.#world.log.name(0, scenario.arm === 'supervisor' ? 'supervisor' : 'requester');
    for (let agent = 0; agent < agents; agent++) {
      this.#world.settle(agent, { hear: (message) => this.#hear(message.type, message) });
    }
  }

  run(makespanOfFreeHub?: number): RunResult {
    const { parts } = this.#plan;
    const alone = parts.reduce((sum, part) => sum + part.workMs, 0);
    const { arm } = this.#scenario;
    if (arm === 'sequential') this.#doAll(0, parts, () => this.#end());
    else if (arm === 'independent') this.#goAlone();
    else this.#do(0, parts[0]!);
    this.#world.run(10 * alone + 600_000, () => this.#isOver);
    const makespanMs = this.#world.elapsedMs;
    const { messageCount } = this.#world;
    const { costMs } = this.#crew;
    if (!this.#isOver) this.#world.censored.push('makespanMs');
    return this.#world.finish({
      makespanMs,
      speedup: alone / makespanMs,
      quality: this.#isOver ? this.#measureFit() : 0,
      messages: messageCount,
      messagesPerPart: messageCount / parts.length,
      costMs,
      costOverWork: costMs / alone,
      hubOverhead: makespanOfFreeHub === undefined ? 0 : makespanMs / makespanOfFreeHub - 1,
    });
  }

  #end(): void {
    this.#isOver = true;
    this.#world.log.note(this.#world.elapsedMs, 'done', {});
  }

  #hear(type: string, message: Parameters<Contract['hear']>[0]): void {
    const { body, to } = message;
    const found = this.#contracts.get(message.thread);
    if (found !== undefined) return found.hear(message);
    const { part, module } = body as { readonly part?: number; readonly module?: number };
    if (type === 'handed-in') return this.#finishAlone(module!);
    if (type === 'order') return this.#do(to, this.#plan.parts[part!]!);
    // The supervisor reads each result before dependent parts start.
    if (type === 'result') {
      this.#crew.occupy(0, this.#random.exponential(this.#scenario.handleMs), () => this.#finish(part!));
    }
  }

  /** Does a part locally, then sends the result to the agent that waits for it. */
  #do(agent: number, part: JobPart): void {
    this.#begun.add(part.number);
    this.#crew.occupy(agent, this.#crew.durationOf(agent, part), () => {
      if (agent === 0) return this.#finish(part.number);
      const body = { part: part.number, content: 'x'.repeat(part.bytes) };
      this.#world.send(agent, 0, 'result', body, `order-${part.number}`);
    });
  }

  #finish(number: number): void {
    this.#done.add(number);
    this.#world.log.note(this.#world.elapsedMs, 'part', { part: number });
    const { parts } = this.#plan;
    if (number === parts.length - 1) return this.#end();
    for (const part of parts) {
      const isReady = part.waitsFor.every((wait) => this.#done.has(wait));
      if (!isReady || this.#begun.has(part.number)) continue;
      this.#begun.add(part.number);
      this.#give(part);
    }
  }

  #give(part: JobPart): void {
    // The requester assembles the final result itself.
    if (part.module < 0) return this.#do(0, part);
    if (this.#scenario.arm === 'supervisor') this.#order(part);
    else this.#call(part);
  }

  /** Assigns a part to the worker that the supervisor expects to finish it first. */
  #order(part: JobPart): void {
    const { agents, handleMs } = this.#scenario;
    const able = this.#crew.listSkilled(part.skill, 0, agents);
    const worker = able.reduce((best, candidate) =>
      this.#endAt(candidate, part) < this.#endAt(best, part) ? candidate : best,
    );
    this.#orderedUntilMs[worker] = this.#endAt(worker, part);
    this.#crew.occupy(0, this.#random.exponential(handleMs), () =>
      this.#world.send(
        0,
        worker,
        'order',
        { part: part.number, content: 'x'.repeat(part.bytes) },
        `order-${part.number}`,
      ),
    );
  }

  /** The supervisor's estimate of a finish time, based only on the work that it assigned. */
  #endAt(agent: number, part: JobPart): number {
    const freeAtMs = Math.max(this.#world.nowMs, this.#orderedUntilMs[agent] ?? 0);
    return freeAtMs + this.#crew.durationOf(agent, part);
  }

  /** Returns a module's lead. In the `regions` job the requester leads all modules. */
  #leadOf({ module }: JobPart): number {
    const { job, agents } = this.#scenario;
    return job === 'regions' ? 0 : 1 + (module % Math.max(1, agents - 1));
  }

  #callAgain(part: JobPart, attempt: number): void {
    this.#world.after(this.#leadOf(part), 1, () => this.#call(part, attempt + 1));
  }

  /** The module's lead calls for bids from the agents that semantic addressing would select. */
  #call(part: JobPart, attempt = 1): void {
    const { agents, bidders, bidWindowMs, bidThinkMs } = this.#scenario;
    const lead = this.#leadOf(part);
    const from = this.#random.below(Math.max(1, agents - 1));
    const named = this.#crew.listSkilled(part.skill, from, bidders).filter((agent) => agent !== lead);
    const contract = new Contract({
      crew: this.#crew,
      part,
      asker: lead,
      bidders: named.length > 0 ? named : [0],
      bidWindowMs,
      bidThinkMs,
      attempt,
      onResult: () => this.#finish(part.number),
      onFailure: () => this.#callAgain(part, attempt),
    });
    this.#contracts.set(contract.thread, contract);
  }

  #doAll(agent: number, parts: readonly JobPart[], then: () => void): void {
    const [first, ...rest] = parts;
    if (first === undefined) return then();
    // The single sequential agent has every skill.
    this.#crew.occupy(agent, agent === 0 ? first.workMs : this.#crew.durationOf(agent, first), () => {
      this.#done.add(first.number);
      this.#doAll(agent, rest, then);
    });
  }

  /** Independent agents: each plans and builds its own modules without communicating. */
  #goAlone(): void {
    const { parts, moduleCount } = this.#plan;
    const { agents, conventionShare } = this.#scenario;
    for (let module = 0; module < moduleCount; module++) {
      const agent = module % agents;
      const own = parts.filter((part) => part.module === module);
      // An agent without a module stays idle. An agent with several modules plans only once.
      const todo = module < agents ? [parts[0]!, ...own] : own;
      const isUsual = this.#random.unit() < conventionShare;
      const convention = isUsual ? 0 : 1 + this.#random.below(conventionCount - 1);
      this.#conventions[module] = module < agents ? convention : this.#conventions[agent]!;
      this.#doAll(agent, todo, () => this.#world.send(agent, 0, 'handed-in', { module }, `module-${module}`));
    }
  }

  #finishAlone(module: number): void {
    this.#done.add(-1 - module);
    const handedIn = [...this.#done].filter((number) => number < 0).length;
    if (handedIn < this.#plan.moduleCount) return;
    this.#crew.occupy(0, this.#plan.parts.at(-1)!.workMs, () => this.#end());
  }

  #measureFit(): number {
    const counts = Array.from({ length: conventionCount }, () => 0);
    for (const convention of this.#conventions) counts[convention]!++;
    return Math.max(...counts) / this.#conventions.length;
  }
}

/** Assigns the agents to the four regions in turn. */
function spread(agentCount: number): PeerPlaces {
  const regions = Uint8Array.from({ length: agentCount }, (_, agent) => agent % fourRegions.length);
  const at = (agent: number) => fourRegions[regions[agent]!]!;
  return {
    regions,
    distanceKm: (a, b) => measureKm(at(a).latitude, at(a).longitude, at(b).latitude, at(b).longitude),
  };
}
