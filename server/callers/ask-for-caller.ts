/**
 * Runs one job for an MCP or A2A caller. It is a detached job, so it continues without the caller. If the keepers have
 * no majority, the caller's own agent runs it directly.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { composeAnswer, continueConversation, type JobAnswer } from '../../client/answer/index.ts';
import {
  keepAnswer,
  type RecalledResult,
  readMeshState,
  recallAnswer,
} from '../../client/answer-cache/index.ts';
import { startJob, streamAnswer } from '../../client/ask/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { type JobLine, listenToDraft, openJobs } from '../../client/detached/index.ts';
import { hasOwnPermissions, unsourcedReason } from '../../client/documents/index.ts';
import type { AskInit, JobResult } from '../../client/job/index.ts';
import { AmpError, type ErrorCode } from '../../protocol/errors.ts';
import type { Evidence } from '../../protocol/job/messages.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { patchFileName } from '../../protocol/own-marks.ts';
import { isPrivateJob } from '../../protocol/privacy/index.ts';
import { describeRedundancy } from '../../protocol/raft/redundancy.ts';
import { followJob } from '../job-timeline.ts';
import type { Delegate } from './delegate.ts';

export interface CallerQuestion
  extends Pick<AskInit, 'conversation' | 'vote' | 'budget' | 'only' | 'baseCommit'> {
  readonly query: string;
  readonly files: readonly FileReference[];
  /** Run the job even if its answer is cached. */
  readonly isFresh?: boolean | undefined;
}

/** Unlike steps, the draft and the activities may quote a private folder, and must not be stored. */
interface CallerJob extends Pick<AskInit, 'onText' | 'onTextReset' | 'onActivity' | 'onSpace'> {
  readonly id: string;
  /** The job is of no use without its caller's connection, so it is not detached. */
  readonly isAttached?: boolean;
  /** Absent for a job that was started before a restart. */
  readonly question: CallerQuestion | undefined;
  /** Cancels the job. */
  readonly signal: AbortSignal;
  /** A line of its timeline, which other agents wrote, with its time in Unix ms. */
  readonly onStep: (step: string, at: number) => void;
}

export interface CallerAnswer {
  readonly end: JobResult['end'];
  /** Earlier releases did not store it. */
  readonly outcome?: JobAnswer['outcome'];
  /** The LLM replied in full but from no shared document, as to a greeting. Nothing else is missing. */
  readonly isUnsourced?: boolean;
  /** What the answer cites as [1], [2] and so on. */
  readonly sources?: readonly Evidence[];
  /** Markdown. */
  readonly text: string;
  /** One line for each part that is missing or disputed. */
  readonly open: readonly string[];
  readonly authors: readonly { readonly did: string; readonly name: string }[];
  readonly files: readonly (FileReference & { readonly from: string })[];
  /** The LLM tokens that the agents reported. */
  readonly tokens?: number;
  /** Set for an answer from the cache: when its job ran, in Unix ms. */
  readonly cachedAt?: number;
  /** The conversation that a reply to this answer continues. Earlier releases did not store it. */
  readonly next?: Omit<CallerQuestion, 'query'>;
}

/** Timeout for the keepers' first reply, and the pause between retries. */
const timeoutMs = 3_000;
const outOfReach: readonly ErrorCode[] = ['AMP-1503', 'AMP-1505', 'AMP-2001'];
const hasCode = (error: unknown, ...codes: ErrorCode[]) =>
  error instanceof AmpError && codes.includes(error.code);

/**
 * @throws Error whose message begins with AMP-1406 when no agent can help; AmpError AMP-2003 for a dead or cancelled
 * job
 */
export async function askForCaller(delegate: Delegate, job: CallerJob): Promise<CallerAnswer> {
  const result = await streamAnswer(job, (streamed) => findResult(delegate, streamed));
  return { ...answerOf(result), ...(result.remembered && { cachedAt: result.remembered.at }) };
}

async function findResult(delegate: Delegate, job: CallerJob): Promise<RecalledResult> {
  if (job.question === undefined) return awaitKept(delegate, job);
  const { isFresh = false, ...question } = job.question;
  const agent = await delegate.agent();
  // Other nodes store a detached job, and its runner does not have the caller's permissions.
  if (question.conversation?.some((turn) => turn.privateOwners) || (await hasOwnPermissions(agent))) {
    job.onStep(
      'This job may use private folders, so it runs on this node and ends if the node stops.',
      Date.now(),
    );
    return askDirectly(agent, question, job);
  }
  const { answers, onProblem } = delegate;
  const init = { ...question, isFresh, answers, onProblem };
  const { earlier, restsOn, given } = await recallAnswer(agent, init);
  if (earlier !== undefined) return earlier;
  const begun = { restsOn, ...(await readMeshState(agent)) };
  const result = await runJob(delegate, { ...question, ...given }, job);
  // The agent may have attached again during a long job.
  await delegate
    .agent(false)
    .then((current) => keepAnswer(current, init, { ...begun, result }))
    .catch(onProblem);
  return result;
}

