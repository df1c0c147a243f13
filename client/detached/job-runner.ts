/**
 * The asker as a role that moves. A carrier leases a job from the keepers, asks in its place, and saves what the team has
 * made; when it dies, the next carrier goes on from there with the same key.
 */
import { AmpError } from '../../protocol/errors.ts';
import { detachedMark } from '../../protocol/own-marks.ts';
import { printableLine } from '../../protocol/printable.ts';
import { jobsQueue, queueLimits } from '../../protocol/queue/requests.ts';
import type { Members } from '../../protocol/records.ts';
import { type Agent, type AgentKey, createAgentKey, readAgentKey } from '../connection/index.ts';
import { errorTextOf, type JobResult, type JobSpending, type RunningJob, runJob } from '../job/index.ts';
import { openQueue, type QueuedTask, type QueueWorker } from '../queue/index.ts';
import type { Space } from '../space/index.ts';
import { bringAlong, type JobCheckpoint, listOwed, readWorkOf, rejoinSpace } from './job-checkpoint.ts';
import {
  checkJobFormat,
  type DetachedProgress,
  deliveryMs,
  type JobOrder,
  jobFormat,
  restoreJobResult,
  type StoredJobResult,
  storeJobResult,
} from './job-schemas.ts';

type Say = (who: string, text: string) => void;
type JobTask = QueuedTask<JobOrder, JobCheckpoint>;

export interface CarryJobsInit {
  /** Join the mesh as the asker of one job. */
  readonly connect: (key: AgentKey) => Promise<Agent>;
  /** Tell what happens in a job's space, until the answer is called. */
  readonly narrate?: (job: { readonly space: Space; readonly say: Say }) => () => void;
  /** Jobs at once. @default 16 */
  readonly concurrency?: number;
}

/** A job whose whole team has gone calls again after so long, without using a try: machines restart. */
const teamAwayMs = 20_000;
const saveMs = 1_000;
/** Nobody sits and waits, so slow agents get more time than `ask` gives them. */
const offerTimes = { firstOfferMs: 10_000, offerWindowMs: 2_000 } as const;
/** Hours of signs of life fill a space, which holds 10,000 entries: the team moves to a new one before. */
const entriesMax = 3_000;

/** `ampmesh node` does this by itself. `carrier` is attached with the operator's key. */
export function carryJobs(runner: Agent, init: CarryJobsInit): QueueWorker {
  return openQueue<JobOrder, StoredJobResult>(runner, jobsQueue).serve<JobCheckpoint>(
    async (task) => {
      checkJobFormat(task.value?.format);
      const teller = createTeller(task);
      teller.say(
        runner.name,
        task.attempt === 1 ? 'carries the job' : `carries the job on (attempt ${task.attempt})`,
      );
      const before = task.state;
      if (task.value.answer !== undefined)
        return storeJobResult(conclude(task, restoreJobResult(task.value.answer), before));
      try {
        const result = conclude(task, await carry(task, init, teller), before);
        return { ...storeJobResult(result), askerKey: task.state?.key };
      } catch (error) {
        teller.say(runner.name, errorTextOf(error));
        const isTeamAway = before !== undefined && error instanceof AmpError && error.code === 'AMP-1406';
        if (isTeamAway && task.attempt < queueLimits.historyMax) task.giveBack(teamAwayMs);
        throw error;
      }
    },
    { concurrency: init.concurrency ?? 16 },
  );
}

