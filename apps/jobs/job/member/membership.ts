/** One agent's part in one job: the coordinator lease, heartbeats, claims, the budget and posting. */

import type { Agent } from '../../../../client/connection/index.ts';
import { runForPayer } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import { type Payer, payerOfMessage } from '../../../../protocol/calls/index.ts';
import type { ContextDigest } from '../../../../protocol/context/index.ts';
import { isErrorNamed } from '../../../../protocol/errors.ts';
import type { Contribution } from '../../../../protocol/job/job-view.ts';
import { type JobMessage, jobMessage } from '../../../../protocol/job/messages.ts';
import { listCurrent } from '../../../../protocol/job/roles.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { mailDraft } from '../draft-writer.ts';
import { errorTextOf } from '../retry.ts';
import type { Calls } from './calls.ts';
import { createFormCheck } from './check-unreviewed.ts';
import { followClaims } from './claims.ts';
import { createCoordinator } from './coordinator.ts';
import { createHeartbeat } from './heartbeat.ts';
import { BudgetUsedUp, createMemberBudget } from './member-budget.ts';
import type { Action, DirectLink, MemberInit, Membership } from './member-types.ts';

interface MembershipComponents {
  readonly agent: Agent;
  readonly space: Space;
  readonly init: MemberInit;
  readonly calls: Calls;
  /** The invitation's digest, if the job was already running. */
  readonly digest: ContextDigest | undefined;
  readonly direct: DirectLink | undefined;
  /** Ends the membership. It is also aborted when the space closes. */
  readonly job: AbortController;
  /** Reports a failure to the agent's author. */
  readonly onTrouble: (trouble: string) => void;
}

const reasonLengthMax = 500;
/** Work that takes longer than this is announced. It is shorter than the quiet period that ends a job. */
export const quickWorkMs = 100;
/** A late member waits this long for the space's history, and then acts on the entries that it has. */
const catchUpMs = 2_000;

