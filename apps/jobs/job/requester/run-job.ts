/**
 * Runs one job as its requester. `RequesterMachine` decides when the offer window closes and when the job is over. This
 * file carries out its effects. The members divide the work among themselves.
 */

import type { Agent } from '../../../../client/connection/index.ts';
import { makeId, sendOrReport } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import { checkForm } from '../../../../protocol/job/form.ts';
import { jobMessage } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { type RequesterEffect, RequesterMachine } from '../../../../protocol/job/requester.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { followClaims } from '../member/claims.ts';
import { type Audience, findAudience } from '../shortlist.ts';
import { findRemainder } from '../spending.ts';
import { type AskInit, askDeadlineMs, countNeededBids, type JobResult } from './ask-types.ts';
import { checkTeamOptions, chooseTeam, isOutsideFolders, type Retrieve, type Team } from './choose-team.ts';
import { describeResult } from './describe-result.ts';
import { driveRequester, type RequesterDriver } from './drive-requester.ts';
import { followActivity } from './follow-activity.ts';
import { followDraft } from './follow-draft.ts';
import { hire, isPlain, withoutDeclined } from './hire.ts';
import { inviteWatcher } from './invite-watcher.ts';
import { createJobBudget, type JobBudget, type JobSpending } from './job-budget.ts';
import { checkOwnLead, markSharedModels, needsLead, recruitMembers, startMembers } from './own-lead.ts';
import { answerWithPassages, chooseReaders, type PassagesOnly } from './private-job.ts';
import { askAgain, lookForLatecomers, nobodyOffered, sendRequest } from './send-request.ts';
import { createAdmission, type Inheritance, openSpace } from './team-space.ts';
import { findUnread } from './unread-files.ts';

/** No voter joins later, and the slowest bidder may be the best. The window closes sooner once all have replied. */
const voterWindowMs = 3_000;

export interface RunningJob {
  readonly id: string;
  readonly space: Space;
  offers(): readonly JobOffer[];
  spent(): JobSpending;
  spentOutside(): JobSpending['by'];
}

/** Hooks for the other stages of `ask`, and for the runner of a detached job. */
export interface JobHooks {
  /** Finds the passages for an LLM lead. It is called when the first LLM agent bids. */
  readonly retrieve: Retrieve;
  /** Called with the request's id, just before it is broadcast. */
  onAsked?(id: string): void;
  /** Called before the team is formed. It resolves with true if this request yields to an earlier equal one. */
  givesWay?(id: string): Promise<boolean>;
  onRunning?(job: RunningJob): void;
  /** Messages that this sends share the commit of the job's end. */
  onDissolving?(): Promise<unknown>;
  /** The id of the detached job that this is an attempt at. */
  readonly detached?: string;
  /** The LLM usage of earlier attempts at this job. */
  readonly spent?: JobSpending | undefined;
  /** Set when resuming a job whose team is already working. */
  readonly resumed?:
    | (Pick<RunningJob, 'id' | 'space'> & {
        readonly offers: readonly JobOffer[];
        readonly spentOutside: JobSpending['by'];
      })
    | undefined;
  readonly inherited?: Inheritance | undefined;
}

interface Run {
  readonly agent: Agent;
  readonly init: AskInit;
  readonly hooks: JobHooks;
  readonly id: string;
  readonly startedAtMs: number;
  readonly deadlineAtMs: number;
  readonly machine: RequesterMachine;
  readonly driver: RequesterDriver;
  readonly budget: JobBudget;
  readonly onProblem: (problem: unknown) => void;
  /** Carries out the effects of the current phase. */
  perform: (effect: RequesterEffect) => void;
}

/**
 * Runs a job to its end. Returns `undefined` if it yielded to an equal job.
 * @throws AmpError AMP-1406 when no agent offers.
 */