async function carry(task: JobTask, init: CarryJobsInit, teller: Teller): Promise<JobResult> {
  const { state: from, files, signal } = task;
  const { query, context, budget, needs, only, offerWindowMs, review = false } = task.value;
  const { conversation, vote, isByzantine, each } = task.value;
  const { say } = teller;
  const deadlineAtMs = Date.now() + (task.leftMs ?? 86_400_000) - deliveryMs;
  const { asker, key, space } = await becomeAsker(task, init, say);
  const dissolve = new AbortController();
  const endings: (() => void)[] = [];
  let members: Members | undefined = space === undefined ? undefined : from?.members;
  let save = async (): Promise<void> => undefined;
  asker.on('members', (record) => {
    members = record;
  });
  // A job that was cancelled ends its team; one that another carrier has leaves the team to that one.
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
      save().catch((error: unknown) => say('asker', `saved no checkpoint: ${errorTextOf(error)}`));
    };
    const timer = setInterval(look, saveMs);
    endings.push(() => clearInterval(timer), init.narrate?.({ space: job.space, say }) ?? (() => undefined));
    look();
  }

  try {
    signal.throwIfAborted();
    if (space !== undefined && from !== undefined)
      showToNode(asker, task, from).catch((error: unknown) => say('asker', errorTextOf(error)));
    const result = await runJob(
      asker,
      {
        query,
        files,
        review,
        needs,
        ...{ conversation, vote, isByzantine, each },
        ...offerTimes,
        ...(offerWindowMs && { offerWindowMs }),
        ...(only && { only }),
        ...(context && { context }),
        ...(budget && { budget }),
        deadlineMs: Math.max(1_000, deadlineAtMs - Date.now()),
        isPrivate: true,
        isWatched: (only ?? needs) === undefined,
        signal: dissolve.signal,
        onOffer: ({ name, offer }) => say(name, `offers: ${offer}`),
        onJudging: (name, doing) => doing !== undefined && say(name, doing),
        onProblem: (problem) => say('asker', errorTextOf(problem)),
      },
      {
        detached: task.id,
        spent: teller.spentBefore,
        resumed: space &&
          from && { id: from.ask, space, offers: from.offers, spentOutside: from.spentOutside ?? [] },
        inherited: from && {
          owed: (offers) => listOwed(from, offers),
          bring: (into) => bringAlong(into, from),
        },
        onRunning: keepSaving,
      },
    );
    await save();
    return result!;
  } finally {
    for (const end of endings) end();
    // The cancellations for the job's workers are still being sent.
    await asker.flush();
    asker.close();
  }
}

/** The asker of the last checkpoint, in its space, when only its carrier was lost; else a new one. */
async function becomeAsker({ state: from, after }: JobTask, { connect }: CarryJobsInit, say: Say) {
  if (from !== undefined) checkJobFormat(from.format);
  if (from !== undefined && (after === 'silent' || after === 'released')) {
    const asker = await connect(await readAgentKey(from.key));
    const space = await rejoinSpace(asker, from).catch(
      (error: unknown) => void say('asker', errorTextOf(error)),
    );
    if (space !== undefined) return { asker, key: from.key, space };
    // Whoever is still in the old space would work for nobody. It may be closed already.
    await Promise.allSettled([asker.send({ type: 'dissolve', space: from.members.space, reason: 'moved' })]);
    asker.close();
  }
  if (from !== undefined) say('asker', `calls a new team; parts made so far: ${from.parts.length}`);
  const key = await createAgentKey();
  return { asker: await connect(key), key: await key.export(), space: undefined };
}

/** A node's page learns of a job by its ask and its first invitation: an asker that moved says both again, to itself. */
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

/** A part whose maker vanished is worth a new team. That costs a try unless this one got further; the last delivers what there is. */
function conclude(task: JobTask, result: JobResult, before: JobCheckpoint | undefined): JobResult {
  if (result.end === 'asker') task.giveBack();
  const isPromised = (id: string) => result.view.providers.has(id) || before !== undefined;
  const lost = result.unmet.filter(({ id, why, reason }) => why === 'missing' && !reason && isPromised(id));
  const isCutShort = result.end === 'incomplete' && lost.length > 0;
  const markOf = (saved?: JobCheckpoint) => JSON.stringify([saved?.parts.length ?? 0, saved?.saved ?? []]);
  if (isCutShort && markOf(task.state) !== markOf(before)) task.giveBack();
  if (isCutShort && !task.isLastTry)
    throw new Error(`Nobody is left to make: ${lost.map(({ text }) => text).join('; ')}`);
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

/** The latest lines and what was spent go with the lease: a rollback gives no money back. */
function createTeller(task: JobTask) {
  let progress = (task.lastProgress as DetachedProgress | undefined) ?? { lines: [] };
  const isTooLong = () => JSON.stringify(progress).length > queueLimits.progressLengthMax - 256;
  function tell(change: Partial<DetachedProgress>): void {
    progress = { ...progress, ...change };
    while (isTooLong() && progress.lines.length > 1)
      progress = { ...progress, lines: progress.lines.slice(1) };
    if (!isTooLong()) task.progress(progress);
  }
  return {
    spentBefore: progress.spent,
    say(who: string, text: string): void {
      const number = (progress.lines.at(-1)?.number ?? 0) + 1;
      const line = { number, at: Date.now(), who, text: printableLine(text, 200).toWellFormed() };
      if (who === progress.lines.at(-1)?.who && line.text === progress.lines.at(-1)?.text) return;
      tell({ lines: [...progress.lines, line] });
    },
    noteSpent(spent: JobSpending): void {
      if (JSON.stringify(spent) !== JSON.stringify(progress.spent)) tell({ spent });
    },
  };
}
