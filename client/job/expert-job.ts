/**
 * One agent's participation in one job. It runs its experts on every change, witnesses claims, volunteers for open
 * work, reviews unreviewed parts, and coordinates while it has the most context.
 */
import type { Did } from '../../protocol/brand.ts';
import type { ContextDigest } from '../../protocol/context/index.ts';
import { findFormFault } from '../../protocol/job/form.ts';
import { type Contribution, isDoubtedBy, type JobConcern } from '../../protocol/job/job-view.ts';
import { integrate, listCurrent, runningIntentions, scoreContext } from '../../protocol/job/roles.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { Agent } from '../connection/index.ts';
import { openInbox, type Space } from '../space/index.ts';
import { createVolunteer, type OpenWork } from './attention.ts';
import type { Calls } from './calls.ts';
import { followClaims } from './claims.ts';
import { createCoordinator } from './coordinator.ts';
import { type CallExpertInit, createExpertLoop, type ExpertLoop, type StopReason } from './expert-loop.ts';
import type { Action, Expert, ExpertInit, Seat, Situation, Verdict } from './expert-types.ts';
import { createHeartbeat } from './heartbeat.ts';
import { BudgetUsedUp, createMemberBudget, type Grant } from './member-budget.ts';
import { errorTextOf } from './retry.ts';

/**
 * An agent starts its own part after this long even without consent from a majority. It covers several wide-area round
 * trips.
 */
const ownWorkTimeoutMs = 400;
/** Minimum interval between checks for unreviewed contributions, in ms. */
const settleMs = 30;
const reasonLengthMax = 500;
/** Integration that takes longer than this is announced. It is shorter than the quiet period that ends a job. */
const quickIntegrationMs = 100;
/** After this many failures at a volunteered item, the agent leaves it to others. */
const failedTakesMax = 2;
/** A late member waits this long for the space's history, and then acts on the entries that it has. */
const catchUpMs = 2_000;

export interface JobRun {
  readonly agent: Agent;
  /** One expert per skill of the agent. */
  readonly experts: readonly Expert[];
  readonly space: Space;
  readonly init: ExpertInit;
  readonly calls: Calls;
  /** Requirements that each of the experts offered to meet, in their order. */
  readonly provides: readonly (readonly string[])[];
  /** Reports a failure to the agent's author. */
  readonly onTrouble: (trouble: string) => void;
  /** The invitation's digest, if the job was already running. */
  readonly digest: ContextDigest | undefined;
  readonly onEnd: () => void;
}