export async function runJob(agent: Agent, given: AskInit, hooks: JobHooks): Promise<JobResult | undefined> {
  const { resumed, detached, inherited } = hooks;
  checkTeamOptions(given, given.files?.length ?? 0);
  const named = given.models && (await startMembers(agent, given.models));
  const init = named ? { ...given, only: [...(given.only ?? []), ...named.keys()] } : given;
  const startedAtMs = Date.now();
  const [audience, { hasOwnLead, troubles }] =
    (resumed ?? init.only) === undefined
      ? await Promise.all([findAudience(agent, init), checkOwnLead(agent, init)])
      : [{}, { hasOwnLead: false, troubles: [] }];
  const run = startRun(agent, init, hooks, { startedAtMs, hasOwnLead, ...audience });
  const { id, machine, driver } = run;
  // A job without a space has no `dissolve` message, so this message tells the requester's node that the job ended.
  let isEndOwed = resumed === undefined;
  async function reportEnd(reason: 'no-team' | 'asker' | 'moved'): Promise<void> {
    if (!isEndOwed || !agent.isUp) return;
    isEndOwed = false;
    await sendOrReport(agent, { type: 'cancel', to: agent.did, task: id, thread: id, reason });
  }
  // With offers, the team still forms, and its end is reported as usual.
  const onAbort = () => void (machine.bidding.offers.size === 0 && reportEnd('asker'));
  init.signal?.addEventListener('abort', onAbort);
  try {
    hooks.onAsked?.(id);
    if (resumed === undefined) {
      await sendRequest(agent, init, { id, detached, ...audience });
      await untilEffect(run, 'form-team', () => driver.step({ type: 'request-sent' }));
    }
    if ((await hooks.givesWay?.(id)) === true) return void (await reportEnd('moved'));
    if (named) markSharedModels(machine.bidding.offers, named);
    const team = await formTeam(run, hasOwnLead, troubles);
    if ('passages' in team) {
      const result = await answerWithPassages(agent, init, team, run);
      isEndOwed = false;
      return result;
    }
    const space = resumed?.space ?? (await openSpace(agent, init, { id, team, inherited }));
    isEndOwed = false;
    const result = await superviseTeam(run, team, space);
    // Bare passages are not the answer that the shared model would have written.
    if (troubles.length === 0 || team.brief !== undefined || !needsLead(team.offers, init)) return result;
    const end = result.end === 'complete' ? 'incomplete' : result.end;
    return { ...result, end, troubles: [...(result.troubles ?? []), ...troubles] };
  } finally {
    driver.stop();
    init.signal?.removeEventListener('abort', onAbort);
    await reportEnd(init.signal?.aborted === true ? 'asker' : 'no-team');
  }
}

function startRun(
  agent: Agent,
  init: AskInit,
  hooks: JobHooks,
  { startedAtMs, shortlist, expected, hasOwnLead }: Audience & { startedAtMs: number; hasOwnLead: boolean },
): Run {
  const id = hooks.resumed?.id ?? init.id ?? makeId();
  const deadlineAtMs = startedAtMs + (init.deadlineMs ?? askDeadlineMs);
  const onProblem = (problem: unknown): void => init.onProblem?.(problem);
  const budget = createJobBudget(agent, init.budget, onProblem);
  for (const { agent: by, ...spent } of hooks.spent?.by ?? []) budget.noteSpent(by, spent);
  const machine = new RequesterMachine({
    ...init,
    vote: typeof init.vote === 'number' ? init.vote : undefined,
    ...(init.vote === 'auto' && { offerWindowMs: Math.max(init.offerWindowMs ?? 0, voterWindowMs) }),
    self: agent.did,
    deadlineAtMs,
    expected,
    hasOwnLead,
    needsLead: (offers) => !hasOwnLead && needsLead(offers, init),
    known: hooks.resumed?.offers,
    shortlistBidsMin: shortlist && countNeededBids(init),
  });
  function perform(effect: RequesterEffect): void {
    if (effect.type === 'ask-again') askAgain(agent, init, id).catch(onProblem);
    else if (effect.type === 'note-judging') init.onJudging?.(effect.name, effect.doing);
    else if (effect.type !== 'note-offer') run.perform(effect);
    // Every LLM agent bids. Only the bids that are chosen for the team are reported.
    else if (effect.offer.bid === undefined) init.onOffer?.(effect.offer);
    else if (machine.phase === 'bidding') void hooks.retrieve();
  }
  const driver = driveRequester(agent, machine, {
    id,
    signal: init.signal,
    perform,
    onSpent: budget.noteSpent,
  });
  const run: Run = {
    ...{ agent, init, hooks, id, startedAtMs, deadlineAtMs, machine, driver, budget, onProblem },
    perform: () => undefined,
  };
  return run;
}

/**
 * Calls `begin`, and resolves with the next effect of this type. Other effects go to `perform`.
 * @throws AmpError the reason why the agent's connection has ended
 */
function untilEffect<Type extends RequesterEffect['type']>(
  run: Run,
  type: Type,
  begin: () => void,
  perform?: Run['perform'],
): Promise<Extract<RequesterEffect, { type: Type }>> {
  const done = Promise.withResolvers<Extract<RequesterEffect, { type: Type }>>();
  const stop = run.agent.on('over', done.reject);
  run.perform = (effect) => (effect.type === type ? done.resolve(effect as never) : perform?.(effect));
  begin();
  return done.promise.finally(stop);
}

async function formTeam(
  run: Run,
  hasOwnLead: boolean,
  troubles: readonly string[] = [],
): Promise<Team | PassagesOnly> {
  const { agent, init, hooks, id, deadlineAtMs } = run;
  const { bidding } = run.machine;
  const { retrieve, resumed } = hooks;
  for (const offer of bidding.offers.values())
    if (isOutsideFolders(offer, init)) bidding.offers.delete(offer.agent);
  async function withOwnLead() {
    void retrieve();
    markSharedModels(bidding.offers, await recruitMembers(agent, init, id));
    return formTeam(run, false);
  }
  const mayRecruit = hasOwnLead && init.signal?.aborted !== true;
  const offers = [...bidding.offers.values()];
  if (mayRecruit && needsLead(offers, init)) return withOwnLead();
  const team =
    resumed === undefined || offers.length === 0
      ? await chooseReaders(agent, init, offers, { id, deadlineAtMs, retrieve })
      : await chooseTeam(agent, init, offers, { retrieve, running: resumed.space.view() });
  if (team === undefined) throw await nobodyOffered(agent, init, bidding, troubles, (await retrieve()).notes);
  // The owners may admit a shared model although they admit none of the bidders.
  if ('passages' in team) return mayRecruit ? withOwnLead() : team;
  for (const offer of team.offers) if (offer.bid !== undefined) init.onOffer?.(offer);
  for (const offer of team.passedOver) if (offer.bid !== undefined) bidding.offers.delete(offer.agent);
  const unread = findUnread(init.files ?? [], [...bidding.offers.values()]);
  if (unread !== undefined) init.onProblem?.(unread);
  return team;
}

