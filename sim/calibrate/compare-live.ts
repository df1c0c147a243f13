/** Compares a run on real nodes with the model: the fitted parameter, the metrics of both, and the goals. */
import { createHash } from 'node:crypto';
import { meanOf, quantileOf } from '../../analysis/statistics.ts';
import { countWhole, measureGap } from '../gossip/published-histogram.ts';
import type { GossipDelivery, LiveGossipRun, LivePlan } from '../live/index.ts';
import type { DecisionComparison } from './compare-decisions.ts';
import { fitProcessorMs, halfOf, sortedDelaysMs } from './processor-fit.ts';
import { runVirtualGossip, type VirtualGossip } from './virtual-gossip.ts';
import { runVirtualLookups, type VirtualLookup } from './virtual-lookups.ts';

/** The metrics of one real or simulated run. */
export interface Side {
  /** The median time from publication to delivery, excluding the publisher. */
  readonly medianMs: number;
  readonly p95Ms: number;
  /** Full messages sent per delivery. */
  readonly sendsPerDelivery: number;
  readonly meshDegree: number;
  readonly ihaveCount: number;
  /** The mean over all lookups. */
  readonly lookupHops: number | undefined;
  readonly lookupRequests: number | undefined;
}

export interface CalibrationGoal {
  readonly name: string;
  readonly live: number;
  readonly virtual: number;
  /** The relative error, |virtual / live - 1|. */
  readonly offShare: number;
  readonly goal: string;
  readonly ok: boolean;
}

export interface Calibration {
  readonly peerCount: number;
  readonly messageCount: number;
  /** The fitted processing time per message and hop in ms, including timer lag. */
  readonly processorMs: number;
  /** Median delays of the half of the messages used for fitting. */
  readonly fitted: { readonly liveMs: number; readonly virtualMs: number };
  /** `specification` is the model without js-libp2p's deviations, with the same processing time. */
  readonly sides: { readonly live: Side; readonly virtual: Side; readonly specification: Side };
  /** The largest difference between the cumulative delay distributions, on the messages not used for fitting. */
  readonly delayGap: number;
  /** Deliveries on real nodes, as a share of all possible deliveries. */
  readonly reach: number;
  readonly failedLookupCount: number;
  /** How late the link emulator forwarded data. High values indicate an overloaded machine. */
  readonly lateness: { readonly p50Ms: number; readonly p95Ms: number; readonly p99Ms: number };
  /** The number of CPU cores that the real nodes used. */
  readonly processorShare: number;
  /** One comparison per roster size. */
  readonly decisions: readonly DecisionComparison[];
  readonly goals: readonly CalibrationGoal[];
}

/** Maximum relative error of a median or a cost. This is a goal chosen by the project. */
export const offShareMax = 0.15;
/** Number of random meshes that are simulated for comparison with the single real run. */
const drawCount = 20;

export function compareWithLive(plan: LivePlan, live: LiveGossipRun, closest: number): Calibration {
  const own: LivePlan = { ...plan, settings: { ...plan.settings, implementation: 'js-libp2p' } };
  const byBook: LivePlan = { ...plan, settings: { ...plan.settings, implementation: 'specification' } };
  const processorMs = fitProcessorMs(own, live.deliveries);
  const virtual = runVirtualGossip(own, processorMs, drawCount);
  const placeOf = (key: Uint8Array) => new Uint8Array(createHash('sha256').update(key).digest());
  const lookups = runVirtualLookups(own, live, { placeOf, closest });
  const sides = {
    live: describeSide(live, live.lookups),
    virtual: describeSide(virtual, lookups),
    specification: describeSide(runVirtualGossip(byBook, processorMs, drawCount), []),
  };
  const medianOf = (deliveries: readonly GossipDelivery[], half: 'fitted' | 'checked') =>
    quantileOf(sortedDelaysMs(halfOf(deliveries, half)), 0.5);
  return {
    peerCount: plan.peerCount,
    messageCount: plan.messageCount,
    processorMs,
    fitted: {
      liveMs: medianOf(live.deliveries, 'fitted'),
      virtualMs: medianOf(virtual.deliveries, 'fitted'),
    },
    sides,
    delayGap: measureGap(
      countWhole(sortedDelaysMs(halfOf(live.deliveries, 'checked'))),
      countWhole(sortedDelaysMs(halfOf(virtual.deliveries, 'checked'))),
    ),
    reach: live.deliveries.length / (plan.messageCount * (plan.peerCount - 1)),
    failedLookupCount: live.lookups.filter(({ failure }) => failure !== undefined).length,
    lateness: live.lateness,
    processorShare: live.processorMs / live.wallMs,
    decisions: [],
    goals: [
      judge(
        'median propagation delay of the messages not used for fitting, ms',
        medianOf(live.deliveries, 'checked'),
        medianOf(virtual.deliveries, 'checked'),
      ),
      judge('sends per delivery', sides.live.sendsPerDelivery, sides.virtual.sendsPerDelivery),
    ],
  };
}

function describeSide(
  run: Pick<VirtualGossip, 'deliveries' | 'sends' | 'ihave' | 'meanMeshDegree'>,
  lookups: readonly VirtualLookup[],
): Side {
  const delays = sortedDelaysMs(run.deliveries);
  return {
    medianMs: quantileOf(delays, 0.5),
    p95Ms: quantileOf(delays, 0.95),
    sendsPerDelivery: run.sends / run.deliveries.length,
    meshDegree: run.meanMeshDegree,
    ihaveCount: run.ihave,
    lookupHops: lookups.length === 0 ? undefined : meanOf(lookups.map(({ hops }) => hops)),
    lookupRequests:
      lookups.length === 0 ? undefined : meanOf(lookups.map(({ requestCount }) => requestCount)),
  };
}

/** Checks that the virtual value is within the allowed error of the real one. */
function judge(name: string, live: number, virtual: number): CalibrationGoal {
  const offShare = Math.abs(virtual / live - 1);
  return { name, live, virtual, offShare, goal: `<= ${offShareMax}`, ok: offShare <= offShareMax };
}
