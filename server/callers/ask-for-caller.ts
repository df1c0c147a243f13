/** Translates between `apps/jobs/ask` and the integrations: MCP, A2A and the OpenAI API. */

import { composeAnswer, continueConversation, type JobAnswer } from '../../apps/jobs/answer/index.ts';
import { askVia, attachedRunner, type RunnerEvent, streamAnswer } from '../../apps/jobs/ask/index.ts';
import type { RecalledResult } from '../../apps/jobs/cache/index.ts';
import { awaitDetached, createDetachedRunner } from '../../apps/jobs/detached/index.ts';
import type { AskInit, JobResult } from '../../apps/jobs/job/index.ts';
import { reasonOf } from '../../client/connection/index.ts';
import type { AskOptions } from '../../protocol/job/ask-options.ts';
import type { Evidence } from '../../protocol/job/messages.ts';
import { readIsUnsourced } from '../../protocol/job/notes.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { patchFileName } from '../../protocol/own-marks.ts';
import { isPrivateJob } from '../../protocol/privacy/index.ts';
import { followJob } from '../job-timeline.ts';
import type { Delegate } from './delegate.ts';

export interface CallerQuestion
  extends AskOptions,
    Pick<AskInit, 'conversation' | 'only' | 'baseCommit' | 'label'> {
  readonly query: string;
  readonly files: readonly FileReference[];
  /** Run the job even if its answer is cached. */
  readonly isFresh?: boolean | undefined;
}

/** Unlike progress events, the draft and the activities may quote a private folder, and must not be stored. */
interface CallerJob extends Pick<AskInit, 'onText' | 'onTextReset' | 'onActivity' | 'onLog'> {
  readonly id: string;
  /** The job is of no use without its caller's connection, so it is not detached. */
  readonly isAttached?: boolean;
  /** Absent for a job that was started before a restart. */
  readonly question: CallerQuestion | undefined;
  /** Cancels the job. */
  readonly signal: AbortSignal;
  /** Receives the timeline, which other agents wrote. After a restart, `id` must be that of the latest stored job. */
  readonly onProgress?: (event: RunnerEvent) => void;
}

export interface CallerAnswer {
  readonly end: JobResult['end'];
  /** Earlier releases did not store it. */
  readonly outcome?: JobAnswer['outcome'];
  readonly lacks?: JobAnswer['lacks'];
  /** The LLM replied in full but from no shared document, as to a greeting. Nothing else is missing. */
  readonly isUnsourced?: boolean;
  /** For a voted answer: the estimated probability that it is right, or `null` with too little evidence. */
  readonly confidence?: number | null;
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

/** @throws AmpError AMP-1406 when no agent can help; AMP-2003 for a dead or cancelled job */
export async function askForCaller(delegate: Delegate, job: CallerJob): Promise<CallerAnswer> {
  const { question, isAttached, ...listeners } = job;
  const reconnect = () => delegate.agent(false);
  if (question === undefined) {
    return answerOf(await streamAnswer(job, () => awaitDetached(reconnect, job.id, job)));
  }

  const say = (who: string, what: string) =>
    job.onProgress?.({ type: 'timeline', text: `${who} ${what}`, at: Date.now() });
  let stopFollowing: (() => void) | undefined;
  const result = await askVia(
    await delegate.agent(),
    {
      ...question,
      ...listeners,
      isFresh: question.isFresh === true,
      answers: delegate.answers,
      onProblem: (problem) => job.onActivity?.(reasonOf(problem)),
      onOffer: ({ name, offer }) => say(name, `offers: ${offer}`),
      onLog(space) {
        job.onLog?.(space);
        stopFollowing?.();
        // The caller's records of the timeline are stored on disk.
        if (job.onProgress && !isPrivateJob(space.view())) stopFollowing = followJob({ space, say });
      },
    },
    // No integration shows a job's knowledge graph.
    { runner: isAttached === true ? attachedRunner : createDetachedRunner(reconnect), isRecorded: false },
  ).finally(() => stopFollowing?.());
  return answerOf(result);
}

function answerOf(result: RecalledResult): CallerAnswer {
  const { text, open, parts, outcome, lacks } = composeAnswer(result);
  const authors = new Map(parts.map(({ by, contribution }) => [contribution.author, by]));
  const files = result.contributions.flatMap(({ attachments, author }) =>
    attachments.map((file) => [`${file.sha256} ${file.name}`, { ...file, from: author }] as const),
  );
  // A coding agent continues from its earlier change.
  const patches = result.contributions.flatMap(({ attachments }) =>
    attachments.filter(({ name }) => name === patchFileName),
  );
  const { sources = [] } = result.view.team?.outcome ?? {};
  const { verdict } = result.view.team ?? {};
  const isUnsourced =
    result.end === 'incomplete' && open.length === 1 && readIsUnsourced(result.view.team?.outcome);
  return {
    end: result.end,
    outcome,
    lacks,
    ...(isUnsourced && { isUnsourced }),
    sources,
    ...(verdict && { confidence: verdict.confidence ?? null }),
    ...(result.remembered && { cachedAt: result.remembered.at }),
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
