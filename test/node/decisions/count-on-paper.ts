/** Counts a generated vote as docs/votes.md describes it. It imports nothing of the product. */
import type { DrawnVote, DrawnVoter, Scene } from './draw-vote.ts';

export interface HeldVote {
  /** `undecided` also if too few voters joined to hold the vote. */
  readonly outcome: string;
  readonly reason?: string | null | undefined;
  readonly ballots: Readonly<Record<string, readonly string[]>>;
  /** By voter: the machines on which its handler got the question, in order. */
  readonly asked: Readonly<Record<string, readonly number[]>>;
  /** The machine of the voter that was asked to break a tie. It picks the first option. */
  readonly tieMachine?: number | null | undefined;
}

type Cast = DrawnVoter & { readonly machine: number };

/** Lists how the results differ from the counts on paper, each with the facts of its vote. */
export function compareWithPaper({ votes, ...scene }: Scene, results: readonly HeldVote[]): string[] {
  return votes.flatMap((vote, at) => {
    const facts = JSON.stringify({ ...scene, agents: undefined, ...vote, held: results[at] });
    return compareVote({ ...scene, ...vote }, results[at]!).map((problem) => `${problem}: ${facts}`);
  });
}

function compareVote(vote: DrawnVote, held: HeldVote): string[] {
  const cast = listCast(vote, held);
  const problems: string[] = [];

  const outcome = findOutcome(vote, held, cast);
  const isExcused = held.reason === 'no-agreement' && exceedsTolerance(vote, cast);
  if (held.outcome !== outcome && !isExcused) {
    problems.push(`${held.outcome} (${held.reason}), not ${outcome}`);
  }

  for (const [name, choice] of Object.entries(held.ballots)) {
    if (cast.find((cast) => cast.name === name)?.choice.join() !== choice.join()) {
      problems.push(`${name} did not cast this ballot in time`);
    }
  }

  const waitsForAll = vote.timeoutMs !== undefined && vote.rule !== 'byzantine' && held.reason !== 'not-held';
  for (const { name, machine } of waitsForAll ? cast : []) {
    if (held.asked[name]?.includes(machine) && !(name in held.ballots)) {
      problems.push(`the ballot of ${name} is lost`);
    }
  }

  return problems;
}

function listCast({ voters, loss, deadlineMs }: DrawnVote, { asked }: HeldVote): Cast[] {
  const timely = voters.filter(({ atMs }) => atMs < deadlineMs);
  const canCastOn = (voter: DrawnVoter) => (machine: number) =>
    machine !== loss?.machine || voter.atMs < loss.atMs;
  // No other replica is asked if the new round would lose the ballot of a voter without replicas.
  const isFinal = timely.some(
    ({ machines, atMs }) => loss && `${machines}` === `${loss.machine}` && atMs < loss.atMs,
  );

  return timely.flatMap((voter) => {
    const substitute = isFinal ? undefined : voter.machines.find(canCastOn(voter));
    const machine = asked[voter.name]?.findLast(canCastOn(voter)) ?? substitute;
    return machine === undefined ? [] : { ...voter, machine };
  });
}

function findOutcome(vote: DrawnVote, held: HeldVote, cast: readonly Cast[]): string {
  const [first = 'undecided', ...tied] = listWinners(
    vote,
    cast.map(({ choice }) => choice),
  );
  if (new Set(cast.map(({ machine }) => machine)).size < vote.machinesMin) return 'undecided';
  if (tied.length === 0) return first;
  if (!vote.tieBreak || vote.rule === 'byzantine') return 'undecided';

  // A hash chooses the voter that breaks a tie, so it may be on the lost machine.
  const lost = vote.loss?.machine ?? -1;
  const mayLackLeader =
    vote.voters.some(({ machines }) => machines.includes(lost)) && (held.tieMachine ?? lost) === lost;
  return mayLackLeader && held.outcome === 'undecided' ? 'undecided' : first;
}

function listWinners(
  { rule, options, voters }: DrawnVote,
  choices: readonly (readonly string[])[],
): string[] {
  const votesFor = (option: string) => choices.filter((choice) => choice.includes(option)).length;
  const most = Math.max(1, ...options.map(votesFor));
  const leading = options.filter((option) => votesFor(option) === most);
  const half = voters.length / 2;

  if (rule === 'unanimity') return most === voters.length ? leading : [];
  if (rule === 'two-thirds') return most >= Math.ceil((2 * voters.length) / 3) ? leading : [];
  if (rule === 'majority') return most > half || (leading.length > 1 && choices.length > half) ? leading : [];
  if (choices.filter(({ length }) => length > 0).length <= half) return [];
  return rule === 'ranked' ? listUnbeaten(options, choices) : leading;
}

/** The Schulze method for up to three options, where a path has at most one stop. */
function listUnbeaten(options: readonly string[], rankings: readonly (readonly string[])[]): string[] {
  const prefer = (a: string, b: string) =>
    rankings.filter((ranking) => ranking.find((option) => option === a || option === b) === a).length;
  const win = (a: string, b: string) => (prefer(a, b) > prefer(b, a) ? prefer(a, b) : 0);
  const path = (a: string, b: string) =>
    Math.max(win(a, b), ...options.map((stop) => Math.min(win(a, stop), win(stop, b))));
  return options.filter((a) => options.every((b) => path(a, b) >= path(b, a)));
}

/** BFT consensus needs the ballots of more than two thirds of the voters, and four machines to survive a loss. */
function exceedsTolerance({ voters, machineCount, loss }: DrawnVote, cast: readonly Cast[]): boolean {
  return 3 * cast.length <= 2 * voters.length || (loss !== undefined && machineCount < 4);
}
