/** Measures simulation speed and memory for full peers, on the standard workload and under faults. */

import { helpfulAgent } from '../../sim/peers/helpful-agent.ts';
import { PeerWorld } from '../../sim/peers/index.ts';
import { Workload } from '../../sim/peers/workload.ts';
import { heapBytes } from './full-collection.ts';
import { atMost, type BenchGoal, type BenchPart, cpuSeconds, round } from './report.ts';
import { measureFaultyPeers } from './sim-faults.ts';

export interface FullPeersOptions {
  /** Also run the sizes that take minutes. @default false */
  readonly isLong?: boolean;
  /** Sizes of the mesh, smallest first. Default 100 and 300, long also 1,000. */
  readonly peerCounts?: readonly number[];
  /** Mesh sizes for `index: dht`. Default 300 and 900, long also 3,000 and 10,000. */
  readonly directoryPeerCounts?: readonly number[];
  /** Virtual seconds measured after all have joined. Default 20, long 60. */
  readonly virtualSeconds?: number;
  /** Peers of the run under faults, with all checkers on. Default 30, long 100. */
  readonly faultyPeers?: number;
  readonly progress?: (line: string) => void;
}

/**
 * Times are CPU time of this process; other load inflates them by at most a third. The total, which includes joining,
 * is compared with the virtual time of the workload alone.
 */
export function measureFullPeers(options: FullPeersOptions = {}): BenchPart {
  const figures: Record<string, number> = {};
  const goals: BenchGoal[] = [];
  const isLong = options.isLong ?? false;
  const seconds = options.virtualSeconds ?? (isLong ? 60 : 20);
  const counts = options.peerCounts ?? (isLong ? [100, 300, 1_000] : [100, 300]);
  const directoryCounts = options.directoryPeerCounts ?? (isLong ? [300, 900, 3_000, 10_000] : [300, 900]);
  let caseCount = 0;
  const announce = (name: string) => {
    const title = `${name} (case ${++caseCount} of ${counts.length + directoryCounts.length + 1})`;
    options.progress?.(title);
    return (words: string) => options.progress?.(`${title}: ${words}`);
  };
  const runs = counts.map((count) => {
    const run = measureStandard(count, seconds, 'gossip', announce(`${count} full peers`));
    for (const [name, value] of Object.entries(run)) figures[`peers${count}${name}`] = value;
    goals.push(atMost(`${count} full peers: CPU seconds per virtual second`, run.CpuPerVirtualSecond!, 1));
    const whole = `${count} full peers: CPU seconds of joining and ${seconds} virtual seconds of work`;
    goals.push(atMost(whole, run.WholeCpuSeconds!, seconds));
    return run;
  });
  noteGrowth('growth', counts, runs);
  const directoryRuns = directoryCounts.map((count) => {
    const run = measureStandard(count, seconds, 'dht', announce(`${count} full peers with the directory`));
    for (const [name, value] of Object.entries(run)) figures[`directory${count}${name}`] = value;
    return run;
  });
  noteGrowth('directoryGrowth', directoryCounts, directoryRuns);
  const largest = directoryRuns.at(-1)!;
  const isWhole = directoryCounts.at(-1) === 10_000 && seconds === 60;
  const minutes = largest.WholeCpuSeconds! / 60;
  // Other sizes only show the trend. The targets apply to 10,000 peers and 60 virtual seconds.
  goals.push(
    ...[
      atMost('10,000 full peers, 60 virtual seconds: CPU minutes', round(minutes), 30),
      atMost('10,000 full peers: bytes per peer', largest.BytesPerPeer!, 60_000),
    ].map((goal) => (isWhole ? goal : { ...goal, value: null, ok: false })),
  );
  const faultyPeers = options.faultyPeers ?? (isLong ? 100 : 30);
  announce(`${faultyPeers} full peers under faults`);
  const faulty = measureFaultyPeers(faultyPeers);
  Object.assign(figures, faulty.figures);
  goals.push(...faulty.goals);
  return { figures, goals };

  function noteGrowth(prefix: string, sizes: readonly number[], of: readonly Record<string, number>[]): void {
    const [first, last] = [of[0]!, of.at(-1)!];
    for (const name of ['JoinCpuSeconds', 'CpuPerVirtualSecond', 'WholeCpuSeconds', 'BytesPerPeer'])
      figures[`${prefix}${name}`] = growth(sizes, first[name]!, last[name]!);
  }
}

/** The exponent with which a metric grows in the number of peers: 1 is linear. */
function growth(counts: readonly number[], first: number, last: number): number {
  return counts.length < 2 ? 0 : round(Math.log(last / first) / Math.log(counts.at(-1)! / counts[0]!));
}

/** Real time between two lines of progress. */
const progressMs = 10_000;

/** Reports the virtual time of a run that blocks the thread. The clock is read once per 1,024 events. */
function reportProgress(world: PeerWorld, lengthMs: number, progress: (words: string) => void): void {
  const [virtualStartMs, startMs] = [world.nowMs, performance.now()];
  let [eventCount, shownMs] = [0, startMs];
  world.kernel.watch(() => {
    if (++eventCount % 1_024 !== 0 || performance.now() - shownMs < progressMs) return;
    shownMs = performance.now();
    const done = ((world.nowMs - virtualStartMs) / 1_000).toFixed(1);
    progress(
      `${done} of about ${lengthMs / 1_000} virtual s after ${Math.round((shownMs - startMs) / 1_000)} s`,
    );
  });
}

function measureStandard(
  peerCount: number,
  seconds: number,
  index: 'gossip' | 'dht',
  progress: (words: string) => void,
): Record<string, number> {
  const before = heapBytes();
  const world = new PeerWorld({
    seed: 1,
    peerCount,
    index,
    // A node of a large simulated mesh keeps its last events, not its last 20,000.
    ...(index === 'dht' ? { eventsMax: 20 } : {}),
    link: { latency: { kind: 'uniform', minMs: 10, maxMs: 150 }, jitterShare: 0.1 },
    behaviour: helpfulAgent,
  });
  const workload = new Workload(world);
  const bootMs = index === 'dht' ? 10_000 : 2_000;
  reportProgress(world, (index === 'dht' ? 2 : 1) * bootMs + 3_000 + 1_000 * seconds, progress);
  const joinStart = process.cpuUsage();
  workload.populate(bootMs);
  // Records that were put while the mesh was small are put again where they belong now.
  if (index === 'dht') world.run(10_000);
  workload.openSpaces();
  world.run(3_000);
  const joinSeconds = cpuSeconds(joinStart);
  const eventsBefore = world.kernel.eventCount;
  const start = process.cpuUsage();
  workload.start(seconds * 1_000);
  world.run(seconds * 1_000);
  const cpu = cpuSeconds(start);
  const events = world.kernel.eventCount - eventsBefore;
  return {
    JoinCpuSeconds: round(joinSeconds),
    CpuPerVirtualSecond: round(cpu / seconds),
    WholeCpuSeconds: round(joinSeconds + cpu),
    EventsPerSecond: Math.round(events / cpu),
    EventsPerVirtualSecond: Math.round(events / seconds),
    BytesPerPeer: Math.round((heapBytes() - before) / peerCount),
  };
}