/** `start` is called once the listeners are registered. */
export function openMembership(components: MembershipComponents): { membership: Membership; start(): void } {
  const { agent, space, init, calls, digest, direct, job, onTrouble } = components;
  const { signal } = job;
  // Notes go to the agent's log, and may quote the job.
  const onNote = (note: string) => void (isPrivateJob(space.view()) || init.onNote?.(note));
  // Errors that the end of the job causes are not reported.
  const isLate = (error: unknown) => isErrorNamed(error, 'space-closed');
  const onProblem = (error: unknown) =>
    void (signal.aborted || space.isClosed || isLate(error) || onTrouble(errorTextOf(error)));
  const listeners: (() => void)[] = [];
  const reviewed = new Set<string>();
  const files = new Map<string, Promise<Uint8Array>>();
  /** Set while the member sleeps. */
  let wakeCondition: (() => boolean) | undefined;
  let isCaughtUp = digest === undefined;
  let lead: ((signal: AbortSignal) => Promise<void>) | undefined;
  let integrate: ((parts: readonly Contribution[]) => Promise<void>) | undefined;
  let lease = new AbortController();

  const claims = followClaims({ agent, space, onProblem });
  const budget = createMemberBudget({ agent, space, direct, job: signal, onProblem });
  const heartbeat = createHeartbeat({
    announce: (about, forMs) => postNote({ intention: { about, forMs } }),
    onProblem,
  });
  const coordinator = createCoordinator({
    agent,
    space,
    onNote,
    onProblem,
    isDirect: direct !== undefined,
    integrate: async (parts) => integrate?.(parts),
    onLease() {
      lease.abort(new Error('another member leads'));
      lease = new AbortController();
      const leading = AbortSignal.any([signal, lease.signal]);
      if (coordinator.isHolder) {
        lead?.(leading).catch((error: unknown) => leading.aborted || onProblem(error));
      }
    },
  });

  async function postNote(message: JobMessage): Promise<void> {
    const { goalId } = space.view();
    if (goalId !== undefined) await space.post(jobMessage(goalId, message));
  }

  /** The requester's goal carries the pass, and so does each restatement of it. */
  function findPayer(): Payer | undefined {
    if (direct !== undefined) return direct.payer;

    const { asker } = space.view();
    const goal = space.entries().findLast(({ type, from }) => type === 'broadcast' && from === asker);
    return goal && payerOfMessage(goal);
  }

  function changed(): void {
    if (signal.aborted) return;
    if (space.isClosed || space.view().isDissolved) return job.abort();
    if (!isCaughtUp) {
      // A late joiner does not act on a partial log.
      const known = new Set(space.entries().map((entry) => entry.id));
      isCaughtUp = digest!.entries.every((entry) => known.has(entry.id));
    }
    if (!isCaughtUp) return;

    const keepsSleeping = wakeCondition?.() === false;
    if (keepsSleeping) return;

    wakeCondition = undefined;
    coordinator.look();
    for (const listener of listeners) listener();
  }

  function start(): void {
    const giveUpWaiting = (): void => {
      isCaughtUp = true;
      changed();
    };
    const timer = isCaughtUp ? undefined : setTimeout(giveUpWaiting, catchUpMs);
    const endings = [
      space.onChange(changed),
      coordinator.stop,
      heartbeat.stop,
      claims.stop,
      () => clearTimeout(timer),
    ];
    signal.addEventListener('abort', () => {
      for (const end of endings) end();
    });
    changed();
  }

  const membership: Membership = {
    agent,
    space,
    signal,
    direct,
    claims,
    heartbeat,
    reviewed,
    postNote,
    onNote,
    onProblem,
    isCoordinator: () => coordinator.isHolder,
    onChange: (listener) => void listeners.push(listener),
    onLease(work) {
      lead = work;
    },
    onLooseParts(work) {
      integrate = work;
    },
    sleepUntil(test) {
      wakeCondition = test;
    },
    async run(during, call) {
      const grant = await budget.open();
      const granted = {
        agent,
        space,
        direct,
        budget: grant.budget,
        spend: grant.spend,
        beginCall: budget.beginCall,
      };
      return calls
        .run(during, (work) =>
          runForPayer(findPayer(), () => call({ ...granted, view: space.view(), signal: work })),
        )
        .finally(grant.close);
    },
    hold: (about) => heartbeat.begin(() => about, quickWorkMs),
    async post(actions) {
      for (const action of actions) await postAction(membership, action);
    },
    async notifyRequester(message) {
      if (direct !== undefined) return direct.send(message);
      const { asker: to, goalId: task = '' } = space.view();
      if (to === undefined) return;
      if (message.draft !== undefined) return mailDraft(agent, { to, task, space: space.id }, message);
      const { thread } = space.entries().find(({ id }) => id === task) ?? {};
      return thread && agent.send({ ...jobMessage(task, message), to, thread });
    },
    async postVerdict({ id }, verdict) {
      reviewed.add(id);
      const why = verdict.verdict === 'change' ? { content: verdict.why } : {};
      await space.post({
        type: 'review',
        of: id,
        parent: id,
        verdict: verdict.verdict,
        ext: { judged: true },
        ...why,
      });
    },
    checkUnreviewed: createFormCheck({
      self: agent.did,
      space,
      signal,
      reviewed,
      graceMs: init.reviewGraceMs ?? 400,
      onProblem,
    }),
    async giveUp(about, reason) {
      const { gaveUps, requirements } = space.view();
      const known = new Set(
        gaveUps.filter((gaveUp) => gaveUp.agent === agent.did).flatMap((gaveUp) => gaveUp.about),
      );
      const left = [...new Set(about)].filter((id) => !known.has(id));
      if (left.length === 0) return;
      const names = left.map((id) =>
        requirements.some((requirement) => requirement.id === id) ? `"${id}"` : 'an assigned task',
      );
      const text = errorTextOf(reason);
      onTrouble(`gives up ${names.join(', ')}: ${text}`);
      const cause = reason instanceof BudgetUsedUp && { budget: true };
      await postNote({ gaveUp: { about: left, reason: text.slice(0, reasonLengthMax), ...cause } });
    },
    read(file) {
      const known = files.get(file.sha256) ?? agent.blobs.get(file, space.view().asker);
      files.set(file.sha256, known);
      known.catch(() => files.delete(file.sha256));
      return known;
    },
  };
  return { membership, start };
}

async function postAction({ agent, space, onNote }: Membership, action: Action): Promise<void> {
  const { references, meets, attachments, cacheable, ...rest } = action;
  const isMadeByOthers = (id: string) =>
    listCurrent(space.view()).some(
      (contribution) => contribution.author !== agent.did && contribution.meets.includes(id),
    );
  const isFirst = action.type === 'proposal' || action.type === 'build_on';
  if (isFirst && meets !== undefined && meets.length > 0 && meets.every(isMadeByOthers)) {
    return onNote(`discards its result, because another agent has already done "${meets.join(', ')}"`);
  }
  await space.post({
    ...rest,
    ...(cacheable === true && { ext: { cacheable } }),
    ...(references === undefined ? {} : { references: references.slice(0, 64) }),
    ...(meets === undefined ? {} : { meets: [...meets] }),
    ...(attachments === undefined ? {} : { attachments: [...attachments] }),
  } as Parameters<Space['post']>[0]);
  onNote(`${action.type.replace('_', ' ')}${meets === undefined ? '' : `: ${meets.join(', ')}`}`);
}