async function runJob(delegate: Delegate, question: CallerQuestion, job: CallerJob): Promise<JobResult> {
  const { id, onStep } = job;
  const agent = await delegate.agent();
  if (job.isAttached === true) return askDirectly(agent, question, job);
  // If the keepers are reachable, they reply that the id is unknown.
  const probe = await openJobs(agent, { timeoutMs: timeoutMs })
    .show(id)
    .catch((error: unknown) => error);
  if (!hasCode(probe, 'AMP-2002')) {
    onStep(
      'Too few nodes are reachable to store this job, so the job ends if its requester disconnects.',
      Date.now(),
    );
    return askDirectly(agent, question, job);
  }
  const { draftTo, stop } = listenToDraft(agent, job);
  try {
    const started = await openJobs(agent).start({ id, ...question, ...(job.onText && { draftTo }) });
    onStep(describeRedundancy(started), Date.now());
    return await awaitKept(delegate, job);
  } finally {
    stop();
  }
}

async function awaitKept(delegate: Delegate, { id, signal, onStep }: CallerJob): Promise<JobResult> {
  const nobody = new AbortController();
  const unwanted = AbortSignal.any([signal, nobody.signal]);
  let told = 0;
  let isOffered = false;
  function onLine({ number, who, text, at }: JobLine): void {
    if (number > told) onStep(`${who} ${text}`, at);
    told = Math.max(told, number);
    isOffered ||= who === '…' || text.startsWith('offers');
    // The keepers would try again for minutes, and the caller waits.
    if (!isOffered && text.startsWith('AMP-1406')) nobody.abort(new Error(text));
  }
  for (; ; await pause(timeoutMs, undefined, { ref: false })) {
    try {
      const jobs = openJobs(await delegate.agent(false));
      await jobs.follow(id, onLine, { signal: unwanted }).catch(async (error: unknown) => {
        if (unwanted.aborted) await jobs.cancel(id);
        throw error;
      });
      return await jobs.result(id);
    } catch (error) {
      if (hasCode(error, 'AMP-2002')) throw new Error('The mesh no longer stores this job. Ask again.');
      if (!hasCode(error, ...outOfReach)) throw error;
    }
  }
}

async function askDirectly(agent: Agent, question: CallerQuestion, job: CallerJob) {
  const { id, signal, onStep, onText, onTextReset, onActivity } = job;
  const say = (who: string, what: string) => onStep(`${who} ${what}`, Date.now());
  let stopFollowing: (() => void) | undefined;
  return startJob(agent, {
    ...question,
    ...{ id, signal, onText, onTextReset, onActivity },
    onOffer: ({ name, offer }) => say(name, `offers: ${offer}`),
    onSpace(space) {
      job.onSpace?.(space);
      stopFollowing?.();
      // The caller's records of these steps are stored on disk.
      stopFollowing = isPrivateJob(space.view()) ? undefined : followJob({ space, say });
    },
  }).result.finally(() => stopFollowing?.());
}

function answerOf(result: JobResult): CallerAnswer {
  const { text, open, parts, outcome } = composeAnswer(result);
  const authors = new Map(parts.map(({ by, contribution }) => [contribution.author, by]));
  const files = result.contributions.flatMap(({ attachments, author }) =>
    attachments.map((file) => [`${file.sha256} ${file.name}`, { ...file, from: author }] as const),
  );
  // A coding agent continues from its earlier change.
  const patches = result.contributions.flatMap(({ attachments }) =>
    attachments.filter(({ name }) => name === patchFileName),
  );
  const { sources = [], missing = [] } = result.view.team?.outcome ?? {};
  const isUnsourced =
    result.end === 'incomplete' && open.length === 1 && missing[0]?.reason === unsourcedReason;
  return {
    end: result.end,
    outcome,
    ...(isUnsourced && { isUnsourced }),
    sources,
    ...(result.spent?.tokens !== undefined && { tokens: result.spent.tokens }),
    text,
    open,
    authors: [...authors].map(([did, name]) => ({ did, name })),
    files: [...new Map(files).values()],
    next: {
      conversation: continueConversation(result),
      files: [...result.view.files, ...(isPrivateJob(result.view) ? [] : patches)],
    },
  };
}
