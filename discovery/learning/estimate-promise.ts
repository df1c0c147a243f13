/**
 * Whom to try next among rivals. Whether a score of 0.6 is worth staying with depends on what can be had, so each
 * rival starts from what all of them usually score: a little above it while a kind of task is new, so that several get
 * a turn, and below it later, when looking further pays less. Of two with the same score, the less known may be the
 * better, and goes first. The numbers were chosen on simulated spreads of skill drawn by lot, for 4 to 8 rivals and 200
 * or 600 jobs, not on those of `bench experience`.
 */

interface Scores {
  readonly good: number;
  readonly bad: number;
}

/** What is taken for usual before anything is known, and how many plays that counts as. */
const assumed = { score: 0.62, playCount: 12 } as const;
/** Plays that the start counts as, against an agent's own. */
const startStrength = 12;
/** How far the start lies above the usual score, at first and in the end; half way after `halfCount` plays of the kind. */
const hope = { first: 0.1, last: -0.18, halfCount: 18 } as const;
/** Standard deviations of its score that a rival is given on top, in the same way. */
const doubt = { first: 0.63, last: 0, halfCount: 36 } as const;
/** Beside so many plays of others, who has none of the last week gets a turn: it may be new, or better than it was. */
const overdueCount = 30;

/** 0 to 1 for each rival, from its plays of this kind and of all kinds. */
export function estimatePromise(
  rivals: readonly { readonly here: Scores; readonly anywhere: Scores }[],
): readonly number[] {
  const sum = (pick: (rival: (typeof rivals)[number]) => number) =>
    rivals.reduce((total, one) => total + pick(one), 0);
  const usual =
    (sum((one) => one.anywhere.good) + assumed.score * assumed.playCount) /
    (sum((one) => countOf(one.anywhere)) + assumed.playCount);
  const playCount = sum((one) => countOf(one.here));
  const byNow = ({ first, last, halfCount }: typeof hope | typeof doubt) =>
    first + ((last - first) * playCount) / (halfCount + playCount);
  const start = Math.min(0.95, Math.max(0.05, usual + byNow(hope)));
  return rivals.map(({ here }) => {
    if (playCount > overdueCount && countOf(here) < 0.5) return 1;
    const strength = countOf(here) + startStrength;
    const mean = (here.good + start * startStrength) / strength;
    return mean + byNow(doubt) * Math.sqrt((mean * (1 - mean)) / (strength + 1));
  });
}

function countOf({ good, bad }: Scores): number {
  return good + bad;
}
