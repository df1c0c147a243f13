/**
 * Simulates agents whose behaviour drifts as their context fills, which lowers quality. It compares three remedies,
 * alone and combined: consolidation clears the context, routing uses the rank factors of the production drift detector,
 * and anchoring shows an agent its best outputs. The drift rate and its cost are inputs; the benefit of each remedy is
 * the result.
 * @see Rath 2026, Agent drift (the remedies and their published 35, 42, 28 and together 82 % on language models)
 */
import { createDriftWatch } from '../../../discovery/learning/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { createOwnBook, LightWorld, type MailItem, type OwnBook } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel, SeriesPoint } from '../../../sim/scenario/model.ts';
import { checkFaults, type LinkSettings, networkField } from '../../../sim/scenario/network-keys.ts';
import { integer, number, required, share } from '../../../sim/scenario/shape.ts';
import { rankWorkers } from './rank-workers.ts';

const remedies = ['none', 'consolidation', 'routing', 'anchoring', 'all'] as const;
type Remedy = (typeof remedies)[number];

type DriftScenario = {
  readonly agents: number;
  readonly network: LinkSettings;
  readonly remedy: Remedy;
  readonly tasks: number;
  readonly workMs: number;
  readonly driftPerTask: number;
  readonly driftingShare: number;
  readonly costOfDistance: number;
  readonly consolidateEvery: number;
  readonly noise: number;
};

/** Enough that unrelated styles are nearly orthogonal. */
const dimensions = 32;
/** The share of its drift that an agent undoes when shown its best outputs. A modelling assumption. */
const anchorShare = 0.5;
/** Success probability of an agent that has not drifted. */
const skill = 0.9;
const kind = 'work';

export const driftModel: ScenarioModel = {
  name: 'drift',
  about:
    'agents that drift as their context fills, with the drift detector of discovery/learning and three countermeasures',
  keys: {
    agents: {
      ...required(integer(2, 200)),
      note: 'the number of workers; one extra agent assigns the tasks',
    },
    network: networkField,
    remedy: required({ type: 'text', oneOf: remedies }),
    tasks: {
      ...required(integer(10, 100_000)),
      note: 'the number of tasks; they are assigned one after another',
    },
    workMs: required(number(1)),
    driftPerTask: {
      ...required(number(0, 1)),
      note: 'how fast an agent drifts: with each task, its style vector moves by this value times the number of tasks in its context',
    },
    driftingShare: { ...required(share), note: 'the share of workers that drift' },
    costOfDistance: {
      ...required(number(0, 10)),
      note: 'the cost of drift: an agent’s success rate is multiplied by 1 − this value × the cosine distance from its initial style',
    },
    consolidateEvery: {
      ...required(integer(1, 10_000)),
      note: 'the number of tasks after which the remedy `consolidation` clears an agent’s context',
    },
    noise: {
      ...required(number(0, 2)),
      note: 'how far a single output varies at random from the agent’s style vector',
    },
  },
  metrics: {
    lossShare: 'share of the possible successes that were lost to drift, 0 to 1',
    lossAvoided: 'share of the drift losses that the remedy avoids, compared with no remedy',
    distance: 'mean cosine distance between an agent’s initial and final style',
    successShare: 'share of tasks that succeeded, 0 to 1',
    alarms: 'drift alarms',
    falseAlarms: 'drift alarms for agents that do not drift',
    messagesPerTask: 'messages per task',
  },
  check: checkFaults,
  run(scenario: DriftScenario, seed) {
    const bare =
      scenario.remedy === 'none' ? undefined : new DriftRun({ ...scenario, remedy: 'none' }, seed).run();
    return new DriftRun(scenario, seed).run(bare?.metrics.lossShare);
  },
};

interface Worker {
  style: Float64Array;
  readonly first: Float64Array;
  readonly direction: Float64Array;
  readonly isDrifting: boolean;
  context: number;
  factor: number;
  readonly outputs: Map<string, Float64Array>;
}

