/** A vote among named agents. */

import * as z from 'zod';
import type { Did } from '../../../protocol/brand.ts';
import type { RosterRecord } from '../../../protocol/consensus/roster.ts';
import { votersMax } from '../../../protocol/decisions/index.ts';
import { factsOf } from '../../../protocol/fields-of.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { ratedVotersMax, recordNameForm } from '../../../protocol/selection/index.ts';
import { type Agent, identityOf, listSilentMachines, unlessAborted } from '../../connection/index.ts';
import {
  checkVoteOptions,
  type DecideOutcome,
  type DecisionInit,
  findCount,
  holdDirectly,
  reportUndecided,
  topicOfVote,
} from '../../decisions/index.ts';
import type { Account } from '../../thinking/index.ts';
import { checkOptions, fail, milliseconds, spendingLimit } from '../agent/options.ts';
import type { Caller } from '../calling/call-skills.ts';
import { readScope } from '../handlers/handler-scope.ts';
import { openAccount } from '../llm/open-account.ts';
import { readWeights } from '../ratings/rate-work.ts';
import { openReceipt } from '../ratings/receipts.ts';
import { findParent, readConsent, withdrawConsent } from '../tracing/index.ts';
import type { VoteInit, VoteResult } from '../types.ts';
import { awaitLostVoter, hasReplicas, type Round, replaceVoters } from './lost-voters.ts';
import { judgeMachines, spreadVoters, type Voter } from './vote-machines.ts';
import { type HeldRound, holdInSpace } from './vote-space.ts';

export const shape = {
  question: z.string().min(1),
  options: z.array(z.string().refine((option) => option !== 'undecided', 'is reserved')).min(2),
  voters: z.array(z.unknown(), 'expected a list of names, or the result of `find`').min(1),
  rule: z.enum(['majority', 'two-thirds', 'unanimity', 'approval', 'ranked', 'byzantine']).optional(),
  timeoutMs: milliseconds.optional(),
  budget: spendingLimit.optional(),
  tieBreak: z.boolean().optional(),
  record: recordNameForm.optional(),
  machinesMin: z.int().min(1).optional(),
};

type StartedVote = VoteInit<string> & { readonly account: Account; readonly endsAt: number };

export const voteMsDefault = 30_000;
const roundsMax = 3;
const rulesWithWeights = ['majority', 'approval', 'ranked'];

/** The method through which `console.log` and `self.log` print an object. */
export const printedForm = Symbol.for('nodejs.util.inspect.custom');

/** Keeps the long certificate and the receipt out of logs. */
export function hideCertificate({ certificate, receipt, reason, ...rest }: VoteResult): VoteResult {
  addShortNames(rest.ballots);
  addShortNames(rest.abstentions ?? {});
  addShortNames(rest.weights ?? {});
  const summary = Object.assign({ outcome: rest.outcome, reason }, rest);
  const whole = { ...summary, ...(receipt && { receipt }), certificate };
  return Object.defineProperty(whole, printedForm, { value: () => summary });
}

/** In an environment, the voter `cy` is listed as `cy~staging`. Its given name works too, and is not listed twice. */
function addShortNames(byVoter: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(byVoter)) {
    const short = environmentOf(name) === '' ? name : name.slice(0, name.lastIndexOf('~'));
    if (!Object.hasOwn(byVoter, short)) Object.defineProperty(byVoter, short, { value });
  }
}

export const noBallotHandler = 'it has no `onBallot` handler';

/** @param canVote whether the caller has a handler for its own ballot */
export async function holdVote(
  caller: Caller,
  init: VoteInit<string>,
  canVote: boolean,
): Promise<VoteResult> {
  checkOptions('decide', init, shape);
  if (init.record !== undefined && !rulesWithWeights.includes(init.rule ?? 'majority')) {
    fail(`The rule ${init.rule} counts heads, so it takes no \`record\`.`);
  }

  checkVoteOptions(init.options);
  const { agent, directory } = caller;
  const endsAt = Date.now() + (init.timeoutMs ?? voteMsDefault);
  const agents = Map.groupBy(await Promise.all(init.voters.map(directory.resolve)), identityOf);
  const distinct = [...agents.values()].map(([first]) => first!);
  const chosen = await unlessAborted(spreadVoters(agent, distinct, init.voters), caller.signal);
  const areNamesUnique = new Set(chosen.map(({ name }) => name)).size === chosen.length;
  const voters = areNamesUnique
    ? chosen
    : chosen.map((voter) => ({ ...voter, name: `${voter.name} ${voter.did}` }));
  if (voters.length > votersMax) fail(`A vote has at most ${votersMax} \`voters\`, not ${voters.length}.`);
  if (init.record !== undefined && voters.length > ratedVotersMax) {
    fail(`A vote with a \`record\` has at most ${ratedVotersMax} \`voters\`, not ${voters.length}.`);
  }
  if (voters.length < (init.machinesMin ?? 0)) {
    fail(`\`machinesMin\` is more than the ${voters.length} voters.`);
  }
  if (voters.some(({ did }) => did === agent.did) && !canVote) {
    fail(`${agent.name} is among the voters, but ${noBallotHandler}.`);
  }

  const { terms, within } = readScope(caller.scope) ?? {};
  const { account, close } = await openAccount(agent, {
    outer: terms?.account,
    within,
    budget: init.budget,
    signal: caller.signal,
  });
  const [end] = await Promise.allSettled([holdRounds(caller, { ...init, account, endsAt }, voters)]);
  const usage = await close();
  if (end.status === 'rejected') throw end.reason;
  // A choice is one of the caller's own options, but the reason for an abstention may quote anything.
  if (end.value.abstentions !== undefined) withdrawConsent(caller.scope);
  return usage === undefined ? end.value : hideCertificate({ ...end.value, usage });
}

