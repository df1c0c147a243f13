/**
 * The health of the workers of one kind of work, judged against each other. It only orders them: it cancels nothing, and
 * if all are sick, all still work. `breaker.ts` holds the one rule that refuses work.
 * @see Envoy's outlier detection, and Page 1954, "Continuous Inspection Schemes" (CUSUM)
 */

import { BoundedMap, BoundedSet } from '../collections/bounded.ts';

/** `abandoned`: its requester gave up, which counts only if the work was late. `skipped` says nothing about the worker. */
export const workEnds = ['done', 'failed', 'abandoned', 'skipped'] as const;
export type WorkEnd = (typeof workEnds)[number];

export interface Avoidance {
  /** `overdue`: work that it has begun is late, and it has finished nothing since. */
  readonly reason: 'failing' | 'slow' | 'overdue';
  /** Unix ms. Absent for `overdue`, which ends with the work. */
  readonly untilAt?: number | undefined;
  /** For `slow`: how many times as long as its peers the worker took. */
  readonly slowdown?: number | undefined;
}

interface OpenWork {
  readonly startedAtMs: number;
  readonly promisedMs: number | undefined;
}

class Worker {
  /** The oldest first. */
  readonly open = new Map<unknown, OpenWork>();
  /** The log-likelihood ratio of "sick" to "like its peers", over its latest results. */
  suspicion = 0;
  /** Sums in which older results fade. */
  resultCount = 0;
  badCount = 0;
  /** The longest recent time of a success, which fades too. */
  peakMs = 0;
  succeededAtMs = -Infinity;
  /** The number of good results that the worker still needs after its last bad result. */
  trialCount = 0;
  restMs = 0;
  rest: (Avoidance & { readonly untilAt: number }) | undefined;
}

/** Work is late after this multiple of the promised time, or of the peers' peak. `unknownMs` applies while there is neither. */
const late = { ofPromise: 1.5, ofPeers: 3, msMin: 1_000, unknownMs: 5_000 } as const;
/** Shares of bad results. With `suspicionMax`, two in a row make a worker sick, or four if its peers fail one in ten. */
const badShare = { sick: 0.5, healthy: 0.02 } as const;
const suspicionMax = 6;
const restMs = { first: 30_000, max: 300_000 } as const;
const fading = 0.98;
const trialResults = 20;
/** Enough for a fair comparison, at a cost that does not grow with a crowd. */
const peersMax = 16;
const workersMax = 1_024;

export class WorkerHealth {
  readonly #workers = new BoundedMap<string, Worker>(workersMax);
  /** The workers with the latest results, the oldest first. */
  readonly #recent = new BoundedSet<Worker>(peersMax);

  readonly #areUnlike: boolean;

  /** Bidders are different programs, so each one's own successes also set its measure. */
  constructor(areUnlike = false) {
    this.#areUnlike = areUnlike;
  }

  get hasOpenWork(): boolean {
    return this.#workers.values().some(({ open }) => open.size > 0);
  }

  workers(): Iterable<string> {
    return this.#workers.keys();
  }

  /** `work` is any value that identifies it. A `promisedMs` of Infinity is never late. */
  begin(worker: string, work: unknown, atMs: number, promisedMs?: number): void {
    if (!this.#workers.has(worker)) {
      this.#workers.set(worker, new Worker());
    }
    this.#workers.get(worker)!.open.set(work, { startedAtMs: atMs, promisedMs });
  }

