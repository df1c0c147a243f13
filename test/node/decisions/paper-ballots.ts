/** Unsigned votes on the options a, b and c. */
import type { DecisionRule } from '../../../protocol/decisions/index.ts';

export type Method = DecisionRule['method'];

/** @param text such as `a ba*3 - ?`: a choice, a list with the weight 3, an abstention and a missing ballot */
export function readBallots(text: string, method: Method = 'majority') {
  const rule: DecisionRule =
    method === 'supermajority' ? { method, numerator: 2, denominator: 3 } : { method };
  const voters = text.split(' ').map((word, at) => {
    const [letters = '', weight = 1] = word.split('*');
    return { did: `${at}`, weight: Number(weight), letters };
  });

  return {
    electorate: { rule, options: ['a', 'b', 'c'], voters },
    ballots: voters
      .filter(({ letters }) => letters !== '?')
      .map(({ did, letters }) => ({ voter: did, choice: [...letters.replace('-', '')] })),
    missing: voters.filter(({ letters }) => letters === '?').map(({ did }) => did),
  };
}
