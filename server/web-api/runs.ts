/** Batches, durable calls, workflow runs and detached jobs, read as `ampmesh run` does. The keepers decide what the viewer sees. */

import { pipeline } from 'node:stream/promises';
import type { Response } from 'express';
import * as z from 'zod';
import { needsOwner } from '../../apps/batches/read-batch.ts';
import { batchLimits } from '../../apps/batches/stored-batch.ts';
import { composeAnswer } from '../../apps/jobs/answer/index.ts';
import { openJobs } from '../../apps/jobs/detached/index.ts';
import {
  type BatchInput,
  inputStates,
  openRuns,
  type RunShown,
  type RunSummary,
  type Runs,
  type ShownBatch,
  streamResultsCsv,
  toResultLine,
} from '../../apps/runs/index.ts';
import { batchLimitTexts } from '../../apps/runs/summarize-run.ts';
import { type FlowShown, outputText } from '../../apps/workflows/index.ts';
import { encodeValue } from '../../client/calls/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { fromText } from '../../client/define/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { requireResults } from '../skills/runs.ts';
import type {
  Decision,
  InputPage,
  ListedRun,
  RunDetail,
  RunningRow,
  RunResult,
} from './browser/run-types.ts';
import type { PageViewer } from './person.ts';

export const inputsQuery = z.object({
  after: z.coerce.number().int().min(0).default(0),
  state: z.enum(inputStates).optional(),
});

export const runsInit = { timeoutMs: 10_000 } as const;
const pageSize = 25;
const cellCharsMax = 200;
/** A budget needs a request for each batch, so only the latest are listed with theirs. */
const budgetsMax = 30;

/** `ended` has the batches of the previous list that need not be read again. */
const opened = new WeakMap<Agent, { readonly runs: Runs; ended: readonly ListedRun[] }>();

async function open({ peer }: Observability, { person }: PageViewer) {
  // Asking in a mesh that has no keepers would make its nodes choose some.
  if (peer.keeping.made === undefined) throw new AmpError('AMP-2502', 'This mesh has no runs yet.');
  const agent = await person!.agent();
  if (!opened.has(agent)) {
    const runs = openRuns(agent, { ...runsInit, owner: await person!.ownerKey() });
    opened.set(agent, { runs, ended: [] });
  }
  return opened.get(agent)!;
}

export const runsOf = async (observability: Observability, viewer: PageViewer) =>
  (await open(observability, viewer)).runs;

export async function listRuns(
  observability: Observability,
  viewer: PageViewer,
): Promise<readonly ListedRun[]> {
  if (observability.peer.keeping.made === undefined) return [];
  const viewerRuns = await open(observability, viewer);
  const allRuns = await viewerRuns.runs.list();

  async function addBudget(run: RunSummary): Promise<ListedRun> {
    const known = viewerRuns.ended.find(({ id, endedAt }) => id === run.id && endedAt === run.endedAt);
    if (known !== undefined) return known;
    const { batch } = (await viewerRuns.runs.show(run.id, ['batch'])) as ShownBatch;
    return {
      ...run,
      budget: batch.budget,
      error: batch.errors[0]?.error,
      needsOwner: batch.pause && needsOwner(batch.pause),
    };
  }

  const latest = await Promise.all(
    allRuns
      .filter(({ kind }) => kind === 'batch')
      .slice(0, budgetsMax)
      .map(addBudget),
  );
  viewerRuns.ended = latest.filter(({ endedAt }) => endedAt !== undefined);
  return allRuns.map((run) => latest.find(({ id }) => id === run.id) ?? run);
}

