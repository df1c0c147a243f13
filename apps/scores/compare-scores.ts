/** The one comparison of versions. A score is from 0 to 1, and every interval is of 95 %. */
import { comparePairs, wilsonInterval } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';

export type Accuracy = ReturnType<typeof compareScores>[number];

/** Five wins of five come by chance once in sixteen trials, which neither interval sees. */
const differingMin = 6;

/** Each version has the scores of its cases. Its `difference` from the first is over the cases that both have. */
export function compareScores(versions: readonly ReadonlyMap<unknown, number>[]) {
  return versions.map((scores, at) => {
    const accuracy = scores.size === 0 ? undefined : meanOf([...scores.values()]);
    const pairs = [...versions[0]!].flatMap(([key, first]) =>
      scores.has(key) ? [[first, scores.get(key)!] as const] : [],
    );
    return {
      count: scores.size,
      accuracy,
      interval: accuracy === undefined ? undefined : wilsonInterval(accuracy, scores.size),
      difference: at > 0 && pairs.length > 0 ? compareScorePairs(pairs) : undefined,
    };
  });
}

/** The second minus the first, with Student's interval. It is clear if Wilson's interval for the share of wins agrees. */
export function compareScorePairs(pairs: readonly (readonly [number, number])[]) {
  const { difference: mean, interval, isClear } = comparePairs(pairs);
  const wins = pairs.filter(([first, second]) => second > first).length;
  const losses = pairs.filter(([first, second]) => second < first).length;
  const share = wilsonInterval(wins / (wins + losses), wins + losses);
  return {
    count: pairs.length,
    mean,
    low: Math.max(-1, interval.low),
    high: Math.min(1, interval.high),
    wins,
    losses,
    isClear: isClear && wins + losses >= differingMin && (mean > 0 ? share.low > 0.5 : share.high < 0.5),
  };
}
