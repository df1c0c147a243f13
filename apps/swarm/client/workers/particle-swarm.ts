/** Particle swarm optimization for vectors of numbers. Each worker is one particle, and its parent is the swarm's best. */
import * as z from 'zod';
import { aFunction, checkOptions } from '../../../../client/internal.ts';
import type { SwarmWorker } from '../types.ts';

export type Vector = readonly number[];

export interface ParticleInit {
  /** The lowest and the highest value of each dimension. */
  readonly bounds: readonly (readonly [number, number])[];
  /** Repairs or polishes a position before it is scored. */
  readonly refine?: (position: number[]) => number[];
}

/** Clerc and Kennedy's constriction coefficients. */
const inertia = 0.7298;
const attraction = 1.496;
/** Small swarms collapse early, so each move adds a random kick. The traces choose its size, as a share of the bounds. */
const kicks = new Map([1, 0.3, 0.1, 0.01, 0.001, 0].map((size) => [`kick ${size}`, size]));

/** One particle. Call it once for each worker. */
export function particleWorker(init: ParticleInit): SwarmWorker<Vector> {
  const range = z
    .tuple([z.number(), z.number()])
    .refine(([low, high]) => low <= high, 'expected [lowest, highest]');
  checkOptions('particleWorker', init, { bounds: z.array(range).min(1), refine: aFunction.optional() });
  const { bounds, refine = (position) => position } = init;
  /** By the signal, which is the same for all attempts of one search. */
  const particles = new WeakMap<AbortSignal, { position: Vector; velocity: Vector }>();
  return {
    directions: () => [...kicks.keys()],
    propose({ parent: { candidate: leader }, ownBest, direction, random, signal }) {
      if (leader.length !== bounds.length) {
        throw new Error(`The candidate has ${leader.length} numbers, but there are ${bounds.length} bounds.`);
      }
      const before = particles.get(signal) ?? {
        position: bounds.map(([low, high]) => low + random() * (high - low)),
        velocity: bounds.map(() => 0),
      };
      const own = ownBest?.candidate ?? before.position;
      const velocity = bounds.map(([low, high], at) => {
        const pull = (target: Vector) => attraction * random() * (target[at]! - before.position[at]!);
        const isKicked = random() * bounds.length < 2;
        const kick = isKicked ? kicks.get(direction!)! * (high - low) * (random() - 0.5) : 0;
        return inertia * before.velocity[at]! + pull(own) + pull(leader) + kick;
      });
      const position = refine(
        bounds.map(([low, high], at) => Math.min(high, Math.max(low, before.position[at]! + velocity[at]!))),
      );
      particles.set(signal, {
        position,
        velocity: position.map((value, at) => value - before.position[at]!),
      });
      return { candidate: position, idea: `Move with a ${direction}`, parents: ownBest ? [ownBest.id] : [] };
    },
  };
}
