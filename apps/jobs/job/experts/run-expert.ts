/** Runs experts on an agent. Nobody schedules them: they react to every change of a job. */

import type { Agent } from '../../../../client/connection/index.ts';
import { openInbox } from '../../../../client/space/index.ts';
import type { JobConcern } from '../../../../protocol/job/job-view.ts';
import { integrate, listCurrent } from '../../../../protocol/job/roles.ts';
import { contentOf } from '../../../../protocol/message-types/content-of.ts';
import type { Action, GrantedCall, Membership } from '../member/member-types.ts';
import { quickWorkMs } from '../member/membership.ts';
import { type StopServing, serveJobs } from '../member/serve-jobs.ts';
import { createVolunteer, type OpenWork } from './attention.ts';
import { type CallExpertInit, createExpertLoop } from './expert-loop.ts';
import type { Expert, ExpertInit, Situation } from './expert-types.ts';

/**
 * An agent starts its own part after this long even without consent from a majority. It covers several wide-area round
 * trips.
 */
const ownWorkTimeoutMs = 400;
/** After this many failures at a volunteered item, the agent leaves the item to other experts. */
const failedTakesMax = 2;

/** Runs one or several experts on `agent`. Returns a function that stops them. */
export function runExpert(
  agent: Agent,
  expert: Expert | readonly Expert[],
  init: ExpertInit = {},
): StopServing {
  const experts: readonly Expert[] = 'judge' in expert ? [expert] : expert;
  return serveJobs(
    agent,
    { bidders: experts, join: (membership, promised) => joinJob(membership, experts, promised, init) },
    init,
  );
}

/** `promised` has the requirements that each of the experts offered to meet. */
function joinJob(
  membership: Membership,
  experts: readonly Expert[],
  promised: readonly (readonly string[])[],
  init: ExpertInit,
): void {
  const { agent, space, signal } = membership;
  const situationOf = createSituations(membership, init);
  const call = <T>(work: (now: Situation) => T | Promise<T>, during: CallExpertInit = { signal }) =>
    membership.run(during.signal, (granted) => work(situationOf(granted, during.lookAgainIn)));
  const post = (actions: readonly Action[], expert: Expert | undefined) =>
    membership.post(
      actions.map((action) => ({ ...action, cacheable: action.cacheable ?? expert?.isPure === true })),
    );
  /** For each objection, the number of experts that had no answer to it. */
  const passed = new Map<string, number>();

  /** Once no expert can answer a change request, its part is given up. A concern stays open for other agents. */
  async function pass({ id }: JobConcern): Promise<void> {
    passed.set(id, (passed.get(id) ?? 0) + 1);
    const doubted = listCurrent(space.view()).find(({ changes }) =>
      changes.some((change) => change.id === id),
    );
    if (passed.get(id) === experts.length && doubted !== undefined) {
      await membership.giveUp(doubted.meets, 'leaves it as it is');
    }
  }

  /** The parts that an expert has promised but not yet delivered. */
  function listOwed(at: number): readonly string[] {
    const { requirements, contributions } = space.view();
    const made = new Set(
      contributions
        .filter((contribution) => contribution.author === agent.did)
        .flatMap((contribution) => contribution.meets),
    );
    const open = requirements.filter(
      (requirement) => requirement.state !== 'met' && !made.has(requirement.id),
    );
    return open.map((status) => status.id).filter((id) => promised[at]?.includes(id));
  }

  const loops = experts.map((expert, at) =>
    expert.join !== undefined && (expert.review ?? expert.resolve) === undefined
      ? undefined
      : createExpertLoop({
          expert,
          membership,
          call,
          pass,
          promised: () => (expert.join === undefined ? listOwed(at) : []),
          post: (actions) => post(actions, expert),
        }),
  );
  const listActive = () => experts.filter((_, at) => loops[at]?.isOver !== true);
  if (experts.some((expert) => expert.volunteers !== undefined)) {
    const now = () =>
      situationOf({ agent, space, signal, view: space.view(), budget: undefined, spend: () => undefined });
    volunteer(membership, { listActive, now, call, post }, init);
  }
  membership.onLooseParts(async (parts) => {
    const expert = listActive().find((expert) => expert.integrate !== undefined);
    if (expert === undefined) return;
    // Without a heartbeat, the job would count as complete.
    const end = membership.heartbeat.begin(() => [integrate], quickWorkMs);
    await call((now) => expert.integrate!(parts, now))
      .then((actions) => post(actions, expert))
      .finally(end);
  });
  if (init.isLazy === true && init.relevance !== undefined) {
    membership.sleepUntil(watchRelevance(membership, init));
  }
  for (const expert of experts) {
    expert.join?.({ ...membership, run: (during, work) => call(work, { signal: during }) });
  }
}

