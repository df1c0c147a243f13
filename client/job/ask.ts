/**
 * The requester's side of a job: broadcasts the request, collects offers, gathers the team in a space, and watches
 * until the job ends. The members divide the work among themselves.
 */

import type { Did } from '../../protocol/brand.ts';
import { AmpError, multilingualAdvice } from '../../protocol/errors.ts';
import { teamAnswer } from '../../protocol/job/team.ts';
import type { Requirement } from '../../protocol/messages.ts';
import { baseCommitMark, detachedMark, needing } from '../../protocol/own-marks.ts';
import type { Agent, FoundAgent } from '../connection/index.ts';
import { makeId, sendOrReport } from '../connection/index.ts';
import { findOwners, notFound } from '../documents/index.ts';
import { connectSpace, inviteTo, type Space, teamContext } from '../space/index.ts';
import type { AskInit, JobResult } from './ask-types.ts';
import {
  briefTeam,
  checkTeamOptions,
  chooseTeam,
  earlierRequests,
  isOutbid,
  type Team,
} from './choose-team.ts';
import { chooseOffers, gatherOffers, type JobOffer, type Offers } from './gather-offers.ts';
import { hire, isPlain, withoutDeclined } from './hire.ts';
import { inviteWatcher } from './invite-watcher.ts';
import { createJobBudget, type JobSpending } from './job-budget.ts';
import { draftShortlist } from './shortlist.ts';
import { findRemainder } from './spending.ts';
import { findUnread } from './unread-files.ts';
import { watchJob } from './watch-job.ts';

/** The default deadline: 40 consecutive LLM calls of 90 s. A job that is done or silent ends long before. */
export const askDeadlineMs = 3_600_000;
/** The interval for discovering agents that joined the mesh after the job started. */
const latecomersMs = 2_000;

export interface RunningJob {
  readonly id: string;
  readonly space: Space;
  offers(): readonly JobOffer[];
  spent(): JobSpending;
  spentOutside(): JobSpending['by'];
}

/** Hooks for request deduplication and for the runner of a detached job. */
export interface JobHooks {
  /** Called with the request's id, just before it is broadcast. */
  onAsked?(id: string): void;
  /** Called before the team is formed. It resolves with true if this request yields to an earlier equal one. */
  givesWay?(id: string): Promise<boolean>;
  onRunning?(job: RunningJob): void;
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
  /** The requirements and finished parts that a new team takes over from an earlier one. */
  readonly inherited?:
    | { owed(team: readonly JobOffer[]): readonly Requirement[]; bring(space: Space): Promise<void> }
    | undefined;
}

/**
 * Runs a job to its end. Returns `undefined` if it yielded to an equal job.
 * @throws AmpError AMP-1406 when no agent offers.
 */
