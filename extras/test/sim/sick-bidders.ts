/**
 * A model of 20 requesters and 40 unequal bidders, of which eight are sick or overbid. It uses the product's record of
 * health and its weighing of bidders. Messages take no time, and reputation is the share of good results.
 */
import { weighHealth } from '../../../client/patterns/bidder-health.ts';
import type { AskerCandidate } from '../../../protocol/coalition/index.ts';
import { type WorkEnd, WorkerHealth, type WorkerReport } from '../../../protocol/work/index.ts';
import { createRandom } from '../../../sim/clock/random.ts';

export interface Design {
  /** With `shared`, one dispatcher sees all work and all results. */
  readonly health: 'own' | 'shared' | 'off';
  readonly reputation: 'own' | 'shared';
  readonly hasBids: boolean;
}

const counts = { requesters: 20, bidders: 40, tasks: 4_000, slots: 2 } as const;
const gapMs = 50;
const timeoutMs = 60_000;
const faults = ['fails', 'hangs', 'slow', 'overbids'] as const;

function drawBidder(at: number, random: () => number) {
  const fault = at < counts.bidders / 5 ? faults[at % faults.length] : undefined;
  const quality = 0.9 + 0.1 * random();
  const usualMs = 500 * 4 ** random();
  return {
    agent: `bidder${at}`,
    confidence: fault === 'overbids' ? 1 : quality,
    successShare: { fails: 0, overbids: 0.5 }[fault as string] ?? quality,
    workMs: { fails: 20, hangs: Infinity, slow: 50 * usualMs }[fault as string] ?? usualMs,
    openCount: 0,
  };
}

function report(health: WorkerHealth, atMs: number): Map<string, WorkerReport> {
  const reports = new Map<string, WorkerReport>();
  for (const agent of health.workers()) {
    const avoidance = health.avoidanceOf(agent, atMs);
    if (avoidance || health.isOnTrial(agent))
      reports.set(agent, { kind: '', agent, name: agent, ...avoidance });
  }
  return reports;
}

export function runSickBidders(design: Design, seed: number) {
  const random = createRandom(seed);
  const bidders = Array.from({ length: counts.bidders }, (_, at) => drawBidder(at, random));
  const requesters = Array.from({ length: counts.requesters }, () => ({
    health: new WorkerHealth(),
    results: new Map(bidders.map(({ agent }) => [agent, { good: 1, all: 2 }])),
  }));
  const ends: { readonly atMs: number; finish(): void }[] = [];
  const totals = { failedCount: 0, slowCount: 0, ms: 0 };

  for (let task = 0; task < counts.tasks; task++) {
    const nowMs = task * gapMs;
    ends.sort((a, b) => a.atMs - b.atMs);
    while (ends[0] !== undefined && ends[0].atMs <= nowMs) ends.shift()!.finish();

    const own = task % counts.requesters;
    const { health } = requesters[design.health === 'shared' ? 0 : own]!;
    const { results } = requesters[design.reputation === 'shared' ? 0 : own]!;
    const free = bidders.filter(({ openCount }) => openCount < counts.slots);
    const candidates = free.map(({ agent, confidence }) => {
      const { good, all } = results.get(agent)!;
      const bid = design.hasBids ? confidence : 0.95;
      return {
        agent,
        reputation: good / all,
        qualities: { part: (bid * good) / all },
      } as unknown as AskerCandidate;
    });
    const known = design.health === 'off' ? new Map() : report(health, nowMs);
    const { weighed } = weighHealth(candidates, known, { isJudged: false, isPriced: false });
    const scores = weighed.map(({ qualities }) => qualities.part! + 1e-9 * random());
    const winner = free[scores.indexOf(Math.max(...scores))]!;

    const ms = Math.min(timeoutMs, winner.workMs * (0.5 + random()));
    const end: WorkEnd = ms === timeoutMs ? 'abandoned' : random() < winner.successShare ? 'done' : 'failed';
    winner.openCount += 1;
    health.begin(winner.agent, task, nowMs);
    ends.push({
      atMs: nowMs + ms,
      finish() {
        const isBad = health.end(winner.agent, task, end, nowMs + ms);
        const record = results.get(winner.agent)!;
        record.all += 1;
        record.good += Number(end === 'done' && (design.health === 'off' || !isBad));
        winner.openCount -= 1;
      },
    });

    totals.failedCount += Number(end !== 'done');
    totals.slowCount += Number(ms > 10_000);
    totals.ms += ms;
  }

  return {
    failedPercent: (100 * totals.failedCount) / counts.tasks,
    slowPercent: (100 * totals.slowCount) / counts.tasks,
    meanSeconds: totals.ms / counts.tasks / 1_000,
  };
}