/** Only the default deadline waits for thinkers. */
const deadlineOf = ({ timeoutMs, account, endsAt }: StartedVote) =>
  timeoutMs === undefined ? account.extend(endsAt) : endsAt;

async function holdRounds(caller: Caller, init: StartedVote, voters: readonly Voter[]): Promise<VoteResult> {
  let round: Round = { voters, cast: new Set(), counted: new Set(), lost: new Set() };

  for (let count = 1; count < roundsMax && hasReplicas(round); count++) {
    const ended = new AbortController();
    const own = { ...caller, signal: AbortSignal.any([caller.signal, ended.signal]) };
    const result = holdRound(own, init, round);

    const replacements = [replaceAfter(own, init, round, result), awaitLostVoter(own, round)];
    const next = await Promise.race(replacements).finally(() => ended.abort());
    if (next === undefined) return result;

    caller.note('asks another replica for a lost ballot');
    const replaced = round.voters.flatMap((voter) => (next.includes(voter) ? [] : voter.did));
    // A lost voter forwarded the usage reports of its nested work, so that usage is now unknown.
    for (const { did, name } of round.voters) if (replaced.includes(did)) init.account.addUnknown(name);
    round = {
      voters: next,
      cast: new Set(),
      counted: new Set(),
      lost: new Set([...round.lost, ...replaced]),
    };
  }
  return holdRound(caller, init, round);
}

/** Resolves with the voters of another round, if this one has failed for lack of ballots that other instances can cast. */
async function replaceAfter(caller: Caller, init: StartedVote, round: Round, result: Promise<VoteResult>) {
  const isFirst = round.lost.size === 0;
  const [end] = await Promise.allSettled([result]);
  if (end.status === 'rejected') {
    const absent = factsOf(end.reason).absent as Did[] | undefined;
    return absent && replaceVoters(caller, round, isFirst ? absent : []);
  }

  const { outcome, missing } = end.value;
  if (outcome !== 'undecided' || missing.length === 0) return undefined;

  // A host may be lost shortly before the deadline, when its instance still counts as online.
  const silent = round.voters.flatMap(({ did, name }) => (missing.includes(name) ? did : []));
  const counted = new Set(round.voters.flatMap(({ did }) => (silent.includes(did) ? [] : did)));
  return replaceVoters(
    caller,
    { ...round, counted, cast: new Set([...round.cast, ...counted]) },
    isFirst && Date.now() >= deadlineOf(init) ? silent : [],
  );
}

async function holdRound(caller: Caller, init: StartedVote, round: Round): Promise<VoteResult> {
  const { question, options, record } = init;
  const voters = round.voters.map(({ did }) => did);
  const weights =
    record === undefined ? undefined : await readWeights(caller, { question, options, record }, voters);

  const describe = () => describeRound(caller, init, round, weights);
  const direct = await holdDirectly(caller.agent, describe());
  const { decided, space, unmetered }: HeldRound = direct
    ? { decided: direct, space: direct.decision, unmetered: [] }
    : await holdInSpace(caller, round, init.account.id, describe);

  for (const { did, name } of round.voters) {
    if (unmetered.includes(did) && !decided.absent?.includes(did)) init.account.addUnmetered(name);
  }

  const result = await readResult(caller, init, round.voters, decided);
  for (const { did, name } of result.silentMachines ? round.voters : []) {
    if (result.missing.includes(name) && !decided.absent?.includes(did)) init.account.addUnknown(name);
  }
  if (result.reason === 'too-few-machines') reportUndecided(caller.agent, space, result.reason);
  if (weights === undefined) return result;

  return hideCertificate({
    ...result,
    weights: Object.fromEntries(round.voters.map(({ did, name }) => [name, weights[did]!])),
    receipt: writeReceipt(caller.agent, init, round.voters, result),
  });
}

