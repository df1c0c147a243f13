/**
 * Particle swarm optimization by agents. Each evaluates parameter settings, writes its best one to the knowledge graph,
 * and moves towards the best that its replica shows. The ablations share nothing, or share random settings.
 * @see Kennedy and Eberhart 1995; Clerc and Kennedy 2002 (the constants)
 */

import { claimEdit } from '../../../crdt/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { SharedMemory } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel, SeriesPoint } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, required } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

type SearchScenario = FewAgents & {
  readonly landscape: Landscape;
  readonly dimensions: number;
  readonly evaluationsPerAgent: number;
  readonly evaluateMs: number;
  readonly sharing: 'found' | 'none' | 'made-up';
};

type Landscape = 'bowl' | 'valley' | 'hills';

/** Clerc and Kennedy 2002: constriction 0.7298, both attractions 1.49618. */
const inertia = 0.7298;
const attraction = 1.49618;
/** The usual bounds of these test functions. The optimum is inside them but off centre. */
const bound = 5;
const optimumAt = 1.3;

/** The test functions to minimise. Each is 0 at its optimum. Rosenbrock 1960; Rastrigin 1974. */
const landscapes: Readonly<Record<Landscape, (x: readonly number[]) => number>> = {
  bowl: (x) => x.reduce((sum, value) => sum + (value - optimumAt) ** 2, 0),
  valley: (x) =>
    x.slice(1).reduce((sum, value, i) => sum + 100 * (value - x[i]! ** 2) ** 2 + (1 - x[i]!) ** 2, 0),
  hills: (x) =>
    x.reduce((sum, value) => {
      const off = value - optimumAt;
      return sum + off ** 2 - 10 * Math.cos(2 * Math.PI * off) + 10;
    }, 0),
};

export const searchModel: ScenarioModel = {
  name: 'search',
  about: 'particle swarm optimization by agents that share their best results through the knowledge graph',
  keys: {
    agents: {
      ...required(integer(1, 60)),
      note: 'the number of agents (particles); each has its own replica of the knowledge graph',
    },
    ...networkKeys,
    landscape: required({ type: 'text', oneOf: ['bowl', 'valley', 'hills'] }),
    dimensions: { ...required(integer(1, 50)), note: 'the number of dimensions of the search space' },
    evaluationsPerAgent: required(integer(1, 10_000)),
    evaluateMs: { ...required(number(1)), note: 'the mean time to evaluate one point of the search space' },
    sharing: {
      ...required({ type: 'text', oneOf: ['found', 'none', 'made-up'] }),
      note: 'the point that an agent shares: its best point (`found`), no point (`none`), or a random point (`made-up`)',
    },
  },
  metrics: {
    loss: 'loss at the best point that was evaluated (0 is the optimum)',
    digits: 'orders of magnitude by which the best loss is below the mean loss of random points',
    makespanMs: 'time until all evaluations were done, virtual ms',
    bytesPerTry: 'bytes on the wire per evaluation',
  },
  check: checkFaults,
  run: (settings: SearchScenario, seed) => runSearch(settings, seed),
};

interface Particle {
  position: number[];
  velocity: number[];
  best: { readonly position: readonly number[]; readonly loss: number };
  tries: number;
}

function runSearch(scenario: SearchScenario, seed: number): RunResult {
  const { agents, dimensions, evaluationsPerAgent, evaluateMs, sharing } = scenario;
  const lossOf = landscapes[scenario.landscape];
  const world = openWorld(scenario, seed);
  const random = world.random.split('search');
  const memory = new SharedMemory(world);
  const draw = () => Array.from({ length: dimensions }, () => bound * (2 * random.unit() - 1));
  const ofChance = Array.from({ length: 200 }, () => lossOf(draw())).reduce((a, b) => a + b, 0) / 200;
  const particles = Array.from({ length: agents }, (): Particle => {
    const position = draw();
    const velocity = draw().map((value, i) => (value - position[i]!) / 2);
    return { position, velocity, best: { position, loss: Number.POSITIVE_INFINITY }, tries: 0 };
  });
  const series: SeriesPoint[] = [];
  let loss = Number.POSITIVE_INFINITY;
  let openCount = agents;
  const tryNext = (agent: number) => {
    world.after(agent, random.exponential(evaluateMs), () => {
      const own = particles[agent]!;
      const found = lossOf(own.position);
      own.tries++;
      if (found < own.best.loss) {
        own.best = { position: [...own.position], loss: found };
        share(agent, own.best);
      }
      if (found < loss) {
        loss = found;
        world.log.note(world.elapsedMs, 'better', { agent, loss });
        series.push({
          metric: 'bestLossDigits',
          at: world.elapsedMs,
          value: Math.log10(ofChance / (loss + tiny)),
        });
      }
      if (own.tries >= evaluationsPerAgent) openCount--;
      else {
        move(own, hear(agent) ?? own.best.position, random);
        tryNext(agent);
      }
    });
  };
  /** Each agent keeps one claim, which it overwrites when it finds a better setting. */
  const share = (agent: number, best: Particle['best']) => {
    if (sharing === 'none') return;
    const told = sharing === 'found' ? best.position : draw();
    const value = { setting: [...told], loss: best.loss };
    const edit = claimEdit('best', { type: 'solution', text: 'the best setting that I found', value });
    if (edit.ok) memory.agents[agent]!.write([edit.value]);
  };
  /** Returns the best setting in the agent's replica. */
  const hear = (agent: number): readonly number[] | undefined => {
    const told = [...memory.agents[agent]!.graph.view.nodes.values()].map(
      ({ body }) => body.value as { readonly setting: readonly number[]; readonly loss: number },
    );
    return told.reduce(
      (best, result) => (best === undefined || result.loss < best.loss ? result : best),
      told[0],
    )?.setting;
  };
  for (let agent = 0; agent < agents; agent++) tryNext(agent);
  world.run(20 * evaluationsPerAgent * evaluateMs, () => openCount === 0);
  return world.finish(
    {
      loss,
      digits: Math.log10(ofChance / (loss + tiny)),
      makespanMs: world.elapsedMs,
      bytesPerTry: world.byteCount / (agents * evaluationsPerAgent),
    },
    series,
  );
}

/** A perfect setting counts as fifteen digits, not as infinitely many. */
const tiny = 1e-15;

function move(own: Particle, social: readonly number[], random: RandomStream): void {
  own.velocity = own.velocity.map(
    (speed, i) =>
      inertia * speed +
      attraction * random.unit() * (own.best.position[i]! - own.position[i]!) +
      attraction * random.unit() * (social[i]! - own.position[i]!),
  );
  own.position = own.position.map((value, i) => Math.max(-bound, Math.min(bound, value + own.velocity[i]!)));
}
