/**
 * Scores competing agents to balance exploration and exploitation. Each agent's prior is the usual score of all
 * candidates: slightly above it while a kind of task is new, so that several get tried, and below it later, when
 * exploring pays less. At equal scores the less known agent goes first. The constants were tuned on simulated random
 * skill distributions with 4 to 8 agents and 200 or 600 jobs, not on those of `bench experience`.
 */

interface Scores {
  readonly good: number;
  readonly bad: number;
}

/** The assumed usual score before any data exists, and its weight in team records. */
const assumed = { score: 0.62, playCount: 12 } as const;
/** The weight of the prior against an agent's own history, in team records. */
const startStrength = 12;
/**
 * The prior's offset from the usual score, initially and in the limit. It is halfway after `halfCount` team records.
 */
const hope = { first: 0.1, last: -0.18, halfCount: 18 } as const;
/** The exploration bonus in standard deviations, which decays in the same way. */
const doubt = { first: 0.63, last: 0, halfCount: 36 } as const;
/**
 * Once others have this many team records, an agent with none in the last week gets a turn, since it may have improved.
 */
const overdueCount = 30;

/** Returns a selection score from 0 to 1 for each agent, from its history at this kind of task and at all kinds. */
export function scoreCandidates(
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