/** Takes part in a job until it ends. The returned function leaves it early. */
export function workOnJob(run: JobRun): () => void {
  const { agent, experts, space, init, calls, digest, onEnd } = run;
  const note = init.onNote ?? (() => undefined);
  const onProblem = (error: unknown): void => {
    // Do not report errors caused by the end of the job.
    if (!job.signal.aborted && !space.isClosed) run.onTrouble(errorTextOf(error));
  };
  const graceMs = init.reviewGraceMs ?? 400;
  const reviewed = new Set<string>();
  const files = new Map<string, Promise<Uint8Array>>();
  const job = new AbortController();
  const weighed = new Set<string>();
  let isStarted = init.isLazy !== true || init.relevance === undefined;
  let stragglersTimer: ReturnType<typeof setTimeout> | undefined;
  let isCaughtUp = digest === undefined;

  const inbox = openInbox(agent, { ...init.inbox, space: space.id });
  let toldDropped = 0;
  inbox.onChange(() => {
    // Report only when the count doubles, so that a flood of changes does not cause a flood of notes.
    if (inbox.droppedCount < Math.max(1, 2 * toldDropped)) return;
    toldDropped = inbox.droppedCount;
    note(`skipped ${toldDropped} changes that were less relevant than others`);
  });
  const claims = followClaims({ agent, space, onProblem });
  const memberBudget = createMemberBudget({ agent, space, job: job.signal, onProblem });
  const heartbeat = createHeartbeat({
    announce: (about, forMs) => postNote({ intention: { about: [...about], forMs } }),
    onProblem,
  });
  /** Failed attempts per item of unassigned work. */
  const failedTakes = new Map<string, number>();
  /** For each objection, the number of experts that had no answer to it. */
  const passed = new Map<string, number>();
  const volunteer = createVolunteer(
    { space, self: agent.did, claims, fitness: fitnessFor, take: claimAndWork, onProblem },
    init.volunteer,
  );
  const coordinator = createCoordinator({
    agent,
    space,
    onNote: note,
    onLease: followLease,
    onProblem,
    async integrate(parts) {
      const expert = experts.find((one, at) => one.integrate !== undefined && !loops[at]!.isOver);
      if (expert === undefined) return;
      // Announce the pending integration, because the job would otherwise count as complete.
      const end = heartbeat.begin(() => [integrate], quickIntegrationMs);
      try {
        await post(await callOnce((now) => expert.integrate?.(parts, now) ?? []), expert);
      } finally {
        end();
      }
    },
  });
  const loops: readonly ExpertLoop[] = experts.map((expert, at) =>
    createExpertLoop({
      expert,
      space,
      self: agent.did,
      job: job.signal,
      heartbeat,
      call: callExpert,
      promised: () => promisedBy(at),
      giveUp,
      pass,
      post: (actions) => post(actions, expert),
      postVerdict,
      reviewed,
      onProblem,
      onRest: scheduleStragglers,
      onDone: end,
    }),
  );

  let lead: ((signal: AbortSignal) => Promise<void>) | undefined;
  let lease = new AbortController();

  function followLease(): void {
    lease.abort(new Error('another member leads'));
    lease = new AbortController();
    const signal = AbortSignal.any([job.signal, lease.signal]);
    if (coordinator.isHolder) lead?.(signal).catch((error: unknown) => signal.aborted || onProblem(error));
  }

  const seat: Seat = {
    agent,
    space,
    signal: job.signal,
    onLease(work) {
      lead = work;
    },
    run: (signal, call) => callExpert(call, { signal, lookAgainIn: () => undefined }),
    hold: (about) => heartbeat.begin(() => about, quickIntegrationMs),
    post,
    giveUp: (about, error) =>
      giveUp(about, { text: errorTextOf(error), isOutOfBudget: error instanceof BudgetUsedUp }),
    read,
    onProblem,
  };

  function read(file: FileReference): Promise<Uint8Array> {
    const known = files.get(file.sha256) ?? agent.blobs.get(file, space.view().asker);
    files.set(file.sha256, known);
    known.catch(() => files.delete(file.sha256));
    return known;
  }

  function changed(): void {
    if (job.signal.aborted || !catchUp() || (!isStarted && !wakes())) return;
    if (experts.some((one) => one.volunteers !== undefined)) volunteer.look();
    coordinator.look();
    for (const loop of loops) loop.schedule();
  }

  /** Whether all entries listed in the invitation have arrived. A late joiner does not act on a partial log. */
  function catchUp(): boolean {
    if (isCaughtUp) return true;
    const known = new Set(space.entries().map((entry) => entry.id));
    isCaughtUp = space.isClosed || digest!.entries.every((one) => known.has(one.id));
    return isCaughtUp;
  }

  /** Whether a lazy agent should start. It starts at the first relevant entry, and from then on sees all entries. */
  function wakes(): boolean {
    if (space.isClosed || space.view().isDissolved) return true;
    const { goal } = space.view();
    for (const entry of space.entries()) {
      if (weighed.has(entry.id)) continue;
      weighed.add(entry.id);
      const said = 'content' in entry ? entry.content : 'query' in entry ? entry.query : undefined;
      const text = typeof said === 'string' ? said : JSON.stringify(said ?? '');
      if (init.relevance!(text, goal) < (init.relevanceMin ?? 0.25)) continue;
      isStarted = true;
      note('starts work, because a message in the job is relevant to it');
      return true;
    }
    return false;
  }

  async function callExpert<T>(
    call: (now: Situation) => T | Promise<T>,
    { signal, lookAgainIn }: CallExpertInit,
  ): Promise<T> {
    const grant = await memberBudget.open();
    try {
      return await calls.run(signal, (work) => call(situationOf(work, lookAgainIn, grant)));
    } finally {
      grant.close();
    }
  }

  /** Calls an expert once, outside its loop. */
  function callOnce<T>(call: (now: Situation) => T | Promise<T>): Promise<T> {
    return callExpert(call, { signal: job.signal, lookAgainIn: () => undefined });
  }

  // Promised parts.

  /** Lists the parts that an expert has promised but not yet delivered. */
  function promisedBy(at: number): readonly string[] {
    if (experts[at]!.join !== undefined) return [];
    const { requirements, contributions } = space.view();
    const made = new Set(contributions.filter((one) => one.author === agent.did).flatMap((one) => one.meets));
    const open = requirements.filter((one) => one.state !== 'met' && !made.has(one.id));
    return open.map((one) => one.id).filter((id) => run.provides[at]?.includes(id));
  }

  /** Reports that this agent abandons these requirements, once per requirement. */
  async function giveUp(about: readonly string[], { text, isOutOfBudget }: StopReason): Promise<void> {
    const { gaveUps } = space.view();
    const told = new Set(gaveUps.filter((one) => one.agent === agent.did).flatMap((one) => one.about));
    const left = [...new Set(about)].filter((id) => !told.has(id));
    if (left.length === 0) return;
    run.onTrouble(`gives up ${left.map(nameOf).join(', ')}: ${text}`);
    const reason = text.slice(0, reasonLengthMax);
    await postNote({ gaveUp: { about: left, reason, ...(isOutOfBudget === true ? { budget: true } : {}) } });
  }

  function nameOf(id: string): string {
    return space.view().requirements.some((one) => one.id === id) ? `"${id}"` : 'an assigned task';
  }

  /**
   * Records that an expert cannot answer an objection. Once none can, a change request is given up; a concern stays
   * open for other agents.
   */
  async function pass(objection: JobConcern): Promise<void> {
    const count = (passed.get(objection.id) ?? 0) + 1;
    passed.set(objection.id, count);
    const doubted = listCurrent(space.view()).find((one) =>
      one.changes.some(({ id }) => id === objection.id),
    );
    if (count === experts.length && doubted !== undefined)
      await giveUp(doubted.meets, { text: 'leaves it as it is' });
  }

  function situationOf(
    work: AbortSignal,
    lookAgainIn: (ms: number) => void,
    grant: Grant | undefined,
  ): Situation {
    const view = space.view();
    const live = listCurrent(view);
    return {
      view,
      space,
      standing: live,
      mine: live.filter((one) => one.author === agent.did),
      self: agent.did,
      agent,
      inbox,
      isCoordinator: coordinator.isHolder,
      signal: work,
      lookAgainIn,
      async announce(about) {
        const held = await claims.claim(about, { timeoutMs: ownWorkTimeoutMs, isAdvisory: true });
        return about.every((one) => held.has(one));
      },
      sayBlocked: (about, on) => sayBlocked(about, on),
      spend: (used) => grant?.spend(used),
      beginCall: memberBudget.beginCall,
      budget: grant?.budget,
      giveUp: (about, reason) => giveUp(about, { text: reason }),
      confirm: (contribution, on) => postNote({ confirmed: { contribution, on: [...on] } }),
      read,
      keep: (name, mediaType, bytes) => agent.blobs.put(name, mediaType, bytes),
    };
  }

  /** Reports what this agent is blocked on, if that has changed. */
  async function sayBlocked(about: readonly string[], on: readonly string[]): Promise<void> {
    const { blocked } = space.view();
    const known = blocked.find((one) => one.agent === agent.did && one.about.join(' ') === about.join(' '));
    if ((known?.on ?? []).join(' ') === on.join(' ')) return;
    await postNote({ blocked: { about: [...about], on: [...on] } });
  }

  /** Posts a coordination note, which is not a contribution. */
  async function postNote(content: Readonly<Record<string, unknown>>): Promise<void> {
    const task = space.view().goalId;
    if (task === undefined) return;
    await space.post({ type: 'progress', task, fencing: 0, content } as Parameters<Space['post']>[0]);
  }

  // Open work.

  function fittest(open: OpenWork): { readonly expert: Expert; readonly fitness: number } | undefined {
    const now = situationOf(job.signal, () => undefined, undefined);
    return experts
      .flatMap((expert, at) => {
        const fitness = loops[at]!.isOver ? undefined : expert.volunteers?.(open, now);
        return fitness === undefined ? [] : [{ expert, fitness }];
      })
      .sort((a, b) => b.fitness - a.fitness)[0];
  }

  function fitnessFor(open: OpenWork): number | undefined {
    return fittest(open)?.fitness;
  }

  async function claimAndWork(open: OpenWork): Promise<boolean> {
    note(`takes unclaimed work: ${open.id}`);
    const end = heartbeat.begin(() => [open.id]);
    try {
      const made = await makeOpen(open);
      const isChecked = init.volunteer?.isRedundancyChecked ?? true;
      // The claim may have expired during the work, so confirm it before publishing.
      if (isChecked && made.length > 0 && !(await claims.claim([open.id])).has(open.id))
        throw new Error(`another took ${open.id} over before it was done`);
      await post(made, fittest(open)?.expert);
      return made.length > 0;
    } finally {
      end();
    }
  }

  /** Produces an open item. Returns no actions once the failure limit is reached. */
  async function makeOpen(open: OpenWork): Promise<readonly Action[]> {
    const expert = fittest(open)?.expert;
    try {
      return await callOnce((now) => expert?.take?.(open, now) ?? []);
    } catch (error) {
      const count = (failedTakes.get(open.id) ?? 0) + 1;
      failedTakes.set(open.id, count);
      if (count < failedTakesMax) throw error;
      onProblem(error);
      return [];
    }
  }

  // Reviews.

  async function postVerdict(contribution: Contribution, verdict: Verdict, isJudged = true): Promise<void> {
    reviewed.add(contribution.id);
    const why = verdict.verdict === 'change' ? { content: verdict.why } : {};
    await space.post({
      type: 'review',
      of: contribution.id,
      parent: contribution.id,
      verdict: verdict.verdict,
      ...(isJudged ? { ext: { judged: true } } : {}),
      ...why,
    });
  }

  /** The coordinator makes sure that every contribution is eventually reviewed. */
  function scheduleStragglers(): void {
    const stragglers = unreviewed();
    if (stragglers.length === 0 || job.signal.aborted) return;
    const oldestAt = Math.min(...stragglers.map((one) => one.at));
    clearTimeout(stragglersTimer);
    stragglersTimer = setTimeout(
      () => void reviewStragglers().catch(onProblem),
      Math.max(settleMs, oldestAt + graceMs - Date.now()),
    );
  }

  /** Contributions that no member has reviewed or is reviewing. */
  function unreviewed(): readonly Contribution[] {
    const view = space.view();
    const underReview = new Set(
      runningIntentions(view, Date.now())
        .filter((one) => one.agent !== agent.did)
        .flatMap((one) => one.about),
    );
    return listCurrent(view).filter(
      (one) =>
        one.acceptedBy.length === 0 &&
        one.changeWantedBy.length === 0 &&
        one.author !== agent.did &&
        !reviewed.has(one.id) &&
        !underReview.has(one.id) &&
        !isDoubtedBy(view, one.id, agent.did) &&
        (one.fault !== undefined || !view.isReviewRequired),
    );
  }

  async function reviewStragglers(): Promise<void> {
    if (job.signal.aborted) return;
    const ranking = scoreContext(space.view(), teamOf(space)).map((one) => one.agent);
    for (const contribution of unreviewed()) {
      // The best placed member that is not the author; the next one steps in when it stays silent.
      const place = ranking.filter((did) => did !== contribution.author).indexOf(agent.did);
      const dueAt = contribution.at + graceMs * (1 + place * 2);
      if (place >= 0 && Date.now() >= dueAt) await postVerdict(contribution, checkForm(contribution), false);
    }
    if (unreviewed().length > 0) {
      clearTimeout(stragglersTimer);
      stragglersTimer = setTimeout(() => void reviewStragglers().catch(onProblem), graceMs);
    }
  }

  // Posting.

  async function post(actions: readonly Action[], expert?: Expert): Promise<void> {
    for (const action of actions) {
      if (isTaken(action)) {
        note(`discards its result, because another agent has already done "${action.meets?.join(', ')}"`);
        continue;
      }
      const { references, meets, attachments, cacheable = expert?.isPure, ...rest } = action;
      await space.post({
        ...rest,
        ...(cacheable === true && { ext: { cacheable } }),
        ...(references === undefined ? {} : { references: references.slice(0, 64) }),
        ...(meets === undefined ? {} : { meets: [...meets] }),
        ...(attachments === undefined ? {} : { attachments: [...attachments] }),
      } as Parameters<Space['post']>[0]);
      note(`${action.type.replace('_', ' ')}${meets === undefined ? '' : `: ${meets.join(', ')}`}`);
    }
  }

  /** Whether other members' current contributions already meet every requirement that this action would meet. */
  function isTaken(action: Action): boolean {
    const isFirst = action.type === 'proposal' || action.type === 'build_on';
    if (!isFirst || action.meets === undefined || action.meets.length === 0) return false;
    const view = space.view();
    return action.meets.every((id) =>
      listCurrent(view).some((one) => one.author !== agent.did && one.meets.includes(id)),
    );
  }

  function end(): void {
    if (job.signal.aborted) return;
    job.abort();
    for (const loop of loops) loop.stop();
    coordinator.stop();
    volunteer.stop();
    heartbeat.stop();
    claims.stop();
    inbox.stop();
    clearTimeout(stragglersTimer);
    clearTimeout(catchUpTimer);
    stopFollowing();
    space.forget();
    init.onJobEnd?.(space.id);
    onEnd();
  }

  const catchUpTimer = setTimeout(
    () => {
      isCaughtUp = true;
      changed();
    },
    digest === undefined ? 0 : catchUpMs,
  );
  const stopFollowing = space.onChange(changed);
  for (const expert of experts) expert.join?.(seat);
  changed();
  return end;
}

/** The members without the requester, which never coordinates. */
function teamOf(space: Space): readonly Did[] {
  const { asker } = space.view();
  return space.members().filter((did) => did !== asker);
}

/** A formal review that any agent can do, without domain knowledge. */
export function checkForm(contribution: Pick<Contribution, 'content' | 'attachments'>): Verdict {
  const why = findFormFault(contribution);
  return why === undefined ? { verdict: 'accept' } : { verdict: 'change', why };
}
