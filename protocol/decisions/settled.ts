/** Decides whether further ballots can change a tally. */
import { countPairs } from './schulze.ts';
import { type Choice, type Electorate, tally, weighBallots } from './tally.ts';

/**
 * Whether the tally stays as it is, whatever the `expected` voters choose, and whichever of them vote. In a few close
 * votes it says no although the tally would stay, but never the reverse.
 */
export function isTallySettled(
  electorate: Electorate,
  ballots: readonly Choice[],
  expected: readonly string[],
): boolean {
  const now = tally(electorate, ballots);
  if (now.type === 'tied') return expected.length === 0;

  const allChoose = (choice: string[]) => expected.map((voter) => ({ voter, choice }));
  const holdsAgainst = (option: string) =>
    JSON.stringify(tally(electorate, [...ballots, ...allChoose([option])])) === JSON.stringify(now);
  if (!electorate.options.every(holdsAgainst)) return false;

  // Voters that split can do more than voters that agree: they can cause a tie, or a cycle of preferences.
  const { method } = electorate.rule;
  const isMissed = now.type === 'undecided' && now.reason === 'missed';
  const mayTie = isMissed && (method === 'majority' || method === 'weighted');
  const mayCycle = now.type === 'decided' && method === 'ranked';
  if (!mayTie && !mayCycle) return true;

  const openWeight = weighBallots(electorate, allChoose([])).reduce((sum, { weight }) => sum + weight, 0);
  return hasLeadOver(openWeight, electorate, ballots);
}

/** Whether one option is preferred to each other one by more than `margin`. */
function hasLeadOver(margin: number, electorate: Electorate, ballots: readonly Choice[]): boolean {
  const rankings = weighBallots(electorate, ballots).map(({ choice, weight }) => ({
    ranking: choice,
    weight,
  }));
  const pairs = countPairs(electorate.options, rankings);
  return pairs.some((row, a) => row.every((weight, b) => a === b || weight - pairs[b]![a]! > margin));
}
