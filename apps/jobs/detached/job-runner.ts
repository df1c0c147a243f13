/**
 * The job runner. It leases a detached job from the queue, acts as its requester, and checkpoints the team's work. If
 * it fails, the next runner resumes with the same key.
 */
import { type Agent, type AgentKey, createAgentKey, readAgentKey } from '../../../client/connection/index.ts';
import { openQueue } from '../../../client/internal.ts';
import type { QueuedTask, QueueWorker } from '../../../client/queue/index.ts';
import type { Space } from '../../../client/space/index.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { printableLine } from '../../../protocol/formatting/printable.ts';
import { pickAskOptions } from '../../../protocol/job/ask-options.ts';
import { detachedMark } from '../../../protocol/own-marks.ts';
import { jobsQueue, queueLimits } from '../../../protocol/queue/requests.ts';
import type { Members } from '../../../protocol/records.ts';
import { declarations } from '../../documents/client/index.ts';
import { learnFrom, retrieve } from '../ask/index.ts';
import {
  type AskInit,
  errorTextOf,
  type JobResult,
  type JobSpending,
  type RunningJob,
  runJob,
} from '../job/index.ts';
import { bringAlong, type JobCheckpoint, listOwed, readWorkOf, rejoinSpace } from './job-checkpoint.ts';
import {
  checkJobFormat,
  type DetachedProgress,
  deliveryMs,
  type JobEvent,
  type JobOrder,
  jobFormat,
  restoreJobResult,
  type StoredJobResult,
  storeJobResult,
} from './job-schemas.ts';
import { relayDraft } from './relay-draft.ts';

type Say = (who: string, text: string) => void;
type Report = (event: JobEvent, who: string, text: string) => void;
type JobTask = QueuedTask<JobOrder, JobCheckpoint>;

export interface CarryJobsInit {
  /** Connects to the mesh as the requester of one job. */
  readonly connect: (key: AgentKey, name?: string) => Promise<Agent>;
  /** Reports events of a job's space to its timeline. Returns a function that stops reporting. */
  readonly narrate?: (job: { readonly space: Space; readonly say: Say }) => () => void;
  /** The maximum number of jobs run at once. @default 16 */
  readonly concurrency?: number;
}

/**
 * If a job's whole team has gone, it is retried after this delay without using an attempt, since hosts may be
 * restarting.
 */
const teamAwayMs = 20_000;
/** Checkpoints are replicated, so the changes of this interval are saved together rather than one by one. */
const saveMs = 1_000;
/** Longer offer windows than in `ask`, because no user is waiting. */
const offerTimes = { firstOfferMs: 10_000, offerWindowMs: 2_000 } as const;
/** Entries after which the team moves to a new space. Hours of heartbeats would otherwise reach the limit of 10,000. */
const entriesMax = 3_000;

/** Runs detached jobs, as `ampmesh node` does automatically. `runner` must be attached with the operator's key. */
export function carryJobs(runner: Agent, init: CarryJobsInit): QueueWorker {
  return openQueue<JobOrder, StoredJobResult>(runner, jobsQueue).serve<JobCheckpoint>(
    async (task) => {
      checkJobFormat(task.value?.format);
      const teller = createTeller(task);
      teller.report(
        { type: 'attempt' },
        runner.name,
        task.attempt === 1 ? 'runs the job' : `resumes the job (attempt ${task.attempt})`,
      );
      const before = task.state;
      if (task.value.answer !== undefined) {
        return storeJobResult(conclude(task, restoreJobResult(task.value.answer), before));
      }
      try {
        const result = conclude(task, await carry(task, init, teller), before);
        return { ...storeJobResult(result), askerKey: task.state?.key };
      } catch (error) {
        const isNobody = isErrorNamed(error, 'nobody-offered');
        const isTeamAway = isNobody && before !== undefined;
        teller.report(
          isNobody && !isTeamAway
            ? { type: 'nobody-offered', what: printableLine(error.what, 1_000).toWellFormed() }
            : { type: 'failed' },
          runner.name,
          errorTextOf(error),
        );
        if (isTeamAway && task.attempt < queueLimits.historyMax) task.giveBack(teamAwayMs);
        throw error;
      }
    },
    { concurrency: init.concurrency ?? 16 },
  );
}

