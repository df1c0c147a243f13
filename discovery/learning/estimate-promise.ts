/**
 * Whom to try next among rivals. Whether a score of 0.6 is worth staying with depends on what can be had, so each
 * rival starts from what all of them usually score: a little above it while a kind of task is new, so that several get
 * a turn, and below it later, when looking further pays less. The numbers were chosen on simulated spreads of skill
 * other than those of `bench experience`.
 */

interface Scores {
  readonly good: number;
  readonly bad: number;
}

/** What is taken for usual before anything is known, and how many plays that counts as. */
const assumed = { score: 0.7, playCount: 20 } as const;
/** Plays that the start counts as, against an agent's own. */
const startStrength = 6;
/** The start begins so far above the usual score, meets it after `evenCount` plays, and ends as far below. */
const hope = 0.15;
const evenCount = 20;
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
  const start = Math.min(
    0.95,
    Math.max(0.05, usual + (hope * (evenCount - playCount)) / (evenCount + playCount)),
  );
  return rivals.map(({ here }) =>
    playCount > overdueCount && countOf(here) < 0.5
      ? 1
      : (here.good + start * startStrength) / (countOf(here) + startStrength),
  );
}

function countOf({ good, bad }: Scores): number {
  return good + bad;
}