/** The request that the node gets if the round begins now. */
function describeRound(
  caller: Caller,
  init: StartedVote,
  round: Round,
  weights: DecisionInit['weights'],
): DecisionInit & { readonly voters: readonly Did[] } {
  const {
    question,
    options,
    rule = 'majority',
    timeoutMs = voteMsDefault,
    machinesMin,
    tieBreak,
    record,
  } = init;
  // A settled vote must not wait until its own call has ended.
  const hasTime = init.endsAt + 1_000 < (readScope(caller.scope)?.deadlineAt ?? Infinity);

  return {
    question,
    options,
    rule: weights && rule === 'majority' ? 'weighted' : rule,
    ...(weights && { weights }),
    tieBreak,
    machinesMin,
    voters: round.voters.map(({ did }) => did),
    topic: topicOfVote(init.account.id),
    trace: findParent(readScope(caller.scope)?.traceparent),
    showsTexts: readConsent(readScope(caller.scope))?.isGiven,
    overtime: init.timeoutMs === undefined ? init.account : undefined,
    // Voters get at least half of the time, however long the invitations or an earlier round took.
    deadlineMs: Math.ceil(Math.max(timeoutMs / 2, deadlineOf(init) - Date.now())),
    signal: caller.signal,
    closeEarly: true,
    // Wait for voters that are alive, or a slow voter would never get a track record.
    waitForLive: hasTime && (init.timeoutMs !== undefined || record !== undefined),
    onBallots(voters, isFragile) {
      for (const did of voters) {
        round.cast.add(did);
        if (!isFragile) round.counted.add(did);
      }
    },
  };
}

/** A voter that has abstained was neither right nor wrong. */
function writeReceipt(agent: Agent, init: StartedVote, voters: readonly Voter[], { ballots }: VoteResult) {
  const { question, options, record, account } = init;
  const answers = voters
    .filter(({ name }) => ballots[name]?.length)
    .map((voter) => [identityOf(voter), options.indexOf(ballots[voter.name]![0]!)]);

  return {
    ...openReceipt(agent, question),
    task: account.id,
    record: record!,
    options: [...options],
    answers: Object.fromEntries(answers),
  };
}

async function readResult(
  { agent, signal, hint }: Caller,
  { rule = 'majority', machinesMin = 0 }: StartedVote,
  voters: readonly Voter[],
  decided: DecideOutcome,
): Promise<VoteResult> {
  const { outcome, certificate } = decided;
  const count = findCount(certificate);
  const choices = new Map(count?.ballots.map(({ voter, choice }) => [voter, choice]));
  const cast = voters.filter(({ did }) => choices.has(did));
  const missing = voters.filter(({ did }) => !choices.has(did));
  const didsOf = (some: readonly Voter[]) => some.map(({ did }) => did);

  const abstentions = cast.flatMap(({ did, name }) => {
    const { choice, opinion } = count!.ballots.find(({ voter }) => voter === did)!;
    return choice.length === 0 && opinion ? [[name, opinion]] : [];
  });

  const roster = certificate.roster as RosterRecord | undefined;
  const machines = await unlessAborted(
    judgeMachines(agent, didsOf(cast), voters.length, rule, roster),
    signal,
  );
  // A voter may have moved since its ballot, so the certificate knows better.
  const { machineCount = machines.machineCount } = decided;
  const hasTooFew = outcome !== 'undecided' && machineCount < machinesMin;
  const silentMachines = await listSilentMachines(agent, didsOf(missing));

  const warning = machines.warning ?? '';
  if (rule === 'byzantine' && roster?.label !== 'byzantine') {
    hint('This `byzantine` vote tolerates no faulty node, because fewer than four nodes took part.');
  } else if (rule === 'byzantine' && warning !== '') {
    hint(warning);
  }

  return hideCertificate({
    outcome: hasTooFew ? 'undecided' : outcome,
    reason: hasTooFew ? 'too-few-machines' : (decided.reason ?? (count?.tieBreak && 'tie-break')),
    ballots: Object.fromEntries(cast.map(({ did, name }) => [name, choices.get(did)!])),
    missing: missing.map(({ name }) => name),
    ...(abstentions.length > 0 && { abstentions: Object.fromEntries(abstentions) }),
    ...machines,
    machineCount,
    ...(warning !== '' && { warning }),
    ...(silentMachines.length > 0 && { silentMachines }),
    certificate,
  });
}