export async function runJob(
  agent: Agent,
  init: AskInit,
  hooks: JobHooks = {},
): Promise<JobResult | undefined> {
  const { resumed, inherited } = hooks;
  checkTeamOptions(init, init.files?.length ?? 0);
  const startedAtMs = Date.now();
  const deadlineAtMs = startedAtMs + (init.deadlineMs ?? askDeadlineMs);
  const id = resumed?.id ?? init.id ?? makeId();
  let onLateOffer: ((offer: JobOffer) => void) | undefined;
  const asked = new Set<Did>();
  const shortlist = (resumed ?? init.only) === undefined ? await draftShortlist(agent, init) : undefined;
  const budget = createJobBudget(agent, init.budget, (problem) => init.onProblem?.(problem));
  for (const { agent: by, ...spent } of hooks.spent?.by ?? []) budget.noteSpent(by, spent);
  const gathered = gatherOffers(agent, {
    ...init,
    onSpent: budget.noteSpent,
    id: () => id,
    askAgain: () => void agent.broadcast(init.query, { ...broadcastRest(init), thread: id, private: true }),
    known: resumed?.offers,
    deadlineAtMs,
    onOffer(offer) {
      // Every LLM agent bids. Only the shortlisted bids are reported.
      if (offer.bid === undefined) init.onOffer?.(offer);
      onLateOffer?.(offer);
    },
  });
  const { offers } = gathered;
  // A job without a space has no `dissolve` message, so this message tells the requester's node that the job ended.
  let isEndOwed = resumed === undefined;
  async function reportEnd(reason: 'no-team' | 'asker' | 'moved'): Promise<void> {
    if (!isEndOwed || !agent.isUp) return;
    isEndOwed = false;
    await sendOrReport(agent, { type: 'cancel', to: agent.did, task: id, thread: id, reason });
  }
  // With offers, the team still forms, and its end is reported as usual.
  const onAbort = () => void (offers.size === 0 && reportEnd('asker'));
  init.signal?.addEventListener('abort', onAbort);
  try {
    hooks.onAsked?.(id);
    if (resumed === undefined) {
      const marks = { ...marksOf(init), ...(hooks.detached && { [detachedMark]: hooks.detached }) };
      const rest = { ...broadcastRest(init), ...(hooks.detached && { ext: marks }) };
      const first = {
        ...rest,
        ...(shortlist && { ext: { ...marks, ...shortlist } }),
        id,
        ttlMs: askTtlMs(init),
      };
      if (init.only === undefined) await agent.broadcast(init.query, first);
      const ext = { ...marks, chosen: init.chosen ?? 'by-name' };
      for (const to of init.only ?? []) await agent.broadcast(init.query, { ...rest, to, thread: id, ext });
      await gathered.untilReady();
      const bidCount = [...offers.values()].filter(({ bid }) => bid !== undefined).length;
      if (shortlist !== undefined && (offers.size === 0 || bidCount < (init.vote ?? (init.each ? 1 : 0)))) {
        // Too few of the shortlisted agents bid, so all may.
        await agent.broadcast(init.query, { ...rest, thread: id, private: true });
        await gathered.untilReady({ isReopened: true });
      }
    }
    if ((await hooks.givesWay?.(id)) === true) {
      await reportEnd('moved');
      return undefined;
    }
    if (offers.size === 0) throw await nobodyOffered(agent, init, gathered);
    const made = [...offers.values()];
    const team = await chooseTeam(agent, init, made, resumed?.space.view());
    const first = team.offers;
    for (const offer of first) if (offer.bid !== undefined) init.onOffer?.(offer);
    for (const offer of team.passedOver) {
      asked.add(offer.agent);
      if (offer.bid !== undefined) gathered.drop(offer.agent);
    }
    const unread = findUnread(init.files ?? [], [...offers.values()]);
    if (unread !== undefined) init.onProblem?.(unread);
    for (const offer of first) asked.add(offer.agent);
    const requirements = mergeRequirements(first);
    const space = resumed?.space ?? (await openSpace(agent, init, { id, team, inherited }));
    isEndOwed = false;
    const stopServing = budget.serve(space.id);
    if (resumed !== undefined) await budget.recount(space, resumed.spentOutside);
    init.onSpace?.(space);
    hooks.onRunning?.({
      id,
      space,
      offers: () => [...offers.values()],
      spent: budget.spent,
      spentOutside: budget.spentOutside,
    });
    let hasCoder = first.some((offer) => offer.isCoder);
    /**
     * Handles an offer that arrives after the goal was posted: invites the agent and adds its requirements to the goal.
     */
    const takeLateOffer = async (offer: JobOffer): Promise<void> => {
      asked.add(offer.agent);
      if (!chooseOffers([...first, offer]).includes(offer) || isOutbid(offer, first)) return;
      if (offer.isCoder === true && hasCoder && init.only === undefined) return;
      hasCoder ||= offer.isCoder === true;
      const bids = team.admit(offer);
      if (bids !== undefined) {
        // The newcomer can answer questions, and take over if the leads before it die.
        init.onOffer?.(offer);
        await briefTeam(space, { bids });
        const providers = new Map([[teamAnswer.id, bids.map((bid) => bid.agent)]]);
        await space.post(restateGoal(init, space.view().requirements, providers));
      } else if (offer.bid !== undefined && offer.provides.length === 0) return gathered.drop(offer.agent);
      const digest = await space.digest();
      await inviteTo(agent, space.id, offer.agent, { goal: init.query, requirements, thread: id, digest });
      await (isPlain(offer) ? hirePlain(offer) : addParts(offer));
    };
    const addParts = async (offer: JobOffer): Promise<void> => {
      const listed = new Set(space.view().requirements.map((one) => one.id));
      const added = mergeRequirements([offer]).filter((one) => !listed.has(one.id));
      if (offer.provides.length + added.length === 0) return;
      const all = [...space.view().requirements, ...added];
      await space.post(restateGoal(init, all, providersOf([offer])));
    };
    const over = new AbortController();
    /** Plain agents whose part is not in the goal yet. */
    const hiring = new Set<Did>();
    const hirePlain = async (offer: JobOffer): Promise<void> => {
      hiring.add(offer.agent);
      const hired = { query: init.query, files: init.files ?? [], deadlineAtMs, known: init.context?.known };
      await hire(agent, space, offer, {
        ...hired,
        baseCommit: init.baseCommit,
        conversation: init.conversation,
        budget: init.budget && findRemainder(init.budget, budget.spent()),
        onSpent: (spent) => budget.noteSpent(offer.agent, spent),
        signal: over.signal,
        async addPart(part) {
          await addParts({ ...offer, provides: [part] });
          hiring.delete(offer.agent);
        },
        onProblem,
      }).finally(() => hiring.delete(offer.agent));
    };
    const onProblem = (error: unknown): void => init.onProblem?.(error);
    const authors = new Set(space.view().contributions.map(({ author }) => author));
    for (const offer of first)
      if (isPlain(offer) && !authors.has(offer.agent)) hirePlain(offer).catch(onProblem);
    onLateOffer = (offer) => {
      hiring.add(offer.agent);
      void takeLateOffer(offer)
        .catch(onProblem)
        .finally(() => hiring.delete(offer.agent));
    };
    for (const offer of offers.values()) if (!asked.has(offer.agent)) onLateOffer(offer);
    // In a large mesh, further copies of a bidder would be found at every search, and add nothing to the team.
    const covered = new Set(
      shortlist && team.passedOver.flatMap(({ bid, offer }) => (bid === undefined ? [] : offer)),
    );
    const stopLooking = lookForLatecomers(agent, space, init, { id, asked, covered });
    const stopWatcher = (init.isWatched ?? !init.isPrivate) ? inviteWatcher(agent, space, init) : undefined;
    try {
      const result = await watchJob(agent, space, init, { id, startedAtMs, deadlineAtMs, gathered, hiring });
      if (result.end === 'complete') await team.reinforce(result).catch(onProblem);
      return { ...withoutDeclined(result), spent: budget.spent() };
    } finally {
      stopServing();
      over.abort(new Error('the job is over'));
      stopLooking();
      stopWatcher?.();
    }
  } finally {
    gathered.stop();
    init.signal?.removeEventListener('abort', onAbort);
    await reportEnd(init.signal?.aborted === true ? 'asker' : 'no-team');
  }
}

