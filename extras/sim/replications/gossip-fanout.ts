import { RandomStream } from '../../../sim/clock/random.ts';
import type { ReplicatedFigure, Replication } from './replication.ts';

const size = 2000;
const fanouts = [7, 8, 9, 10] as const;
const broadcastsPerSeed = 200;

/** How often gossip with a given fanout reaches everybody. */
export const gossipFanout: Replication = {
  id: 'gossip-fanout',
  title: 'Gossip with fanout log n + c reaches everybody with probability e^(−e^(−c))',
  citation:
    'Kermarrec, Massoulié and Ganesh 2003, Probabilistic reliable dissemination in large-scale systems',
  mechanism:
    'when a peer first receives a message, it forwards the message to `fanout` random peers; broadcasts that reach all peers are counted',
  inputs: {
    peers: size,
    fanouts: fanouts.join(', '),
    broadcasts: `${broadcastsPerSeed} per seed and fanout (chosen here)`,
  },
  confirmed:
    'Only the abstract of the paper was read. The limit law is taken from common citations of the paper.',
  seedCount: 20,
  figures: fanouts.map(
    (fanout): ReplicatedFigure => ({
      name: `reachedAll${fanout}`,
      about: `share of broadcasts with fanout ${fanout} that reached all ${size} peers`,
      // The law is asymptotic. At this size the paper's own simulations are within one or two percent of it.
      band: aroundLimit(fanout),
      why: `c = ${(fanout - Math.log(size)).toFixed(3)}; the range is ± 0.01 because n is finite`,
      halfWidthMax: 0.03,
    }),
  ),
  measure(seed) {
    const sample: Record<string, number> = {};
    for (const fanout of fanouts) {
      const random = RandomStream.fromSeed(seed).split('fanout', fanout);
      let count = 0;
      for (let i = 0; i < broadcastsPerSeed; i++) if (reachesAll(fanout, random)) count++;
      sample[`reachedAll${fanout}`] = count / broadcastsPerSeed;
    }
    return sample;
  },
};

function aroundLimit(fanout: number): { low: number; high: number } {
  const limit = Math.exp(-Math.exp(Math.log(size) - fanout));
  return { low: limit - 0.01, high: limit + 0.01 };
}

function reachesAll(fanout: number, random: RandomStream): boolean {
  const knows = new Uint8Array(size);
  const queue = [0];
  knows[0] = 1;
  for (let next = 0; next < queue.length; next++) {
    for (let i = 0; i < fanout; i++) {
      // Draw any peer except the sender.
      const drawn = random.below(size - 1);
      const target = drawn >= queue[next]! ? drawn + 1 : drawn;
      if (knows[target] === 1) continue;
      knows[target] = 1;
      queue.push(target);
    }
  }
  return queue.length === size;
}
