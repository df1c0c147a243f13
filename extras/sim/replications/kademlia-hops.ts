import { correlation, fitLine } from '../../../analysis/statistics.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { KademliaNetwork } from '../../../sim/kademlia/kademlia-network.ts';
import { createLinkModel } from '../../../sim/network/link-model.ts';
import { expectAtMost, type Replication } from './replication.ts';

const sizes = [250, 1000, 4000, 16_000, 64_000] as const;
const bucketSize = 20;
const lookups = 300;

/** Replicates how the hop count of a Kademlia lookup grows with the network size. */
export const kademliaHops: Replication = {
  id: 'kademlia-hops',
  title: 'Kademlia lookups take a number of hops that grows with log n',
  citation:
    'Maymounkov and Mazières 2002, Kademlia, sections 2.3 and 3 (lookups in log n + c steps, h − log k for depth h)',
  mechanism:
    'iterative lookups over converged routing tables of 250 to 64,000 peers; hops are counted, not computed',
  inputs: {
    k: bucketSize,
    alpha: 3,
    sizes: sizes.join(', '),
    lookups: `${lookups} random keys per network size (chosen here)`,
  },
  confirmed:
    'k, alpha and the bound are taken from common citations of the paper. The abstract of Cai and Devroye 2013 also gives about c log n.',
  seedCount: 10,
  figures: [
    {
      name: 'slope',
      about: 'additional hops per doubling of the network (least-squares slope over five sizes)',
      band: { low: 0.05, high: 1 },
      why: 'each hop at least halves the distance, so a doubling adds at most one hop; the lower bound rules out a constant number of hops',
      halfWidthMax: 0.1,
    },
    {
      name: 'linearity',
      about: 'R² of hops against log n',
      band: { low: 0.95, high: 1 },
      why: 'over a 256-fold range of sizes, constant, square-root or linear growth would not fit a logarithm this well',
    },
    {
      name: 'overBound',
      about: 'mean hops ÷ (log2 n − log2 k), at the network size where this ratio is largest',
      band: expectAtMost(1),
      why: 'section 3: h − log k steps',
    },
  ],
  measure(seed) {
    const hops = sizes.map((size) => meanHops(size, seed));
    const { slope } = fitLine(sizes.map(Math.log2), hops);
    const overBound = Math.max(...sizes.map((size, i) => hops[i]! / Math.log2(size / bucketSize)));
    return { slope, linearity: correlation(sizes.map(Math.log2), hops) ** 2 || 0, overBound };
  },
};

function meanHops(peerCount: number, seed: number): number {
  const random = RandomStream.fromSeed(seed).split('kademlia-hops', peerCount);
  const link = createLinkModel(
    { latency: { kind: 'uniform', minMs: 10, maxMs: 150 } },
    random.split('links'),
    peerCount,
  );
  const network = new KademliaNetwork({ link, random: random.split('network') }, { peerCount, bucketSize });
  network.startConverged(Array.from({ length: peerCount }, (_, peer) => peer));
  let hops = 0;
  for (let i = 0; i < lookups; i++) {
    hops += network.lookup(random.below(peerCount), random.uint32(), random.uint32()).hops;
  }
  return hops / lookups;
}
