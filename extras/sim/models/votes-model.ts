/** Simulates group votes on a factual question with independent or correlated errors, using the production tally. */
import {
  type Ballot,
  type DecisionRecord,
  type DecisionRule,
  tally,
} from '../../../protocol/decisions/index.ts';
import { RunDigest } from '../../../sim/clock/digest.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { integer, optional, required, share } from '../../../sim/scenario/shape.ts';

type VotesScenario = {
  readonly voters: number;
  readonly options: number;
  readonly competence: number;
  readonly correlation: number;
  readonly elections: number;
  readonly rule: 'majority' | 'supermajority' | 'plurality' | 'ranked';
  readonly maliciousShare?: number;
};

export const votesModel: ScenarioModel = {
  name: 'votes',
  about: 'votes on factual questions, with independent or correlated errors and with malicious voters',
  keys: {
    voters: { ...required(integer(1, 255)), note: 'the number of voters' },
    options: { ...required(integer(2, 32)), note: 'the number of options; exactly one option is right' },
    competence: { ...required(share), note: 'the probability that an honest voter is right' },
    correlation: {
      ...required(share),
      note: 'the correlation between two honest votes; each voter copies one shared opinion with probability √correlation',
    },
    elections: required(integer(1, 100_000)),
    rule: required({ type: 'text', oneOf: ['majority', 'supermajority', 'plurality', 'ranked'] }),
    maliciousShare: { ...optional(share), note: 'the share of voters that all choose the same wrong option' },
  },
  metrics: {
    right: 'share of elections that chose the right option, 0 to 1',
    wrong: 'share of elections that chose a wrong option, 0 to 1',
    undecided: 'share of elections without an outcome, 0 to 1',
  },
  run: (settings: VotesScenario, seed) => runVotes(settings, seed),
};

function runVotes(scenario: VotesScenario, seed: number): RunResult {
  const random = RandomStream.fromSeed(seed).split('votes');
  const digest = new RunDigest();
  const counts = { right: 0, wrong: 0, undecided: 0 };
  for (let i = 0; i < scenario.elections; i++) {
    const outcome = hold(scenario, random);
    const decided = outcome === 0 ? 'right' : 'wrong';
    counts[outcome === undefined ? 'undecided' : decided]++;
    digest.add(i, outcome ?? -1, scenario.voters);
  }
  const per = (count: number) => count / scenario.elections;
  return {
    metrics: { right: per(counts.right), wrong: per(counts.wrong), undecided: per(counts.undecided) },
    digest: digest.toString(),
    eventCount: scenario.elections * scenario.voters,
  };
}

/** Holds one election and returns the winning option, or `undefined`. Option 0 is the correct one. */
function hold(scenario: VotesScenario, random: RandomStream): number | undefined {
  const { voters, options: optionCount, correlation, maliciousShare: attackerShare = 0 } = scenario;
  const attackers = Math.round(voters * attackerShare);
  const common = judge(scenario, random);
  // Two votes are correlated if both copy the common judgement, hence the square root.
  const takesOver = Math.sqrt(correlation);
  const firsts = Array.from({ length: voters }, (_, voter) => {
    if (voter < attackers) return 1;
    return random.unit() < takesOver ? common : judge(scenario, random);
  });
  const options = Array.from({ length: optionCount }, (_, i) => `o${i}`);
  const choices = firsts.map((first) =>
    scenario.rule === 'ranked'
      ? [options[first]!, ...random.shuffle(options.filter((_, i) => i !== first))]
      : [options[first]!],
  );
  const decision = {
    options,
    rule: ruleOf(scenario.rule),
    voters: choices.map((_, i) => ({ did: `v${i}`, weight: 1 })),
  };
  const ballots = choices.map((choice, i) => ({ voter: `v${i}`, choice }));
  const outcome = tally(decision as unknown as DecisionRecord, ballots as unknown as readonly Ballot[]);
  return outcome.type === 'decided' ? options.indexOf(outcome.option) : undefined;
}

function judge({ competence, options }: VotesScenario, random: RandomStream): number {
  return random.unit() < competence ? 0 : 1 + random.below(options - 1);
}

/** Plurality is approval voting in which each voter approves one option. */
function ruleOf(rule: VotesScenario['rule']): DecisionRule {
  if (rule === 'plurality') return { method: 'approval' };
  return rule === 'supermajority' ? { method: rule, numerator: 2, denominator: 3 } : { method: rule };
}
