/** The two rules by which an auction's ratings recover: from a rater that is wrong, and from a worker's outage. */
import { priorStrength, provenMin, type Quality } from '../../protocol/selection/index.ts';
import { fade } from '../reputation/evidence.ts';
import { contradicts, type Grade, gradeHalfLifeMs, ownNode, tally } from './quality.ts';

/** By bidder: its grades in one skill, the oldest first. */
export type BidderGrades = readonly (readonly Grade[])[];

/** A bidder pauses while its rivals get this many grades. It then gets about two parts, so one in twenty. */
const pauseCount = 40;
/** A few wrong ratings in a row would already pass for a decline of the bidder. */
const dissentMin = 3;
/** With fewer right results, a bidder has nothing to recover. */
const rightMin = 5;
/** A bidder's past is good if it was at most this far below the best rival's present. A heuristic value. */
const pastGapMax = 0.05;

const count = (grades: readonly Grade[]) => tally(grades.map((grade) => ({ grade, weight: 1 })));

/**
 * Leaves out the raters that contradict the requester about any bidder. If the remaining raters together still
 * contradict the requester about a bidder, only the requester's own grades of that bidder count. Returns
 * `undefined` if nobody contradicts the requester.
 */
export function dropContradicting(
  all: BidderGrades,
  isOwn: (rater: string) => boolean,
): BidderGrades | undefined {
  const bidders = all.map((grades) => {
    const byRater = [...Map.groupBy(grades, ({ job }) => job.rater)];
    const own = count(byRater.flatMap(([rater, some]) => (isOwn(rater) ? some : [])));
    return { grades, own, others: new Map(byRater.filter(([rater]) => !isOwn(rater))) };
  });
  const dissenters = new Set(
    bidders.flatMap(({ own, others }) =>
      [...others].flatMap(([rater, some]) => (contradicts(own, count(some), dissentMin) ? rater : [])),
    ),
  );

  const kept = bidders.map(({ grades, own, others }) => {
    const rest = [...others].flatMap(([rater, some]) => (dissenters.has(rater) ? [] : some));
    const isAlone = contradicts(own, count(rest));
    return grades.filter(({ job: { rater } }) => {
      const isDistrusted = isAlone || dissenters.has(rater);
      return !others.has(rater) || !isDistrusted;
    });
  });
  return kept.some(({ length }, at) => length < all[at]!.length) ? kept : undefined;
}

/** Once this node has evidence of its own on these bidders, other nodes cannot give one of them a further chance. */
export function listTrusted(all: BidderGrades): BidderGrades {
  const own = all.map((grades) => grades.filter(({ job }) => job.node === ownNode));
  return own.reduce((sum, { length }) => sum + length, 0) >= provenMin ? own : all;
}

/** Whether the bidder's record has once been about as good as `rivalQuality`. The past fades as grades do. */
export function hasGoodPast(grades: readonly Grade[], rivalQuality: number, nowMs: number): boolean {
  let good = 0;
  let weight = 0;

  for (const { score, job } of grades) {
    if (score === undefined) continue;
    const faded = fade(nowMs - job.at, gradeHalfLifeMs);
    good += faded * score;
    weight += faded;
    // The margin of half a grade allows for the fading of five recent grades.
    if (good >= rightMin - 0.5 && good / weight >= rivalQuality - pastGapMax) return true;
  }
  return false;
}

/**
 * The bidder's grades since its latest pause, or `undefined` if it has had none.
 * @param rivalTimes the times of its rivals' grades, the oldest first
 */
export function listSincePause(
  grades: readonly Grade[],
  rivalTimes: readonly number[],
): readonly Grade[] | undefined {
  let later = rivalTimes.length;

  for (let at = grades.length; at > 0; at--) {
    const pauseEnd = later;
    while (later > 0 && rivalTimes[later - 1]! > grades[at - 1]!.job.at) later--;
    if (pauseEnd - later >= pauseCount) return grades.slice(at);
  }
  return undefined;
}

/** Only work can show that a bidder has recovered. So after a pause it is a newcomer, and then has the better record. */
export const chooseAfterPause = (lasting: Quality, fresh: Quality): Quality =>
  fresh.evidence < priorStrength / 2 - 0.1 || fresh.overall > lasting.overall ? fresh : lasting;
