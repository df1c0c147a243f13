/** The state and helpers that an LLM member uses in one job: its membership, its LLM calls and the team's view. */

import { think as reportThought, waitFor } from '../../../../client/internal.ts';
import type { TextSimilarity } from '../../../../protocol/attention/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { readTerms } from '../../../../protocol/calls/index.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import type { Contribution } from '../../../../protocol/job/job-view.ts';
import type { Subtask, TeamNote } from '../../../../protocol/job/messages.ts';
import { listCurrent } from '../../../../protocol/job/roles.ts';
import type { TeamView } from '../../../../protocol/job/team.ts';
import { BudgetUsedUp, type GrantedCall, type Membership, withRetries } from '../../../jobs/job/index.ts';
import type { AgentLoop, Thought } from '../agent-loop.ts';
import type { ModelAgentInit } from '../assemble-agent-loop.ts';
import { toAttachedFiles } from '../documents/attached-files.ts';
import { callContextForJob, type JobCallContext } from '../job-call-context.ts';
import type { Block } from '../prompt.ts';
import { withSharedSteps } from '../shared-steps.ts';

export interface Member {
  readonly job: Membership;
  readonly self: Did;
  readonly loop: AgentLoop;
  readonly init: ModelAgentInit;
  readonly similarity: TextSimilarity;
  /** The first passage of the agent's own documents that it found for this job. */
  origin?: string;
  /** The shared models that it has called in this job, each with its machine. */
  writtenBy?: Set<string>;
  /** Results that are being made, by subtask id: a second award joins the first. */
  readonly running: Map<string, { readonly order: Order; readonly result: Promise<string> }>;
}

export interface Order {
  /** `split`: make a part. `gather`: state facts. `vote`: answer the request independently. */
  readonly kind: 'split' | 'gather' | 'vote';
  /** The number of questions and delegations between members that led to this one. */
  readonly depth: number;
  readonly task: Subtask;
}

/** A grant is half of what is left, so two more cover most of the budget. */
const furtherGrantsMax = 2;

export function teamOf({ job }: Member): TeamView {
  return job.space.view().team ?? { bids: [], leads: [], awards: [], items: [], batches: [], cited: {} };
}

export function nameOf(member: Member, did: string): string {
  return teamOf(member).bids.find((bid) => bid.agent === did)?.name ?? 'a member';
}

export function findResult({ job }: Member, id: string): Contribution | undefined {
  return listCurrent(job.space.view()).find((contribution) => contribution.meets.includes(id));
}

export async function postNote({ job }: Member, team: TeamNote): Promise<void> {
  await job.postNote({ team });
}

/** Adds a line to the job's timeline. */
export async function report({ job, init }: Member, doing: string): Promise<void> {
  init.onNote?.(doing);
  await job.postNote({ doing });
}

/**
 * Calls the LLM within the requester's budget, and retries failures with backoff.
 * @throws BudgetUsedUp
 */
export async function think<T>(
  member: Member,
  signal: AbortSignal,
  call: (context: JobCallContext, granted: GrantedCall) => Promise<T>,
): Promise<T> {
  for (let grantCount = 0; ; grantCount += 1) {
    try {
      return await withRetries(
        signal,
        () => member.job.run(signal, (granted) => call(contextOf(member, granted), granted)),
        member.job.onProblem,
      );
    } catch (error) {
      const isCausedByAsker = error instanceof AmpError && error.facts.isAskers === true;
      if (!isCausedByAsker) throw error;
      // The journal lets the next grant continue where this one ran out.
      if (grantCount >= furtherGrantsMax) {
        throw new BudgetUsedUp(`its share for the next call, in ${error.facts.figures}`);
      }
    }
  }
}

/** Writes a text with tools and memory. With `checkpoints: shared`, its steps are saved in the space under `part`. */
export function writeText(
  member: Member,
  signal: AbortSignal,
  { part, blocks, ...thought }: Thought & { readonly part: string },
): Promise<string> {
  const { loop, init } = member;
  return think(member, signal, async (context, granted) => {
    const write = (jobCallContext = context, earlier: readonly Block[] = []) =>
      loop.write(
        {
          ...thought,
          blocks: [...earlier, ...blocks],
          onText(piece) {
            jobCallContext.onText(piece);
            thought.onText?.(piece);
          },
        },
        jobCallContext,
      );
    const text = await (init.checkpoints === 'shared'
      ? withSharedSteps({ granted, part, callContext: context }, write)
      : write());
    loop.remember(text, context);
    return text;
  });
}

export function contextOf(member: Member, granted: GrantedCall): JobCallContext {
  const { team = {}, asker = '' } = granted.view;
  const { account } = readTerms(team, { from: asker, name: asker });
  return {
    ...callContextForJob(granted, member.loop.journal, member.init.onNote),
    think: account && ((run) => reportThought(member.job.agent, { account, signal: granted.signal }, run)),
    attached: toAttachedFiles(granted.view.files, member.job.read, member.init),
    ...(member.origin !== undefined && { origin: member.origin }),
    onSharedModel(writtenBy) {
      member.writtenBy = (member.writtenBy ?? new Set<string>()).add(writtenBy);
    },
    onToolCall: (call) => postNote(member, { call }).catch(member.job.onProblem),
    async onImpure() {
      if (teamOf(member).isImpure !== true) await postNote(member, { isImpure: true });
    },
  };
}

/**
 * Resolves once `holds` is true. It is checked after each change of the space, and when an announcement expires.
 */
export function untilSpace({ job }: Member, signal: AbortSignal, holds: () => boolean): Promise<void> {
  return waitFor({ signal }, (resolve) => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    function check(): void {
      clearTimeout(timer);
      if (holds()) return resolve();
      const nowMs = Date.now();
      const next = job.space.view().intentions.find((intention) => intention.untilMs > nowMs);
      if (next !== undefined) timer = setTimeout(check, next.untilMs - nowMs + 1);
    }
    const stop = job.space.onChange(check);
    check();
    return [stop, () => clearTimeout(timer)];
  });
}
