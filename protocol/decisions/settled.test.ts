import { expect, test } from 'vitest';
import type { DecisionRule } from './records.ts';
import { isTallySettled } from './settled.ts';
import { type Choice, tally } from './tally.ts';

const options = ['a', 'b', 'c'];
const singles = ['', ...options];
const voters = [3, 2, 1, 1, 1].map((weight, at) => ({ did: String(at), weight }));

/** Every way in which these voters can vote or stay silent. */
function listBallots([voter, ...others]: readonly string[], choices: readonly string[]): Choice[][] {
  if (voter === undefined) return [[]];
  return listBallots(others, choices).flatMap((rest) => [
    rest,
    ...choices.map((choice) => [{ voter, choice: [...choice] }, ...rest]),
  ]);
}

test.for<[DecisionRule, string[]]>([
  [{ method: 'majority' }, singles],
  [{ method: 'weighted' }, singles],
  [{ method: 'supermajority', numerator: 2, denominator: 3 }, singles],
  [{ method: 'unanimity' }, singles],
  [{ method: 'approval' }, [...singles, 'ab', 'bc']],
  [{ method: 'ranked' }, ['', 'ab', 'ac', 'ba', 'bc', 'ca', 'cb']],
])('under %j, no further ballots change a settled tally', ([rule, choices]) => {
  const electorate = { rule, options, voters };
  const expected = ['3', '4'];
  const settled = listBallots(['0', '1', '2'], choices).filter((cast) =>
    isTallySettled(electorate, cast, expected),
  );
  expect(settled).not.toEqual([]);

  for (const cast of settled) {
    const tallies = listBallots(expected, choices).map((more) =>
      JSON.stringify(tally(electorate, [...cast, ...more])),
    );
    expect(new Set(tallies).size, JSON.stringify(cast)).toBe(1);
  }
});