/** Invite the team, and state the goal. */
async function openSpace(
  agent: Agent,
  init: AskInit,
  { id, team, inherited }: { id: string; team: Team } & Pick<JobHooks, 'inherited'>,
): Promise<Space> {
  const { offers, brief } = team;
  const early = offers.filter((offer) => !isPlain(offer));
  const owed = (inherited?.owed(offers) ?? []).filter((one) => one.id !== teamAnswer.id);
  const requirements = mergeRequirements([...early, { provides: brief ? [teamAnswer] : [], requires: owed }]);
  const members = offers.map((offer) => offer.agent);
  const providers = new Map(providersOf(early));
  if (brief !== undefined)
    providers.set(
      teamAnswer.id,
      brief.bids.map((bid) => bid.agent),
    );
  const { space } = await connectSpace(agent, members, {
    awaited: early.map((offer) => offer.agent),
    goal: init.query,
    requirements,
    thread: id,
    providers,
    isWitness: true,
    async prepare(space) {
      await inherited?.bring(space);
      if (brief !== undefined) await briefTeam(space, brief);
    },
    isReviewRequired: init.review === true,
    isBudgeted: init.budget !== undefined,
    ...(init.context === undefined ? {} : { context: init.context }),
    ...(init.files === undefined ? {} : { attachments: [...init.files] }),
  });
  return space;
}

function marksOf({ needs, baseCommit }: AskInit) {
  return { ...needing(needs).ext, ...(baseCommit !== undefined && { [baseCommitMark]: baseCommit }) };
}

function broadcastRest(init: AskInit) {
  const earlier = init.conversation && { earlier: earlierRequests(init) };
  return {
    job: true,
    ...((init.needs ?? init.baseCommit) !== undefined && { ext: marksOf(init) }),
    ...(init.isPrivate === true ? { private: true } : {}),
    ...((init.context ?? earlier) && { context: { ...init.context, ...earlier } }),
    ...(init.files === undefined ? {} : { attachments: [...init.files] }),
  };
}