async function carry(task: JobTask, init: CarryJobsInit, teller: Teller): Promise<JobResult> {
  const { state: from, files, signal } = task;
  const { query, context, needs, only, chosen, offerWindowMs, review = false } = task.value;
  const { conversation, isByzantine, each, baseCommit, draftTo, account } = task.value;
  const { report } = teller;
  const say: Say = (who, text) => report({ type: 'team' }, who, text);
  const onProblem = (problem: unknown) => report({ type: 'problem' }, 'asker', errorTextOf(problem));
  const deadlineAtMs = Date.now() + (task.leftMs ?? 86_400_000) - deliveryMs;
  const { asker, key, space } = await becomeAsker(task, init, report);
  asker.calls.payer = task.payer;
  declarations.set(asker, { orderedBy: task.value.orderedBy });
  const dissolve = new AbortController();
  const endings: (() => void)[] = [];
  let members: Members | undefined = space === undefined ? undefined : from?.members;
  let save = async (): Promise<void> => undefined;
  asker.on('members', (record) => {
    members = record;
  });
  // A cancelled job dissolves its team. If another runner has taken over, the team is left to it.
  const leave = (): void =>
    signal.reason instanceof AmpError && signal.reason.facts.refused === 'stopped'
      ? dissolve.abort()
      : asker.close();
  signal.addEventListener('abort', leave);

  function keepSaving(job: RunningJob): void {
    let savedMark = '';
    save = async () => {
      teller.noteSpent(job.spent());
      const work = readWorkOf(job.space);
      const mark = JSON.stringify([
        members?.members.length,
        work.goals?.length,
        work.parts.map(({ id }) => id),
        work.saved,
      ]);
      if (members === undefined || mark === savedMark) return;
      savedMark = mark;
      const made = [...new Set(work.parts.flatMap(({ meets }) => meets))];
      const label = [
        ...made,
        ...work.saved.filter(({ part }) => !made.includes(part)).map(({ part }) => `some of ${part}`),
      ];
      await task.checkpoint(
        {
          format: jobFormat,
          key,
          ask: job.id,
          members,
          offers: job.offers(),
          spentOutside: job.spentOutside(),
          ...work,
        },
        {
          label: printableLine(
            label.join(', ') || `no part yet, a team of ${members.members.length - 1}`,
            100,
          ),
          files: filesOf(work.parts),
        },
      );
    };
    const look = (): void => {
      if (job.space.view().entryCount > entriesMax) dissolve.abort();
      save().catch((error: unknown) => onProblem(`saved no checkpoint: ${errorTextOf(error)}`));
    };
    const timer = setInterval(look, saveMs);
    endings.push(() => clearInterval(timer), init.narrate?.({ space: job.space, say }) ?? (() => undefined));
    look();
  }

  try {
    signal.throwIfAborted();
    if (space !== undefined && from !== undefined) showToNode(asker, task, from).catch(onProblem);
    const request: AskInit = {
      query,
      files,
      review,
      needs,
      ...pickAskOptions(task.value),
      conversation,
      isByzantine,
      each,
      baseCommit,
      ...offerTimes,
      ...(offerWindowMs && { offerWindowMs }),
      ...(only && { only }),
      ...(context && { context }),
      ...(chosen && { chosen }),
      ...(account && { terms: { account } }),
      deadlineMs: Math.max(1_000, deadlineAtMs - Date.now()),
      isPrivate: true,
      isUnlisted: false,
      isWatched: chosen === 'by-guess' || (only ?? needs) === undefined,
      signal: dissolve.signal,
      onOffer: ({ name, offer }) => report({ type: 'offer' }, name, `offers: ${offer}`),
      onJudging: (name, doing) => doing !== undefined && report({ type: 'judging' }, name, doing),
      onProblem,
      ...(draftTo && relayDraft(asker, draftTo, { signal, onProblem })),
    };
    const result = await runJob(asker, request, {
      retrieve: retrieve(asker, request),
      detached: task.id,
      spent: teller.spentBefore,
      resumed: space &&
        from && { id: from.ask, space, offers: from.offers, spentOutside: from.spentOutside ?? [] },
      inherited: from && {
        owed: (offers) => listOwed(from, offers),
        bring: (into) => bringAlong(into, from),
      },
      onRunning: keepSaving,
    });
    await save();
    await learnFrom(asker, { onProblem }, result!);
    return result!;
  } finally {
    for (const end of endings) end();
    // The cancellations for the job's workers are still being sent.
    await asker.flush();
    asker.close();
  }
}