  /** Returns whether the result counts against the worker. `isExpired`: the work was abandoned at its deadline. */
  end(worker: string, work: unknown, end: WorkEnd, atMs: number, isExpired = false): boolean {
    const workerState = this.#workers.get(worker);
    const open = workerState?.open.get(work);
    if (workerState === undefined || open === undefined) return false;
    workerState.open.delete(work);
    if (end === 'skipped') return false;

    const tookMs = atMs - open.startedAtMs;
    if (this.#areUnlike && end === 'done') workerState.peakMs ||= tookMs;
    // A success cannot be slow while there is nothing to compare it with.
    const unknownMs = end === 'done' ? Infinity : late.unknownMs;
    const lateness = tookMs <= late.msMin ? 0 : tookMs / (this.#findLateMs(workerState, open) ?? unknownMs);
    // A deadline may be shorter than the time after which work is late.
    const hasHung =
      isExpired &&
      open.promisedMs === undefined &&
      tookMs > this.#findPeakMs(workerState, workerState.peakMs);
    if (end === 'abandoned' && lateness <= 1 && !hasHung) return false;

    const isBad = end !== 'done' || lateness > 1;
    // Each further sample of a worker that hangs costs a whole timeout, so a very late one counts twice.
    this.#count(workerState, isBad, lateness > 3 ? 2 : 1, atMs);
    if (end === 'done') {
      workerState.succeededAtMs = atMs;
      const skewsPeak = this.#areUnlike && isBad;
      if (!skewsPeak) workerState.peakMs = Math.max(tookMs, fading * workerState.peakMs, 1);
    }

    if (isBad && workerState.suspicion >= suspicionMax && !isResting(workerState, atMs)) {
      startRest(
        workerState,
        end === 'done'
          ? { reason: 'slow', slowdown: Math.round(late.ofPeers * lateness) }
          : { reason: 'failing' },
        atMs,
      );
    }
    return isBad;
  }

  /** Why the worker goes last now, if it does. */
  avoidanceOf(worker: string, atMs: number): Avoidance | undefined {
    const own = this.#workers.get(worker);
    if (own === undefined) return undefined;
    if (isResting(own, atMs)) return own.rest;

    const [oldest] = own.open.values();
    if (oldest === undefined || own.succeededAtMs > oldest.startedAtMs) return undefined;
    const openMs = atMs - oldest.startedAtMs;
    if (openMs <= late.msMin) return undefined;

    // A worker's own usual time extends the limit, unless the worker has had a bad result recently.
    const usualMs = own.trialCount > 0 || oldest.promisedMs !== undefined ? 0 : late.ofPeers * own.peakMs;
    const lateMs = Math.max(usualMs, this.#findLateMs(own, oldest) ?? (usualMs || late.unknownMs));
    return openMs > lateMs ? { reason: 'overdue' } : undefined;
  }

  /** Whether it has been avoided, and has had too few good results since. */
  isOnTrial(worker: string): boolean {
    return (this.#workers.get(worker)?.restMs ?? 0) > 0;
  }

  #findLateMs(own: Worker, { promisedMs }: OpenWork): number | undefined {
    if (promisedMs !== undefined) return late.msMin + late.ofPromise * promisedMs;

    const peakMs = this.#findPeakMs(own, this.#areUnlike ? own.peakMs : 0);
    return peakMs === 0 ? undefined : Math.max(late.msMin, late.ofPeers * peakMs);
  }

  /** The longest recent success of its healthy peers, and at least `leastMs`. */
  #findPeakMs(own: Worker, leastMs: number): number {
    let peakMs = leastMs;
    for (const peer of this.#recent) {
      if (peer !== own && peer.suspicion < suspicionMax) peakMs = Math.max(peakMs, peer.peakMs);
    }
    return peakMs;
  }

  #count(own: Worker, isBad: boolean, weight: number, atMs: number): void {
    if (isBad || own.suspicion > 0) {
      const usual = this.#findPeersBadShare(own, atMs);
      const ratio = isBad ? badShare.sick / usual : (1 - badShare.sick) / (1 - usual);
      own.suspicion = Math.min(1.5 * suspicionMax, Math.max(0, own.suspicion + weight * Math.log(ratio)));
    }

    own.resultCount = fading * own.resultCount + 1;
    own.badCount = fading * own.badCount + Number(isBad);
    own.trialCount = isBad ? trialResults : Math.max(0, own.trialCount - 1);
    if (own.trialCount === 0) own.restMs = 0;

    this.#recent.delete(own);
    this.#recent.add(own);
  }

  /** Inputs that fail everywhere raise it, and so accuse nobody. */
  #findPeersBadShare(own: Worker, atMs: number): number {
    let badCount = 0;
    let resultCount = 1;
    for (const peer of this.#recent) {
      if (peer === own || isResting(peer, atMs)) continue;
      badCount += peer.badCount;
      resultCount += peer.resultCount;
    }
    return Math.min(badShare.sick, Math.max(badShare.healthy, badCount / resultCount));
  }
}

const isResting = ({ rest }: Worker, atMs: number) => rest !== undefined && atMs < rest.untilAt;

function startRest(own: Worker, why: Avoidance, atMs: number): void {
  own.restMs = Math.min(restMs.max, 2 * own.restMs || restMs.first);
  own.rest = { ...why, untilAt: atMs + own.restMs };
  // Suspicion starts above the limit, so that a few successes after the rest do not clear the worker.
  own.suspicion = 1.5 * suspicionMax;
}
