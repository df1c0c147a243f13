/**
 * The one rule that closes the ballots of every vote.
 *
 * 1. Ballots close at the deadline, or once all are in.
 * 2. They stay open while a missing ballot can change the result. That includes the quorum and `machinesMin`.
 * 3. Once the result is settled, the vote's patience says whose ballots are still awaited, for the record.
 *
 * A voter that the question never reached, and whose machine is down, is not expected to vote.
 */
import { votersMax } from './records.ts';
import { isTallySettled } from './settled.ts';
import { type Choice, type Electorate, tally } from './tally.ts';

/**
 * The voters that a settled vote waits for: `all` that have joined, the voters on `live` machines, the `timely`
 * voters among these, or `none`.
 */
export const patiences = ['all', 'live', 'timely', 'none'] as const;
export type Patience = (typeof patiences)[number];

export interface MissingVoter {
  readonly did: string;
  /** False if it has not joined, or if its machine has been silent since the vote opened. */
  readonly isReached: boolean;
  /** The state of the voter's machine. A machine that is `down` is lost, or is suspect and has no connection. */
  readonly state: 'alive' | 'suspect' | 'down';
  readonly travelMs: number;
}

export interface OpenVote {
  readonly electorate: Electorate;
  /** The ballots, except from voters who signed two. */
  readonly ballots: readonly Choice[];
  readonly missing: readonly MissingVoter[];
  readonly machineOf: (voter: string) => string | undefined;
  readonly patience: Patience;
  /** The number of ballots that BFT consensus needs, or 0. */
  readonly ballotsMin: number;
  readonly machinesMin: number;
  /** Voters outside the electorate, whom the requester counts as missing. */
  readonly absentWeight: number;
  /** The time until the ballots' deadline. It is negative afterwards. */
  readonly leftMs: number;
  readonly openMs: number;
  /** The value of `openMs` at the latest ballot. */
  readonly slowestMs: number;
}

export type Closing = 'complete' | 'deadline' | 'settled';

/** The time that a ballot which is cast at the deadline has to arrive, besides its travel time. */
export const arrivalMs = 500;
/** A voter is late after this multiple of the slowest ballot's time. The minimum leaves time for a short LLM call. */
const late = { factor: 3, msMin: 4_000 } as const;
/** Even without patience, a ballot that follows the latest one this closely is counted. */
const followMs = 1_000;
const tieBreakMsMin = 10_000;

/** Returns why the ballots close now, or `undefined` if they stay open. */
export function judgeClosing(vote: OpenVote): Closing | undefined {
  const { missing, leftMs } = vote;
  if (missing.length === 0) return 'complete';
  if (missing.every(({ travelMs }) => leftMs + arrivalMs + travelMs <= 0)) return 'deadline';

  const expected = missing.filter(({ isReached, state }) => isReached || state !== 'down');
  if (expected.some((voter) => isAwaited(vote, voter))) return undefined;

  const dids = expected.map(({ did }) => did);
  return isSettled(vote, dids) ? 'settled' : undefined;
}

/** The time for a tie-break, which begins when the ballots close. It is as long as the vote would wait for a ballot. */
export function planTieBreakMs({ patience, openMs, leftMs, slowestMs }: OpenVote): number {
  const periodMs = openMs + leftMs;
  const neededMs = patience === 'live' ? periodMs : Math.min(periodMs, late.factor * slowestMs);
  return Math.max(tieBreakMsMin, neededMs + arrivalMs);
}

function isAwaited({ patience, openMs, slowestMs }: OpenVote, voter: MissingVoter): boolean {
  if (!voter.isReached) return false;

  switch (patience) {
    case 'all':
      return true;
    case 'live':
      return voter.state === 'alive';
    case 'timely':
      return (
        voter.state === 'alive' && openMs < Math.max(late.msMin, late.factor * slowestMs) + voter.travelMs
      );
    case 'none':
      return openMs < slowestMs + followMs;
  }
}

function isSettled(vote: OpenVote, expected: readonly string[]): boolean {
  const { electorate, ballots, missing } = vote;
  if (expected.length === 0) return true;
  if (electorate.voters.length - missing.length < vote.ballotsMin) return false;
  if (!isTallySettled(electorate, ballots, expected)) return false;
  if (tally(electorate, ballots).type !== 'decided') return true;

  return isTallySettled(addAbsent(vote), ballots, expected) && isMachineCountSettled(vote, expected);
}

function isMachineCountSettled({ ballots, machineOf, machinesMin }: OpenVote, expected: readonly string[]) {
  const areEnough = (voters: readonly string[]) => new Set(voters.map(machineOf)).size >= machinesMin;
  const cast = ballots.map(({ voter }) => voter);
  return areEnough(cast) || !areEnough([...cast, ...expected]);
}

/** Spreads the absent weight over heads, because some rules count those. More heads than `votersMax` change nothing. */
function addAbsent({ electorate, absentWeight }: OpenVote): Electorate {
  const length = Math.min(absentWeight, votersMax);
  const absent = Array.from({ length }, (_, at) => ({
    did: `absent ${at}`,
    weight: at === 0 ? absentWeight - length + 1 : 1,
  }));
  return { ...electorate, voters: [...electorate.voters, ...absent] };
}

/** Whether one voter breaks a tie. A tie is no majority, so under that rule the requester must ask for it. */
export function breaksTie({ rule, tieBreak }: { rule: string; tieBreak?: boolean | undefined }): boolean {
  return tieBreak ?? (rule !== 'majority' && rule !== 'weighted');
}
