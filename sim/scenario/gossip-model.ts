/** The gossip scenario: reach, delay and cost of publications under faults and churn. */
import { RandomStream } from '../clock/random.ts';
import type { GossipCounters } from '../gossip/counters.ts';
import { type GossipPopulationInit, runGossipPopulation } from '../gossip/population.ts';
import type { SimGossipSettings } from '../gossip/settings.ts';
import { GossipLog } from './gossip-log.ts';
import type { RunResult, ScenarioModel, SeriesPoint } from './model.ts';
import {
  type ChurnSettings,
  checkFaults,
  churnField,
  type FaultEntry,
  faultsField,
  type LinkSettings,
  networkField,
  toFaultRules,
} from './network-keys.ts';
import { integer, number, optional, required, type Shape, share } from './shape.ts';

export type GossipScenario = {
  readonly peers: number;
  readonly dials: number;
  readonly network: LinkSettings;
  readonly gossip?: Partial<SimGossipSettings>;
  readonly workload: {
    readonly sources: number;
    readonly messages: number;
    readonly intervalMs: number;
    readonly bytes?: number;
  };
  readonly phases: { readonly warmUpMs: number; readonly lingerMs: number };
  readonly faults?: readonly FaultEntry[];
  readonly churn?: ChurnSettings;
};

const gossipShape: Shape = {
  type: 'map',
  keys: {
    implementation: optional({ type: 'text', oneOf: ['specification', 'js-libp2p'] }),
    degree: optional(integer(1, 100)),
    degreeLow: optional(integer(1, 100)),
    degreeHigh: optional(integer(1, 100)),
    degreeScore: optional(integer(0, 100)),
    degreeOut: optional(integer(0, 100)),
    degreeLazy: optional(integer(0, 100)),
    gossipShare: optional(share),
    heartbeatMs: optional(number(10)),
    historyHeartbeats: optional(integer(1, 7)),
    gossipHeartbeats: optional(integer(0, 7)),
    floodPublish: optional({ type: 'boolean' }),
    pruneBackoffMs: optional(number(0)),
    dontWantBytesMin: optional(number(0)),
    validationMs: optional(number(0)),
  },
};

export const gossipModel: ScenarioModel = {
  name: 'gossip',
  about: 'gossipsub v1.1 among up to two million peers, without the node software',
  keys: {
    peers: { ...required(integer(2, 2_000_000)), note: 'the number of peers' },
    dials: { ...required(integer(1, 100)), note: 'the number of random peers that each peer dials' },
    network: networkField,
    gossip: { ...optional(gossipShape), note: 'gossipsub parameters that differ from the defaults' },
    workload: required({
      type: 'map',
      keys: {
        sources: required(integer(1, 100_000)),
        messages: required(integer(1, 60_000)),
        intervalMs: required(number(1)),
        bytes: optional(integer(1)),
      },
    }),
    phases: required({ type: 'map', keys: { warmUpMs: required(number(0)), lingerMs: required(number(0)) } }),
    faults: faultsField,
    churn: churnField,
  },
  metrics: {
    reach: 'share of peers that received a message, among those online when it was published, 0 to 1',
    sendsPerDelivery: 'full messages sent per delivery',
    duplicatesPerDelivery: 'duplicates per delivery',
    controlPerDelivery: 'IHAVE, IWANT, GRAFT, PRUNE and IDONTWANT packets for each delivery',
    fetchedShare: 'share of the sent messages that a peer had requested with IWANT',
    lostShare: 'share of all packets that were lost on links or to injected faults',
    delayP50Ms: 'median delay from publication to delivery, ms',
    delayP95Ms: '95th percentile of the delay, ms',
    delayP99Ms: '99th percentile of the delay, ms',
    meshDegree: 'mean mesh degree at the end',
  },
  check(settings, fail) {
    checkFaults(settings, fail);
    const {
      degree = 6,
      degreeLow = 4,
      degreeHigh = 12,
    } = (settings.gossip ?? {}) as Partial<SimGossipSettings>;
    if (!(degreeLow <= degree && degree <= degreeHigh)) {
      fail(
        'gossip',
        `\`degree\` is ${degree}, which is outside the range from ${degreeLow} to ${degreeHigh}`,
        'Set `degreeLow`, `degree` and `degreeHigh` together.',
      );
    }
  },
  run: (settings: GossipScenario, seed) => runScenario(settings, seed),
};

/** Converts a scenario into the settings of a run. */
export function planGossip(scenario: GossipScenario, seed: number): GossipPopulationInit {
  const random = RandomStream.fromSeed(seed).split('scenario');
  return {
    seed,
    peerCount: scenario.peers,
    dialCount: scenario.dials,
    link: scenario.network,
    settings: outboundFitting(scenario.gossip ?? {}),
    sourceCount: scenario.workload.sources,
    messageCount: scenario.workload.messages,
    messageIntervalMs: scenario.workload.intervalMs,
    messageBytes: scenario.workload.bytes ?? 1024,
    warmUpMs: scenario.phases.warmUpMs,
    lingerMs: scenario.phases.lingerMs,
    faults: toFaultRules(scenario.faults ?? [], scenario.peers, random.split('faults')),
    ...(scenario.churn === undefined ? {} : { churn: scenario.churn }),
  };
}

function runScenario(scenario: GossipScenario, seed: number): RunResult {
  const plan = planGossip(scenario, seed);
  const log = new GossipLog(plan);
  const { counters, ...run } = runGossipPopulation({ ...plan, watch: log });
  const { deliveries } = counters;
  const control = counters.ihave + counters.iwant + counters.graft + counters.prune + counters.dontWant;
  const per = (count: number) => (deliveries === 0 ? 0 : count / deliveries);
  return {
    metrics: {
      reach: run.deliveriesCounted / run.deliveriesWanted,
      sendsPerDelivery: per(counters.sends),
      duplicatesPerDelivery: per(counters.duplicates),
      controlPerDelivery: per(control),
      fetchedShare: counters.sends === 0 ? 0 : counters.fetched / counters.sends,
      lostShare: counters.lost / (counters.sends + control),
      delayP50Ms: counters.delayQuantileMs(0.5),
      delayP95Ms: counters.delayQuantileMs(0.95),
      delayP99Ms: counters.delayQuantileMs(0.99),
      meshDegree: run.meanMeshDegree,
    },
    digest: run.digest,
    series: reachOverDelay(counters, run.deliveriesWanted),
    shareSeries: ['deliveredWithin'],
    eventCount: run.eventCount,
    ...log.result(),
  };
}

/**
 * Lowers the outbound quota for small meshes. Gossipsub v1.1 requires it to be below `degreeLow` and at most half of
 * `degree`.
 */
function outboundFitting(gossip: Partial<SimGossipSettings>): Partial<SimGossipSettings> {
  const most = Math.min((gossip.degreeLow ?? 4) - 1, Math.floor((gossip.degree ?? 6) / 2));
  return { ...gossip, degreeOut: Math.min(gossip.degreeOut ?? 2, Math.max(0, most)) };
}

/** Returns the share of peers reached within each delay, in steps of 50 ms. */
function reachOverDelay(counters: GossipCounters, wanted: number): readonly SeriesPoint[] {
  let sum = 0;
  return counters.histogram(50).map((count, i) => {
    sum += count;
    return { metric: 'deliveredWithin', at: (i + 1) * 50, value: sum / wanted };
  });
}
