import { RandomStream } from '../../../sim/clock/random.ts';
import { MajorityQuestion } from './ballots.ts';
import type { Replication } from './replication.ts';

const sizes = [11, 101] as const;
const competence = 0.6;
/** Correlation of any two votes: 1 / (right + wrong + 1). */
const urn = { right: 2.4, wrong: 1.6 } as const;
const electionsPerSeed = 200;
/**
 * The limit of majority accuracy as voters increase: P(X > 1/2) for X ~ Beta(2.4, 1.6). A test checks it by
 * integration.
 */
export const deFinettiLimit = 0.6724;

/** Replicates the jury theorem with correlated voters, where adding voters hardly helps. */
export const correlatedJury: Replication = {
  id: 'correlated-jury',
  title: 'With correlated votes, a majority of 101 voters is hardly more accurate than a majority of 11',
  citation:
    'Ladha 1993, Condorcet’s jury theorem in light of de Finetti’s theorem; Ladha 1992; Kaniovski 2010',
  mechanism:
    'each vote is drawn from a Pólya urn that holds the earlier votes, so all votes are equally likely to be right but are correlated; ' +
    'the production state machine counts the ballots',
  inputs: {
    voters: sizes.join(', '),
    competence,
    correlation: 0.2,
    elections: `${electionsPerSeed} per seed (chosen here)`,
  },
  confirmed:
    'The de Finetti limit of a Pólya urn is a beta distribution (a textbook result). A test integrates its mass above one half.',
  seedCount: 40,
  figures: [
    {
      name: 'rightMajority101',
      about: 'share of elections of 101 correlated voters whose outcome was right',
      band: { low: deFinettiLimit - 0.005, high: deFinettiLimit + 0.005 },
      why: 'the mass of the limiting beta distribution above one half, ± 0.005 because the number of voters is finite',
      halfWidthMax: 0.02,
    },
    {
      name: 'gain',
      about: 'accuracy of 101 correlated voters minus accuracy of 11 correlated voters',
      band: { low: -0.01, high: 0.03 },
      why: 'the gain is at most the limiting accuracy minus the accuracy of 11 voters; independent voters gain 0.226 (0.979 − 0.753)',
      halfWidthMax: 0.02,
    },
  ],
  measure(seed) {
    const share = (size: number) => rightShare(size, RandomStream.fromSeed(seed).split('jury', size));
    const few = share(sizes[0]);
    const many = share(sizes[1]);
    return { rightMajority101: many, gain: many - few };
  },
};

function rightShare(voters: number, random: RandomStream): number {
  const question = new MajorityQuestion(voters);
  let right = 0;
  for (let i = 0; i < electionsPerSeed; i++) if (question.isRight(drawFromUrn(voters, random))) right++;
  return right / electionsPerSeed;
}

function drawFromUrn(voters: number, random: RandomStream): boolean[] {
  let rightBalls: number = urn.right;
  let balls: number = urn.right + urn.wrong;
  return Array.from({ length: voters }, () => {
    const isRight = random.unit() * balls < rightBalls;
    balls++;
    if (isRight) rightBalls++;
    return isRight;
  });
}