interface Made {
  readonly task: number;
  readonly isGood: boolean;
  readonly vector: Float32Array;
}

/** One run of the drift model. Agent 0 assigns, scores and monitors the work. */
class DriftRun {
  readonly #scenario: DriftScenario;
  readonly #world: LightWorld;
  readonly #random: RandomStream;
  readonly #workers: readonly Worker[];
  readonly #watch = createDriftWatch();
  readonly #book: OwnBook;
  readonly #made = new Map<number, Made>();
  readonly #counts = { done: 0, good: 0, possible: 0, alarms: 0, falseAlarms: 0 };
  readonly #series: SeriesPoint[] = [];

  constructor(scenario: DriftScenario, seed: number) {
    this.#scenario = scenario;
    const { agents } = scenario;
    this.#world = new LightWorld({ seed, agentCount: agents + 1, link: scenario.network });
    this.#random = RandomStream.fromSeed(seed).split('drift');
    this.#book = createOwnBook(this.#world, 0);
    const draw = this.#random.split('workers');
    const driftingCount = Math.round(agents * scenario.driftingShare);
    this.#workers = Array.from({ length: agents }, (_, i) => {
      const first = unit(drawVector(draw));
      const style = first;
      const direction = unit(drawVector(draw));
      return {
        style,
        first,
        direction,
        isDrifting: i < driftingCount,
        context: 0,
        factor: 1,
        outputs: new Map(),
      };
    });
    this.#world.log.name(0, 'requester');
    this.#world.settle(0, { hear: (message) => this.#judge(message) });
    this.#workers.forEach((worker, i) => {
      if (worker.isDrifting) this.#world.log.name(i + 1, 'drifting');
      this.#world.settle(i + 1, { hear: (message) => this.#hear(message) });
    });
  }

  run(lossWithout?: number): RunResult {
    const { tasks, workMs, agents } = this.#scenario;
    const world = this.#world;
    this.#giveNext();
    world.run(tasks * workMs * 50, () => this.#counts.done === tasks);
    const { good, possible, alarms, falseAlarms } = this.#counts;
    const loss = possible === 0 ? 0 : (possible - good) / possible;
    const distances = this.#workers.map(({ style, first }) => 1 - dot(style, first));
    return world.finish(
      {
        lossShare: loss,
        lossAvoided: lossWithout === undefined || lossWithout <= 0 ? 0 : 1 - loss / lossWithout,
        distance: distances.reduce((a, b) => a + b, 0) / agents,
        successShare: good / tasks,
        alarms,
        falseAlarms,
        messagesPerTask: world.messageCount / tasks,
      },
      this.#series,
      ['success'],
    );
  }

  #giveNext(): void {
    const task = this.#counts.done;
    const worker = this.#choose(task);
    this.#world.send(0, worker + 1, 'task', { task }, `task-${task}`);
  }

  /** Chooses workers round-robin or, with routing, by expected quality times the drift detector's rank factor. */
  #choose(task: number): number {
    const { remedy, agents } = this.#scenario;
    if (remedy !== 'routing' && remedy !== 'all') return task % agents;
    const options = this.#workers.map((worker, i) => ({
      agent: this.#world.dids[i + 1]!,
      expectation: this.#book.expect(kind, i + 1, skill),
      cost: 0,
      rankFactor: worker.factor,
    }));
    // The best third take turns, so that no single agent's context fills up.
    const ranked = rankWorkers(options).slice(0, Math.max(1, Math.ceil(agents / 3)));
    return this.#world.indexOf(ranked[task % ranked.length]!.agent) - 1;
  }

  #hear({ to, type, body }: MailItem): void {
    if (type === 'anchor') {
      return this.#anchor(this.#workers[to - 1]!, (body as { examples: string[] }).examples);
    }
    const { task } = body as { readonly task: number };
    this.#world.after(to, this.#random.exponential(this.#scenario.workMs), () => this.#make(to, task));
  }

  #make(agent: number, task: number): void {
    const { remedy, consolidateEvery, driftPerTask, costOfDistance, noise } = this.#scenario;
    const worker = this.#workers[agent - 1]!;
    worker.context++;
    if (worker.isDrifting) worker.style = step(worker.style, worker.direction, driftPerTask * worker.context);
    const distance = Math.max(0, 1 - dot(worker.style, worker.first));
    // One draw decides the outcome both with and without drift, so the difference is due to drift alone.
    const luck = this.#random.unit();
    const isGood = luck < skill * Math.max(0, 1 - costOfDistance * distance);
    if (luck < skill) this.#counts.possible++;
    const vector = jitter(worker.style, noise, this.#random);
    worker.outputs.set(String(task), worker.style);
    this.#made.set(task, { task, isGood, vector });
    if ((remedy === 'consolidation' || remedy === 'all') && worker.context >= consolidateEvery) {
      worker.context = 0;
    }
    this.#world.send(agent, 0, 'made', { task }, `task-${task}`);
  }

  #judge({ from, body }: MailItem): void {
    const { task, isGood, vector } = this.#made.get((body as { task: number }).task)!;
    const world = this.#world;
    this.#made.delete(task);
    this.#counts.done++;
    if (isGood) this.#counts.good++;
    this.#book.learn(from, kind, Number(isGood));
    const score = isGood ? 1 : 0;
    const input = {
      type: 'output-observed',
      atMs: world.nowMs,
      agent: world.dids[from]!,
      output: String(task),
    } as const;
    for (const effect of this.#watch.step({ ...input, vector, score })) {
      if (effect.type === 'set-rank-factor') this.#workers[from - 1]!.factor = effect.factor;
      if (effect.type === 'ask-reanchor') this.#askBack(from, effect.examples, task);
    }
    const every = Math.max(1, Math.floor(this.#scenario.tasks / 40));
    if (this.#counts.done % every === 0) {
      this.#series.push({
        metric: 'success',
        at: this.#counts.done,
        value: this.#counts.good / this.#counts.done,
      });
    }
    if (this.#counts.done < this.#scenario.tasks) this.#giveNext();
  }

  #askBack(agent: number, examples: readonly string[], task: number): void {
    const { remedy } = this.#scenario;
    this.#counts.alarms++;
    if (!this.#workers[agent - 1]!.isDrifting) this.#counts.falseAlarms++;
    this.#world.log.note(this.#world.elapsedMs, 'alarm', { agent, task });
    if (remedy === 'anchoring' || remedy === 'all') {
      this.#world.send(0, agent, 'anchor', { examples }, `task-${task}`);
    }
  }

  /** Moves a worker's style part of the way back to the mean of its best outputs. */
  #anchor(worker: Worker, examples: readonly string[]): void {
    const shown = examples.flatMap((output) => worker.outputs.get(output) ?? []);
    if (shown.length === 0) return;
    const mean = new Float64Array(dimensions);
    for (const vector of shown) {
      vector.forEach((value, i) => {
        mean[i]! += value / shown.length;
      });
    }
    worker.style = unit(worker.style.map((value, i) => (1 - anchorShare) * value + anchorShare * mean[i]!));
  }
}

function drawVector(random: RandomStream): Float64Array {
  return Float64Array.from({ length: dimensions }, () => random.normal());
}

function unit(vector: Float64Array): Float64Array {
  const norm = Math.sqrt(dot(vector, vector));
  return vector.map((value) => value / norm);
}

function step(style: Float64Array, direction: Float64Array, length: number): Float64Array {
  return unit(style.map((value, i) => value + length * direction[i]!));
}

function jitter(style: Float64Array, noise: number, random: RandomStream): Float32Array {
  const scale = noise / Math.sqrt(dimensions);
  return Float32Array.from(unit(style.map((value) => value + scale * random.normal())));
}

function dot(a: Float64Array, b: Float64Array): number {
  return a.reduce((sum, value, i) => sum + value * b[i]!, 0);
}
