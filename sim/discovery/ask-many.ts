/** Sends a series of queries to a simulated index and measures the load on its holders. */
import type { DhtSimulation, QueryResult } from './dht-simulation.ts';

export interface AskManyInit {
  readonly queryCount: number;
  makeQuestion(): string;
}

export interface AskedQueries {
  readonly results: readonly QueryResult[];
  /** The highest observed ratio of the fullest holder's load to the mean load. */
  readonly worstHolderRatio: number;
}

/** Virtual time between an answer and the next question. */
const pauseMs = 200;
/** Measuring the load visits every node, so it is done only once per this many queries. */
const questionsPerLook = 10;

export function askMany(simulation: DhtSimulation, { queryCount, makeQuestion }: AskManyInit): AskedQueries {
  const results: QueryResult[] = [];
  let worstHolderRatio = 0;
  for (let i = 0; i < queryCount; i++) {
    results.push(simulation.ask(makeQuestion()));
    simulation.run(pauseMs);
    if (i % questionsPerLook === 0) {
      worstHolderRatio = Math.max(worstHolderRatio, simulation.holderLoad().ratio);
    }
  }
  return { results, worstHolderRatio };
}