export async function showRun(
  observability: Observability,
  viewer: PageViewer,
  id: string,
): Promise<RunDetail> {
  const runs = await runsOf(observability, viewer);
  const agent = await viewer.person!.agent();
  const run = await runs.show(id);

  switch (run.kind) {
    case 'batch': {
      const limitText = run.batch.limit && batchLimitTexts[run.batch.limit];
      return { ...run, limitText, concurrencyMax: batchLimits.concurrencyMax };
    }
    case 'call': {
      const { call, ...summary } = run;
      const { task, steps, warnings, versions, caller, traceId, mayRetry } = call;
      const approvals = task.wait?.approvals.map((approval) => approval.id) ?? [];
      const result = await readResult(run, async () => {
        const reply = await fromText(agent, await runs.readReply(run.id));
        return (await encodeValue('The output', reply.value)).value;
      });
      const decisions = listDecisions(call.entries);
      return {
        ...summary,
        ...result,
        steps,
        decisions,
        warnings,
        versions,
        caller,
        traceId,
        mayRetry,
        approvals,
      };
    }
    case 'workflow': {
      const { workflow, ...summary } = run;
      const decisions = listDecisions(workflow.entries);
      const steps = workflow.steps.map(({ name, kind, state, by, reason, spent, files, output }) => {
        return { name, kind, state, by, reason, spent, files, text: outputText(output ?? '') };
      });
      return { ...summary, steps, decisions, questions: workflow.questions, output: workflow.output };
    }
    case 'job': {
      const { job: _, ...summary } = run;
      const readAnswer = async () => composeAnswer(await openJobs(agent, runsInit).result(run.id)).text;
      return { ...summary, ...(await readResult(run, readAnswer)) };
    }
    case 'schedule': {
      const { schedule: _, ...summary } = run;
      return summary;
    }
  }
}

function listDecisions(entries: FlowShown['entries']): Decision[] {
  return entries.flatMap((entry) => {
    if (entry.type !== 'decided') return [];
    const { key, at, isApproved, text, by, name = `…${by.slice(-8)}` } = entry;
    return { step: key.split('/')[0]!, at, isApproved, text, by: name };
  });
}

/** The keepers may have dropped a result before its history. The rest of the run is still shown then. */
async function readResult({ state }: RunShown, read: () => Promise<unknown>): Promise<RunResult> {
  try {
    return state === 'done' ? { output: await read() } : {};
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    return { outputProblem: error.what };
  }
}

export const cut = (value: unknown) => cutText(outputText(value ?? ''), cellCharsMax);

export async function listRunning(runs: Runs, id: string): Promise<readonly RunningRow[]> {
  return (await runs.running(id)).map(({ number, startedAt, input }) => ({
    number,
    startedAt,
    input: cut(input),
  }));
}

export async function listInputs(
  runs: Runs,
  id: string,
  { after, state }: z.infer<typeof inputsQuery>,
): Promise<InputPage> {
  const run = state === 'waiting' ? await runs.show(id, ['batch']) : undefined;
  const skipped = run?.kind === 'batch' ? (run.batch.firstWaiting ?? 1) - 1 : 0;
  const states = state === 'failed' ? (['failed', 'unknown'] as const) : state && [state];
  const rows: InputPage['rows'][number][] = [];

  for await (const { number, state: own, input, output, error, ms, bill } of runs.results(id, {
    after: Math.max(after, skipped),
    states,
  })) {
    if (rows.length === pageSize) return { rows, hasMore: true };
    rows.push({ number, state: own, input: cut(input), result: cut(error ?? output), ms, cost: bill?.cost });
  }
  return { rows, hasMore: false };
}

export async function showInput(runs: Runs, id: string, number: number): Promise<BatchInput> {
  if (Number.isSafeInteger(number) && number > 0) {
    for await (const input of runs.results(id, { after: number - 1 })) {
      if (input.number === number) return input;
      break;
    }
  }
  throw new AmpError('AMP-2502', 'The batch has no input with this number.');
}

/** After an error the connection is destroyed, so that the browser saves no part of a list as the whole. */
export async function sendResults(runs: Runs, id: string, isCsv: boolean, response: Response): Promise<void> {
  await requireResults(runs, id);
  response.set({ 'x-content-type-options': 'nosniff', 'content-disposition': 'attachment' });
  response.type('application/octet-stream').flushHeaders();

  async function* listLines() {
    for await (const input of runs.results(id)) yield toResultLine(input);
  }
  await pipeline(isCsv ? streamResultsCsv(() => runs.results(id)) : listLines(), response);
}