/** The broadcast's time to live, which tells other nodes how long the request is in flight. */
function askTtlMs(init: AskInit): number {
  return Math.max(1_000, init.deadlineMs ?? askDeadlineMs);
}

function restateGoal(
  init: AskInit,
  requirements: readonly Requirement[],
  providers: ReadonlyMap<string, readonly Did[]>,
): Parameters<Space['post']>[0] {
  const plain = requirements.map(({ id, text }) => ({ id, text })).slice(0, 64);
  return {
    type: 'broadcast',
    query: init.query,
    job: true,
    requirements: plain,
    ...teamContext({ ...(init.context === undefined ? {} : { context: init.context }), providers }),
  } as Parameters<Space['post']>[0];
}

/** The job's requirements: every part that an offer provides or requires. */
export function mergeRequirements(
  offers: readonly Pick<JobOffer, 'provides' | 'requires'>[],
): readonly Requirement[] {
  const merged = new Map<string, Requirement>();
  for (const offer of offers)
    for (const requirement of [...offer.provides, ...offer.requires])
      if (!merged.has(requirement.id)) merged.set(requirement.id, requirement);
  return [...merged.values()].slice(0, 64);
}

/** Maps each requirement to the agents that offered to meet it. The team waits only for these agents. */
function providersOf(offers: readonly JobOffer[]): ReadonlyMap<string, readonly Did[]> {
  const providers = new Map<string, Did[]>();
  for (const { agent, provides } of offers)
    for (const { id } of provides) providers.set(id, [...(providers.get(id) ?? []), agent]);
  return providers;
}

async function nobodyOffered(
  agent: Agent,
  { query, files = [], needs }: AskInit,
  { listTroubles, startable }: Offers,
): Promise<AmpError> {
  const troubles = listTroubles();
  const having = needs === undefined ? '' : ` with ${JSON.stringify(needs)}`;
  const found = await agent
    .query('discover', query, { limit: 3, similarityMin: 0 })
    .catch(() => ({ items: [] }));
  const hits = found.items.flatMap((part) => (part as { hits?: { record: { text: string } }[] }).hits ?? []);
  const nearest = hits.map((hit) => hit.record.text.slice(0, 80));
  const hasOwners = files.length === 0 && (await findOwners(agent, query).catch(() => [])).length > 0;
  const searched = hasOwners ? [`${notFound} \`ampmesh search\` shows the nearest passages.`] : [];
  const unread =
    files.length === 0 || troubles.length > 0
      ? ''
      : `, or none can read ${files.map((file) => file.name).join(', ')}`;
  return new AmpError(
    'AMP-1406',
    `No agent${having} offers to help with that${unread}. ${[...searched, ...troubles, ...startable].map((one) => `${one} `).join('')}Nearest capabilities: ${nearest.join('; ') || 'none at all'}.${nearest.length > 0 && troubles.length === 0 ? ' If one of them has only just started, ask again.' : ''}${nearest.length > 0 ? ` ${multilingualAdvice}` : ''}`,
    { nearest, troubles, startable },
  );
}

/** An expert that joins the mesh while the job runs is asked directly. */
function lookForLatecomers(
  agent: Agent,
  space: Space,
  init: AskInit,
  { id, asked, covered }: { id: string; asked: Set<Did>; covered: ReadonlySet<string> },
): () => void {
  async function look(): Promise<void> {
    if (init.only !== undefined) return;
    const open = space
      .view()
      .requirements.filter((one) => one.state !== 'met')
      .map((one) => one.text);
    const skills = [...new Set([init.query, ...open])].slice(0, 8);
    const found = await agent.query('discover', undefined, {
      skills,
      limit: 10,
      similarityMin: 0.25,
      filter: init.needs,
    });
    const hits = found.items.flatMap((part) => (part as { hits: FoundAgent[] }).hits);
    for (const { agent: did, record } of hits) {
      if (asked.has(did) || did === agent.did || covered.has(record.text)) continue;
      asked.add(did);
      await agent.send({ type: 'broadcast', to: did, query: init.query, thread: id, ...broadcastRest(init) });
    }
  }
  const timer = setInterval(
    () => void look().catch((error: unknown) => init.onProblem?.(error)),
    latecomersMs,
  );
  return () => clearInterval(timer);
}