/** Returns a function that adds the operations of an expert to a granted call. */
function createSituations(membership: Membership, init: ExpertInit) {
  const { agent, space, claims, postNote } = membership;
  const inbox = openInbox(agent, { ...init.inbox, space: space.id });
  membership.signal.addEventListener('abort', inbox.stop);
  let reportedCount = 0;
  inbox.onChange(() => {
    // Report only when the count doubles, so that a flood of changes does not cause a flood of notes.
    if (inbox.droppedCount < Math.max(1, 2 * reportedCount)) return;
    reportedCount = inbox.droppedCount;
    membership.onNote(`skipped ${reportedCount} changes that were less relevant than others`);
  });
  return (granted: GrantedCall, lookAgainIn: (ms: number) => void = () => undefined): Situation => ({
    ...granted,
    standing: listCurrent(granted.view),
    mine: listCurrent(granted.view).filter((contribution) => contribution.author === agent.did),
    self: agent.did,
    inbox,
    isCoordinator: membership.isCoordinator(),
    lookAgainIn,
    async announce(about) {
      const held = await claims.claim(about, { timeoutMs: ownWorkTimeoutMs, isAdvisory: true });
      return about.every((topic) => held.has(topic));
    },
    async sayBlocked(about, on) {
      const known = space
        .view()
        .blocked.find(
          (blocker) => blocker.agent === agent.did && blocker.about.join(' ') === about.join(' '),
        );
      if ((known?.on ?? []).join(' ') !== on.join(' ')) await postNote({ blocked: { about, on } });
    },
    giveUp: membership.giveUp,
    confirm: (contribution, on) => postNote({ confirmed: { contribution, on } }),
    read: membership.read,
    keep: (name, mediaType, bytes) => agent.blobs.put(name, mediaType, bytes),
  });
}

interface Volunteers {
  listActive(): readonly Expert[];
  /** The situation for a decision that needs no budget. */
  now(): Situation;
  call<T>(work: (now: Situation) => T | Promise<T>): Promise<T>;
  post(actions: readonly Action[], expert: Expert | undefined): Promise<void>;
}

/** Lets the fittest expert take work that nobody has promised. */
function volunteer(
  membership: Membership,
  { listActive, now, call, post }: Volunteers,
  init: ExpertInit,
): void {
  const { agent, space, claims, heartbeat, onProblem } = membership;
  const failures = new Map<string, number>();
  const findFittest = (open: OpenWork) =>
    listActive()
      .flatMap((expert) => {
        const fitness = expert.volunteers?.(open, now());
        return fitness === undefined ? [] : [{ expert, fitness }];
      })
      .sort((a, b) => b.fitness - a.fitness)[0];

  /** Returns no actions once the failure limit is reached. */
  async function make(open: OpenWork, expert: Expert | undefined): Promise<readonly Action[]> {
    try {
      return await call((situation) => expert?.take?.(open, situation) ?? []);
    } catch (error) {
      failures.set(open.id, (failures.get(open.id) ?? 0) + 1);
      if (failures.get(open.id)! < failedTakesMax) throw error;
      onProblem(error);
      return [];
    }
  }

  async function take(open: OpenWork): Promise<boolean> {
    membership.onNote(`takes unclaimed work: ${open.id}`);
    const end = heartbeat.begin(() => [open.id]);
    try {
      const expert = findFittest(open)?.expert;
      const made = await make(open, expert);
      const isChecked = init.volunteer?.isRedundancyChecked ?? true;
      // The claim may have expired during the work, so confirm it before publishing.
      if (isChecked && made.length > 0 && !(await claims.claim([open.id])).has(open.id)) {
        throw new Error(`another took ${open.id} over before it was done`);
      }
      await post(made, expert);
      return made.length > 0;
    } finally {
      end();
    }
  }

  const fitness = (open: OpenWork) => findFittest(open)?.fitness;
  const { look, stop } = createVolunteer(
    { space, self: agent.did, claims, fitness, take, onProblem },
    init.volunteer,
  );
  membership.onChange(look);
  membership.signal.addEventListener('abort', stop);
}

/** Returns a test that passes from the first entry that is relevant to a lazy agent. */
function watchRelevance(
  { space, onNote }: Membership,
  { relevance, relevanceMin = 0.25 }: ExpertInit,
): () => boolean {
  const weighed = new Set<string>();
  return () => {
    const isRelevant = space.entries().some((entry) => {
      if (weighed.has(entry.id)) return false;
      weighed.add(entry.id);
      const content = contentOf(entry);
      const text = typeof content === 'string' ? content : JSON.stringify(content ?? '');
      return relevance!(text, space.view().goal) >= relevanceMin;
    });
    if (isRelevant) onNote('starts work, because a message in the job is relevant to it');
    return isRelevant;
  };
}
