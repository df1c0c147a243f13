/**
 * The coordinator role, which every member runs. It takes, renews or hands over the lease by context score. While
 * holding it, it calls for volunteers, closes hopeless items, and has the parts integrated.
 */

import type { Agent } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { leadLeaseMs, leaseMs, planCoordination, planDuties } from '../../../../protocol/job/coordination.ts';
import type { Contribution, JobView } from '../../../../protocol/job/job-view.ts';
import { type JobMessage, jobMessage } from '../../../../protocol/job/messages.ts';
import { coordinate } from '../../../../protocol/job/roles.ts';

export interface CoordinatorComponents {
  readonly agent: Pick<Agent, 'did' | 'askNode'>;
  readonly space: Pick<Space, 'view' | 'members' | 'post' | 'isClosed'>;
  /** Integrates these parts. It is called only for the lease holder, once for each set of parts. */
  readonly integrate: (parts: readonly Contribution[]) => Promise<void>;
  /** The requester of a direct job reports which members are gone. */
  readonly isDirect?: boolean;
  /** This agent took the lease, or lost it. */
  readonly onLease?: () => void;
  readonly onNote: (note: string) => void;
  readonly onProblem: (error: unknown) => void;
}

export interface Coordinator {
  /** Re-evaluates the coordinator's duties after a change. */
  look(): void;
  readonly isHolder: boolean;
  stop(): void;
}

/** Changes within this time are handled as one batch. */
const togetherMs = 20;
/**
 * An agent counts as gone after being offline for this long. An agent that fails over to another node returns sooner.
 */
const goneMs = 3_000;
/**
 * The timeout grows by this multiple of the node's response time, because on a slow machine agents also reconnect
 * slowly.
 */
const slownessFactor = 10;
/** Interval at which the coordinator checks which members are online, in ms. */
const presenceMs = 1_000;
const agentsMax = 1_000;

export function createCoordinator(components: CoordinatorComponents): Coordinator {
  const { agent, space, integrate, onNote, onProblem } = components;
  const awaySinceMs = new Map<Did, number>();
  let answerMs = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let dueMs = Number.POSITIVE_INFINITY;
  let presenceAtMs = 0;
  let isHolder = false;
  let isActing = false;
  let isStopped = false;
  let integrated = '';

  function schedule(atMs: number): void {
    if (isStopped || atMs >= dueMs) return;
    clearTimeout(timer);
    dueMs = atMs;
    timer = setTimeout(() => void lookNow(), Math.max(5, atMs - Date.now()));
  }

  /** Checks run one after another, so that each sees the entries that the last one wrote. */
  async function lookNow(): Promise<void> {
    dueMs = Number.POSITIVE_INFINITY;
    if (isStopped || space.isClosed || space.view().isDissolved) return;
    if (isActing) return schedule(Date.now() + togetherMs);
    isActing = true;
    try {
      schedule(await act());
    } catch (error) {
      onProblem(error);
      schedule(Date.now() + presenceMs);
    } finally {
      isActing = false;
    }
  }

  async function act(): Promise<number> {
    const plan = planCoordination(factsNow());
    const { team, intentions } = space.view();
    const forMs = team === undefined ? leaseMs : leadLeaseMs;
    const announced = plan.lease && announce(plan.lease === 'take' ? forMs : 0);
    // The first lease of the best bidder has no rival, so it travels with the lead's first notes.
    if (intentions.length > 0 || team?.bids[0]?.agent !== agent.did) await announced;
    if (plan.isHolder !== isHolder) {
      isHolder = plan.isHolder;
      onNote(isHolder ? 'coordinates' : 'coordinates no more');
      components.onLease?.();
    }
    await announced;
    if (!isHolder) return plan.nextLookAtMs;
    const hasOthers = factsNow().members.some((did) => did !== agent.did);
    if (hasOthers && !components.isDirect && isUnfinished(space.view())) await seeWhoIsThere();
    const duties = planDuties(factsNow());
    if (duties.ask.length > 0) await ask(duties.ask);
    if (duties.close !== undefined) await close(duties.close);
    const parts = duties.integrate.map((contribution) => contribution.id).join(' ');
    if (duties.integrate.length > 0 && parts !== integrated) {
      integrated = parts;
      await integrate(duties.integrate);
    }
    return Math.min(plan.nextLookAtMs, duties.nextLookAtMs);
  }

  function factsNow() {
    const view = space.view();
    const nowMs = Date.now();
    const timeoutMs = goneMs + slownessFactor * answerMs;
    const away = [...awaySinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= timeoutMs);
    const gone = new Set(away.map(([did]) => did));
    // The requester is never a candidate for coordinator.
    const members = space.members().filter((did) => did !== view.asker);
    return { view, self: agent.did, members, gone, nowMs };
  }

  async function announce(forMs: number): Promise<void> {
    await postNote({ intention: { about: [coordinate], forMs } });
  }

  async function seeWhoIsThere(): Promise<void> {
    const askedAtMs = Date.now();
    if (askedAtMs < presenceAtMs) return;
    const filter = { agents: [...space.members()] };
    const found = await agent.askNode({ type: 'query', what: 'agents', filter, limit: agentsMax });
    // Absence is measured from the first response that reports it, not from the query.
    const nowMs = Date.now();
    presenceAtMs = nowMs + presenceMs;
    // Decay slowly, because one fast response does not show that the host is no longer busy.
    answerMs = Math.max(answerMs / 2, nowMs - askedAtMs);
    const all = found.items as readonly { readonly did: Did; readonly isOnline?: boolean }[];
    const there = new Set(
      all.filter((presence) => presence.isOnline === true).map((presence) => presence.did),
    );
    for (const did of space.members()) {
      if (there.has(did) || did === agent.did) awaySinceMs.delete(did);
      else if (!awaySinceMs.has(did)) awaySinceMs.set(did, nowMs);
    }
  }

  async function ask(about: readonly string[]): Promise<void> {
    const text = `Nobody is at: ${about.map(nameOf).join('; ')}. Who can?`;
    onNote(`asks: ${text}`);
    await space.post({ type: 'question', content: { text, about: [...about] } } as Parameters<
      Space['post']
    >[0]);
  }

  async function close(closing: {
    readonly missing: readonly string[];
    readonly concerns: readonly string[];
  }) {
    onNote(
      `closes the parts and objections that no agent will handle: ${[...closing.missing, ...closing.concerns].map(nameOf).join('; ')}`,
    );
    await postNote({ closing: { missing: [...closing.missing], concerns: [...closing.concerns] } });
  }

  function nameOf(id: string): string {
    const requirement = space.view().requirements.find((status) => status.id === id);
    return requirement === undefined ? `concern ${id.slice(-8)}` : `${id} (${requirement.text.slice(0, 80)})`;
  }

  async function postNote(content: JobMessage): Promise<void> {
    const task = space.view().goalId;
    if (task === undefined) return;
    await space.post(jobMessage(task, content));
  }

  return {
    look() {
      // The first lead starts at once, because the user is waiting.
      const { team, intentions } = space.view();
      if (team !== undefined && intentions.length === 0 && !isActing) void lookNow();
      else schedule(Date.now() + togetherMs);
    },
    get isHolder() {
      return isHolder;
    },
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}

function isUnfinished(view: JobView): boolean {
  return (
    view.requirements.some((requirement) => requirement.state !== 'met') ||
    view.concerns.some((concern) => concern.isOpen)
  );
}
