/**
 * A member's side of the job's budget: it requests a grant before each call to its expert, and reports its usage
 * afterwards.
 */

import type { Agent } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import { addSpending, readSpending, type Spending } from '../../../../protocol/budget/spending.ts';
import { type JobMessage, jobMessage, readJobMessage } from '../../../../protocol/job/messages.ts';
import type { DirectLink } from './member-types.ts';

/** The budget of one call, and a way to report its usage. */
export interface Grant {
  readonly budget: Spending | undefined;
  spend(used: Spending): void;
  /** Reports the usage and returns the unused budget. */
  close(): void;
}

/** Thrown when the requester grants no more budget. */
export class BudgetUsedUp extends Error {
  /** True if no grant would be enough. The expert is then not called again in this job. */
  readonly isFinal: boolean;

  constructor(lack?: string) {
    super(`the budget is used up${lack === undefined ? '' : ` (${lack})`}`);
    this.isFinal = lack !== undefined;
  }
}

export interface MemberBudgetComponents {
  readonly agent: Agent;
  readonly space: Space;
  readonly direct?: DirectLink | undefined;
  /** Ends with the job. */
  readonly job: AbortSignal;
  readonly onProblem: (problem: unknown) => void;
}

/**
 * The interval for repeating a grant request. The requester of a detached job loses pending requests when it moves to
 * another node.
 */
const repeatMs = 10_000;

/** @throws BudgetUsedUp by `open`, when nothing is left. */
export function createMemberBudget({ agent, space, direct, job, onProblem }: MemberBudgetComponents): {
  open(): Promise<Grant>;
  beginCall(atLeast: Spending): () => void;
} {
  async function report(content: JobMessage, parent?: string): Promise<string> {
    direct?.send(content);
    const { asker, goalId } = space.view();
    if (direct !== undefined || asker === undefined || goalId === undefined) return '';
    return agent.send({
      ...jobMessage(goalId, content),
      to: asker,
      space: space.id,
      ...(parent && { parent }),
    });
  }

  /** The total reported so far. A requester that has moved asks for it, because reports to its old node are lost. */
  let total: Spending = {};
  const stopAnswering = agent.on('message', (message) => {
    if (
      message.space === space.id &&
      readJobMessage(message).wantsTotal &&
      message.from === space.view().asker
    ) {
      report({ total }).catch(onProblem);
    }
  });
  job.addEventListener('abort', stopAnswering, { once: true });

  /** Requests a grant. While others hold all the remaining budget, it waits until the job ends. */
  async function ask(): Promise<{ readonly request: string; readonly budget: Spending }> {
    const answered = Promise.withResolvers<unknown>();
    // The job may end before anybody waits for the answer.
    answered.promise.catch(() => undefined);
    const answers = new Map<string, unknown>();
    let request = '';
    const stop = agent.on('message', (message) => {
      const { grant } = readJobMessage(message);
      if (message.space !== space.id || grant === undefined || message.parent === undefined) return;
      answers.set(message.parent, grant);
      if (message.parent === request) answered.resolve(grant);
    });
    const leave = (): void => answered.reject(job.reason);
    job.addEventListener('abort', leave, { once: true });
    const timer = setInterval(() => {
      if (request !== '') report({ stillWants: request }).catch(onProblem);
    }, repeatMs);
    try {
      request = await report({ wantsGrant: true });
      // The grant may arrive before the node acknowledges the request.
      const grant = answers.get(request) ?? (await answered.promise);
      if (grant === false) throw new BudgetUsedUp();
      return { request, budget: readSpending(grant) };
    } finally {
      clearInterval(timer);
      stop();
      job.removeEventListener('abort', leave);
    }
  }

  const running = new Set<Spending>();
  let hasUnreportedEnd = false;
  function reportRunning(usage?: JobMessage, parent?: string): void {
    hasUnreportedEnd = false;
    if (!job.aborted) {
      report({ ...usage, running: [...running].reduce(addSpending, {}) }, parent).catch(onProblem);
    }
  }

  return {
    beginCall(atLeast) {
      const call = { ...atLeast, calls: 1 };
      running.add(call);
      reportRunning();
      return () => {
        running.delete(call);
        // The call's usage normally follows at once, and one message then reports both.
        hasUnreportedEnd = true;
        queueMicrotask(() => hasUnreportedEnd && reportRunning());
      };
    },
    async open() {
      const granted = space.view().isBudgeted ? await ask() : undefined;
      let spent: Spending = {};
      return {
        budget: granted?.budget,
        spend(used) {
          spent = addSpending(spent, { calls: 1, ...used });
          // Report at once, because the job may end while the expert still waits for a tool or a person.
          const usage = granted === undefined ? { spent: { calls: 1, ...used } } : { spentSoFar: spent };
          total = addSpending(total, usage.spent ?? {});
          if (hasUnreportedEnd) reportRunning(usage, granted?.request);
          else if (!job.aborted) report(usage, granted?.request).catch(onProblem);
        },
        close() {
          if (granted === undefined) return;
          total = addSpending(total, spent);
          report({ spent }, granted.request).catch(onProblem);
        },
      };
    },
  };
}
