/** A vote among named agents, in a space of its own. */

import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import type { RosterRecord } from '../../protocol/consensus/roster.ts';
import { voteOnlyMark } from '../../protocol/crowds.ts';
import { votersMax } from '../../protocol/decisions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { identityOf, listSilentMachines, makeId } from '../connection/index.ts';
import { decide, findCount, reportUndecided } from '../decisions/index.ts';
import { connectSpace } from '../space/index.ts';
import type { Caller } from './call-skills.ts';
import { awaitLostVoter, replaceVoters, voteMark } from './lost-voters.ts';
import { checkOptions, fail, milliseconds } from './options.ts';
import { readSurely } from './reconnect.ts';
import type { VoteInit, VoteResult } from './types.ts';
import { judgeMachines, spreadVoters, type Voter } from './vote-machines.ts';

const shape = {
  question: z.string().min(1),
  options: z.array(z.string().refine((option) => option !== 'undecided', 'is reserved')).min(2),
  voters: z.array(z.unknown(), 'expected a list of names, or the result of `find`').min(1),
  rule: z.enum(['majority', 'two-thirds', 'unanimity', 'approval', 'ranked', 'byzantine']).optional(),
  timeoutMs: milliseconds.optional(),
  machinesMin: z.int().min(1).optional(),
};

type StartedVote = VoteInit<string> & { readonly startedAt: number };

export const voteMsDefault = 30_000;
const roundsMax = 3;

/** The method through which `console.log` and `self.log` print an object. */
export const printedForm = Symbol.for('nodejs.util.inspect.custom');

/** Keeps the long certificate out of logs. */
export function hideCertificate({ certificate, reason, ...rest }: VoteResult): VoteResult {
  const summary = Object.assign({ outcome: rest.outcome, reason }, rest);
  return Object.defineProperty({ ...summary, certificate }, printedForm, { value: () => summary });
}

export const noBallotHandler = 'it has no `onBallot` handler';

/** @param canVote whether the caller has a handler for its own ballot */
export async function holdVote(
  caller: Caller,
  init: VoteInit<string>,
  canVote: boolean,
): Promise<VoteResult> {
  checkOptions('decide', init, shape);
  const { agent, directory } = caller;
  const startedAt = Date.now();
  const agents = Map.groupBy(await Promise.all(init.voters.map(directory.resolve)), identityOf);
  const distinct = [...agents.values()].map(([first]) => first!);
  const chosen = await readSurely(agent, caller.signal, () => spreadVoters(agent, distinct, init.voters));
  const areNamesUnique = new Set(chosen.map(({ name }) => name)).size === chosen.length;
  const voters = areNamesUnique ? chosen : chosen.map((one) => ({ ...one, name: `${one.name} ${one.did}` }));
  if (voters.length > votersMax) fail(`A vote has at most ${votersMax} \`voters\`, not ${voters.length}.`);
  if (voters.length < (init.machinesMin ?? 0))
    fail(`\`machinesMin\` is more than the ${voters.length} voters.`);
  if (voters.some(({ did }) => did === agent.did) && !canVote)
    fail(`${agent.name} is among the voters, but ${noBallotHandler}.`);

  return (voters.some(({ identity }) => identity) ? holdRounds : holdRound)(
    caller,
    { ...init, startedAt },
    voters,
  );
}

async function holdRounds(caller: Caller, init: StartedVote, first: readonly Voter[]): Promise<VoteResult> {
  const id = makeId();
  const lost = new Set<Did>();
  let voters = first;

  for (let count = 1; count < roundsMax; count++) {
    const ended = new AbortController();
    const own = { ...caller, signal: AbortSignal.any([caller.signal, ended.signal]) };
    const round = holdRound(own, init, voters, id);
    const listSilent = ({ outcome, missing }: VoteResult) =>
      voters.flatMap(({ did, name }) => (outcome === 'undecided' && missing.includes(name) ? did : []));
    // A host may be lost shortly before the deadline, when its instance still counts as online.
    const afterRound = round
      .then(listSilent, (error): Did[] => Object(error).facts?.absent ?? [])
      .then((silent) =>
        silent.length === 0 ? undefined : replaceVoters(own, voters, lost, count === 1 ? silent : []),
      );

    const next = await Promise.race([afterRound, awaitLostVoter(own, voters, lost)]).finally(() =>
      ended.abort(),
    );
    if (next === undefined) return round;
    caller.note('asks another replica for a lost ballot');
    voters = next;
  }
  return holdRound(caller, init, voters, id);
}

async function holdRound(
  { agent, signal, hint }: Caller,
  init: StartedVote,
  named: readonly Voter[],
  id?: string,
): Promise<VoteResult> {
  const { question, options, rule = 'majority', timeoutMs = voteMsDefault } = init;
  const names = new Map(named.map(({ did, name }) => [did, name]));
  const voters = [...names.keys()];
  // An invitation to itself opens the space if nobody else votes.
  const others = voters.length === 1 ? voters : voters.filter((did) => did !== agent.did);
  const { space, refused } = await connectSpace(agent, others, {
    goal: question,
    ext: { [voteOnlyMark]: true, ...(id && { [voteMark]: id }) },
  });
  try {
    const [did, reason] = [...refused].find(([, why]) => why !== 'no-answer') ?? [];
    if (did !== undefined)
      throw new AmpError(
        'AMP-1857',
        `${names.get(did)} does not vote: ${reason}.`,
        // Another replica may vote in its place.
        { absent: [...refused.keys()] },
        undefined,
        'Leave it out of `voters`.',
      );
    // Voters get at least half of the time, however long the invitations or an earlier round took.
    const deadlineMs = Math.ceil(Math.max(timeoutMs / 2, init.startedAt + timeoutMs - Date.now()));
    const decided = await decide(agent, space.id, {
      question,
      options,
      rule,
      voters,
      deadlineMs,
      signal,
      closeEarly: true,
    });
    const { outcome, certificate } = decided;
    const count = findCount(certificate);
    const choices = new Map(count?.ballots.map(({ voter, choice }) => [voter, choice]));
    const roster = certificate.roster as RosterRecord | undefined;
    const cast = voters.filter((voter) => choices.has(voter));
    const machines = await readSurely(agent, signal, () => judgeMachines(agent, cast, rule, roster));
    const hasTooFew = outcome !== 'undecided' && machines.machineCount < (init.machinesMin ?? 0);
    if (hasTooFew) reportUndecided(agent, space.id, 'too-few-machines');
    const summary = {
      outcome: hasTooFew ? 'undecided' : outcome,
      reason: hasTooFew ? 'too-few-machines' : (decided.reason ?? (count?.tieBreak && 'tie-break')),
      ballots: Object.fromEntries(
        [...names].flatMap(([did, name]) => (choices.has(did) ? [[name, choices.get(did)!]] : [])),
      ),
      missing: [...names].flatMap(([did, name]) => (choices.has(did) ? [] : name)),
      ...machines,
    };
    const silentMachines = await listSilentMachines(
      agent,
      voters.filter((voter) => !choices.has(voter)),
    );
    if (rule === 'byzantine' && roster?.label !== 'byzantine')
      hint('This `byzantine` vote tolerates no faulty node, because fewer than four nodes took part.');
    else if (rule === 'byzantine' && machines.warning !== undefined) hint(machines.warning);
    return hideCertificate({ ...summary, ...(silentMachines.length > 0 && { silentMachines }), certificate });
  } finally {
    space.forget();
    await space.dissolve('the vote is over').catch(agent.report);
  }
}