/** Pays for the members' calls, hires plain agents and admits latecomers, until the job is over. */
async function superviseTeam(run: Run, team: Team, space: Space): Promise<JobResult> {
  const { agent, init, hooks, id, machine, driver, budget, onProblem } = run;
  const { offers, names } = machine.bidding;
  const considered = [...team.offers, ...team.passedOver].map((offer) => offer.agent);
  const asked = new Set(considered);
  const over = new AbortController();
  const admission = createAdmission(agent, init, { id, team, space });
  const admitted = ({ agent: did }: JobOffer) => driver.step({ type: 'admitted', agent: did });

  const hirePlain = (offer: JobOffer): Promise<void> =>
    hire(agent, space, offer, {
      ...{ query: init.query, files: init.files ?? [], known: init.context?.known },
      ...{ baseCommit: init.baseCommit, conversation: init.conversation, deadlineAtMs: run.deadlineAtMs },
      budget: init.budget && findRemainder(init.budget, budget.spent()),
      onSpent: (spent) => budget.noteSpent(offer.agent, spent),
      signal: over.signal,
      addPart: (part) => admission.addParts({ ...offer, provides: [part] }).then(() => admitted(offer)),
      onProblem,
    });

  async function admit(offer: JobOffer): Promise<void> {
    asked.add(offer.agent);
    if (isOutsideFolders(offer, init)) offers.delete(offer.agent);
    else if (await admission.invite(offer))
      await (isPlain(offer) ? hirePlain(offer) : admission.addParts(offer));
    else if (offer.bid !== undefined && offer.provides.length === 0) offers.delete(offer.agent);
  }

  const settle = (offer: JobOffer, work: Promise<void>) =>
    void work.catch(onProblem).finally(() => admitted(offer));

  function perform(effect: RequesterEffect): void {
    if (effect.type === 'admit') settle(effect.offer, admit(effect.offer));
    if (effect.type === 'check-form') space.post(checkForm(effect.contribution)).catch(onProblem);
    if (effect.type !== 'keep-open') return;
    const intention = { about: effect.about, forMs: effect.forMs };
    space.post(jobMessage(space.view().goalId ?? id, { intention })).catch(onProblem);
  }

  const look = () => driver.step({ type: 'space-changed', view: space.view(), members: space.members() });
  const endings = [budget.serve(space.id), followDraft(agent, space, init), space.onChange(look)];
  try {
    if (hooks.resumed !== undefined) await budget.recount(space, hooks.resumed.spentOutside);
    init.onSpace?.(space);
    endings.push(followActivity(space, init));
    const { spent, spentOutside } = budget;
    hooks.onRunning?.({ id, space, offers: () => [...offers.values()], spent, spentOutside });
    endings.push(followClaims({ agent, space, onProblem }).stop);
    // In a large mesh, further copies of a bidder would be found at every search, and add nothing to the team.
    const copies = machine.hasShortlist ? team.passedOver.filter(({ bid }) => bid !== undefined) : [];
    const covered = new Set(copies.map(({ offer }) => offer));
    const isOpen = !isPrivateJob({ team: team.brief });
    if (isOpen) endings.push(lookForLatecomers(agent, space, init, { id, asked, covered }));
    if (isOpen && (init.isWatched ?? !init.isPrivate)) endings.push(inviteWatcher(agent, space, init));
    const authors = new Set(space.view().contributions.map(({ author }) => author));
    const plain = team.offers.filter((offer) => isPlain(offer) && !authors.has(offer.agent));
    const begin = (): void => {
      look();
      driver.step({ type: 'team-formed', considered, hiring: plain.map((offer) => offer.agent) });
      for (const offer of plain) settle(offer, hirePlain(offer));
    };
    const ended = await untilEffect(run, 'end', begin, perform);
    // The result stands even if the members cannot be notified: they leave once the requester is gone.
    await Promise.allSettled([space.dissolve(ended.over.end), hooks.onDissolving?.()]);
    space.forget();
    const result = describeResult(space, { ...run, ...ended.over, troubles: ended.troubles, offers, names });
    return { ...withoutDeclined(result), spent: budget.spent() };
  } finally {
    over.abort(new Error('the job is over'));
    for (const end of endings) end();
  }
}
