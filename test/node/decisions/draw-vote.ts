/** Generates votes as plain data, which a requester in either language can hold. */
import { RandomStream } from '../../../sim/clock/random.ts';

export interface DrawnVoter {
  readonly name: string;
  /** A replicated voter has two. */
  readonly machines: readonly number[];
  readonly choice: readonly string[];
  /** When it answers, from the start of the vote. */
  readonly atMs: number;
}

export type Scene = ReturnType<typeof drawScene>;
export type DrawnVote = Scene['votes'][number] & Omit<Scene, 'votes'>;

export const votesPerScene = 10;

const rules = [
  'majority',
  'majority',
  'two-thirds',
  'unanimity',
  'approval',
  'ranked',
  'byzantine',
  'byzantine',
] as const;
const neverMs = 500_000;
/** A ballot that is cast this close to the loss of its machine may or may not leave it. */
const blurMs = 300;

/** Draws a mesh, and the votes that its agents hold at once. The requester is on machine 0, which is never lost. */
export function drawScene(seed: number, defaultMs = 30_000) {
  const random = RandomStream.fromSeed(seed);
  const pick = <Item>(items: readonly Item[]) => items[random.below(items.length)]!;

  const machineCount = pick([1, 2, 3, 4, 4, 5, 6]);
  const timeoutMs = pick([undefined, undefined, 8_000, 15_000]);
  const deadlineMs = timeoutMs ?? defaultMs;
  const fault = {
    kind: pick(['crash', 'freeze'] as const),
    machine: 1 + random.below(Math.max(1, machineCount - 1)),
    atMs: pick([-25_000, -100, 700, 700 + random.below(deadlineMs - 1_000)]),
  };
  const loss = machineCount > 1 && random.chance(0.5) ? fault : undefined;

  const replicaShare = machineCount > 1 ? pick([0, 0, 0.4]) : 0;
  const agents = Array.from({ length: 1 + random.below(12) }, (_, at) => {
    const machine = random.chance(0.6) ? at % machineCount : random.below(machineCount);
    const machines = random.chance(replicaShare) ? [machine, (machine + 1) % machineCount] : [machine];
    return { name: `voter${at}`, machines };
  });

  function drawTime(slowShare: number): number {
    // A round with another replica has a later deadline.
    if (random.chance(0.05)) return replicaShare > 0 ? neverMs : deadlineMs + 200;

    const slowMs = random.chance(0.3) ? deadlineMs - 20 : random.below(deadlineMs - 100);
    const atMs = random.chance(slowShare) ? slowMs : random.below(300);
    const isBlurred = loss !== undefined && Math.abs(atMs - loss.atMs) < blurMs;
    return isBlurred ? 0 : atMs;
  }

  function drawVote() {
    const rule = pick(rules);
    const options = ['a', 'b', 'c'].slice(0, pick([2, 2, 3]));
    const agreement = pick([0, 0.4, 0.9]);
    const slowShare = pick([0.1, 0.4, 1]);

    const voters = agents.map((agent): DrawnVoter => {
      const choice = [random.chance(agreement) ? 'a' : pick(options)];
      if (rule === 'approval' || rule === 'ranked') choice.push(pick(options), pick(options));
      return { ...agent, choice: random.chance(0.12) ? [] : [...new Set(choice)], atMs: drawTime(slowShare) };
    });
    const machinesMin = Math.min(voters.length, pick([1, 1, 1, 2, 3, machineCount]));
    return { rule, options, voters, machinesMin, tieBreak: random.chance(0.5) };
  }

  // After an earlier vote, the requester's node knows that the voters need no space.
  const earlierRules = pick([
    [],
    ['majority', 'majority'],
    ['majority', 'majority', 'byzantine', 'byzantine'],
  ] as const);
  const votes = Array.from({ length: votesPerScene }, drawVote);
  return { seed, machineCount, timeoutMs, deadlineMs, loss, agents, earlierRules, votes };
}
