import {
  gossipV10,
  histogramBand,
  measureGap,
  publishedHistogram,
  runGossipHistogram,
} from '../../../sim/gossip/published-histogram.ts';
import { expectAtMost, type Replication, type Sample } from './replication.ts';

const buckets = (samples: readonly Sample[]) =>
  publishedHistogram.buckets.map((_, i) => samples.reduce((sum, sample) => sum + sample[`bucket${i}`]!, 0));

/** The delays and the cost of gossipsub among a thousand nodes. */
export const gossipHistogram: Replication = {
  id: 'gossip-histogram',
  title:
    'Gossipsub spreads 60 messages among 1,000 nodes with the published number of sends and histogram of delays',
  citation:
    'Vyzovitis, gerbil-simsub, simple-gossipsub v1.0 simulation (the abstract simulator of its author)',
  mechanism:
    'gossipsub v1.0 in this simulator: meshes, heartbeats, IHAVE and IWANT, links with delay and jitter; ' +
    'the sends and delays are measured, and are not inputs',
  inputs: {
    nodes: 1000,
    dials: 20,
    sources: 5,
    messages: 60,
    latencyMs: '10 to 150, uniform',
    jitter: 'adds up to 10 % to a link’s latency',
  },
  confirmed:
    'The inputs and the histogram come from the source’s published run, as recorded in gossip/published-histogram.ts.',
  seedCount: 30,
  figures: [
    {
      name: 'sendsOff',
      about: 'relative difference between the number of full messages sent and the published 377,370',
      band: { low: -histogramBand.sendsShareMax, high: histogramBand.sendsShareMax },
      why: 'the source is one run on one topology; 3 % is the spread between topologies',
    },
    {
      name: 'distributionGap',
      about: 'largest gap between the cumulative delay distributions, pooled over the seeds',
      band: expectAtMost(histogramBand.distributionGapMax),
      why: 'the published histogram; 0.08 is the spread between topologies',
      estimate: (samples) => measureGap(buckets(samples), publishedHistogram.buckets),
    },
  ],
  measure(seed) {
    const run = runGossipHistogram([seed], gossipV10);
    const sample: Record<string, number> = { sendsOff: run.sendsOff };
    for (let i = 0; i < Math.max(run.buckets.length, publishedHistogram.buckets.length); i++) {
      sample[`bucket${i}`] = run.buckets[i] ?? 0;
    }
    return sample;
  },
};