/**
 * Resumes as the checkpoint's requester in its space if only the runner was lost. Otherwise creates a new requester.
 */
async function becomeAsker({ state: from, after }: JobTask, { connect }: CarryJobsInit, report: Report) {
  if (from !== undefined) checkJobFormat(from.format);
  if (from !== undefined && (after === 'silent' || after === 'released')) {
    const asker = await connect(await readAgentKey(from.key));
    const space = await rejoinSpace(asker, from).catch(
      (error: unknown) => void report({ type: 'problem' }, 'asker', errorTextOf(error)),
    );
    if (space !== undefined) return { asker, key: from.key, space };
    // Dissolve the old space, so that its members stop working. It may be closed already.
    await Promise.allSettled([asker.send({ type: 'dissolve', space: from.members.space, reason: 'moved' })]);
    asker.close();
  }
  if (from !== undefined) {
    report({ type: 'attempt' }, 'asker', `forms a new team; parts made so far: ${from.parts.length}`);
  }
  const key = await createAgentKey();
  return { asker: await connect(key), key: await key.export(), space: undefined };
}

/**
 * Resends a moved job's request and first invitation to the requester itself, so that the new node's web UI shows the
 * job.
 */
async function showToNode(asker: Agent, { id, value, files }: JobTask, from: JobCheckpoint): Promise<void> {
  const toSelf = { to: asker.did, thread: from.ask };
  await asker.broadcast(value.query, {
    ...toSelf,
    job: true,
    private: true,
    attachments: [...files],
    ext: { [detachedMark]: id },
  });
  await asker.send({ type: 'invite', ...toSelf, space: from.members.space, goal: value.query });
}

/**
 * Finishes the attempt, or retries with a new team if a part's author disappeared. A retry uses an attempt unless this
 * one made progress. The last attempt returns what exists.
 */
function conclude(task: JobTask, result: JobResult, before: JobCheckpoint | undefined): JobResult {
  if (result.end === 'asker') task.giveBack();
  const isPromised = (id: string) => result.view.providers.has(id) || before !== undefined;
  const lost = result.unmet.filter(({ id, why, reason }) => why === 'missing' && !reason && isPromised(id));
  const isCutShort = result.end === 'incomplete' && lost.length > 0;
  const markOf = (saved?: JobCheckpoint) => JSON.stringify([saved?.parts.length ?? 0, saved?.saved ?? []]);
  if (isCutShort && markOf(task.state) !== markOf(before)) task.giveBack();
  if (isCutShort && !task.isLastTry) {
    throw new Error(`No agent is left to provide: ${lost.map(({ text }) => text).join('; ')}`);
  }
  if (result.end !== 'complete') task.degrade();
  task.attach(...filesOf(result.contributions));
  return { ...result, id: task.id, durationMs: Math.max(result.durationMs, Date.now() - task.addedAt) };
}

function filesOf(parts: JobResult['contributions']) {
  return [
    ...new Map(parts.flatMap(({ attachments }) => attachments).map((file) => [file.sha256, file])).values(),
  ];
}

type Teller = ReturnType<typeof createTeller>;

/**
 * Reports the latest timeline lines and the spending as task progress, so that a rollback does not reset the spending.
 */
function createTeller(task: JobTask) {
  let progress = (task.lastProgress as DetachedProgress | undefined) ?? { lines: [] };
  const isTooLong = () => JSON.stringify(progress).length > queueLimits.progressLengthMax - 256;
  function tell(change: Partial<DetachedProgress>): void {
    progress = { ...progress, ...change };
    while (isTooLong() && progress.lines.length > 1) {
      progress = { ...progress, lines: progress.lines.slice(1) };
    }
    if (!isTooLong()) task.progress(progress);
  }
  return {
    spentBefore: progress.spent,
    report(event: JobEvent, who: string, text: string): void {
      const number = (progress.lines.at(-1)?.number ?? 0) + 1;
      const line = { number, at: Date.now(), event, who, text: printableLine(text, 200).toWellFormed() };
      const last = progress.lines.at(-1);
      if (event.type === last?.event?.type && who === last.who && line.text === last.text) return;
      tell({ lines: [...progress.lines, line] });
    },
    noteSpent(spent: JobSpending): void {
      if (JSON.stringify(spent) !== JSON.stringify(progress.spent)) tell({ spent });
    },
  };
}
