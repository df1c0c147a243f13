/** Has the mesh vote on many items, in small jobs. A job that fails, as when a node dies, is run again. */
import { upload } from '../../apps/documents/files/attachments.ts';
import { addSpending, errorTextOf, findRemainder } from '../../apps/jobs/job/index.ts';
import { type Agent, type AskInit, ask, composeAnswer, type Spending } from '../../client.ts';
import { type LabelledItem, resultsFile } from '../../protocol/job/labels.ts';
import type { Unit } from './list-units.ts';
import type { ProgressFile } from './progress-file.ts';
import { watchReplies } from './watch-replies.ts';

export interface LabelRun {
  /** Connects a requester. Each job gets its own, so that none depends on a node that has gone. */
  readonly connect: () => Promise<Agent>;
  readonly request: Omit<AskInit, 'files' | 'budget' | 'signal'>;
  readonly budget: Spending | undefined;
  readonly signal: AbortSignal;
  /** Keeps each reply as it arrives, so that a later job does not ask for it again. */
  readonly replies?: Pick<ProgressFile, 'listReplies' | 'saveReply'>;
  /** Receives a unit whose items have a `problem`. A later job may still finish it. */
  readonly onFlawed?: (unit: Unit, items: readonly LabelledItem[]) => void;
  readonly onDone: (results: ReadonlyMap<Unit, readonly LabelledItem[]>) => void;
  readonly onProblem: (problem: string) => void;
}

/** Every job costs a round of bids, and its voters recount all of its items after each reply. */
const batchSize = 40;
/** While one job waits for its last voter, the other voters work on the next jobs. */
const jobsAtOnce = 3;
/** The run gives up on a unit after this many jobs, and altogether after this many failed jobs in a row. */
const attemptsMax = 3;
const failuresMax = 6;
const pauseMs = 2_000;

/** Resolves with the LLM usage when every unit is done or given up. */
export async function labelUnits(units: readonly Unit[], run: LabelRun): Promise<Spending> {
  const { budget, signal } = run;
  const open = units.map((unit) => ({ unit, attempts: 0 }));
  let spent: Spending = {};
  let failures = 0;

  async function work(): Promise<void> {
    while (open.length > 0 && failures < failuresMax && !signal.aborted) {
      const left = budget && findRemainder(budget, spent);
      if (Object.values(left ?? {}).includes(0)) return run.onProblem('The budget is spent.');
      const batch = open.splice(0, batchSize);
      const decided = new Map<Unit, LabelledItem[]>();
      const job = await runBatch(
        batch.map(({ unit }) => unit),
        run,
        { budget: left, decided },
      ).catch((error: unknown) => {
        if (!signal.aborted) run.onProblem(errorTextOf(error));
        return { flawed: new Map<Unit, LabelledItem[]>(), spent: {}, hasNoVoter: false };
      });
      spent = addSpending(spent, job.spent);
      if (decided.size > 0) run.onDone(decided);
      for (const [unit, items] of job.flawed) run.onFlawed?.(unit, items);
      // Voters that stayed have all tried a flawed unit. If they gave up, that unit goes last, so that it does not stop
      // them again before the other units.
      const missed = batch
        .filter(({ unit }) => !decided.has(unit) && (job.hasNoVoter || !job.flawed.has(unit)))
        .sort((a, b) => Number(job.flawed.has(a.unit)) - Number(job.flawed.has(b.unit)));
      open.push(...missed.filter((unit) => ++unit.attempts < attemptsMax));
      // Voters that gave up have retried their LLMs already.
      if (missed.length < batch.length) failures = 0;
      else if (job.hasNoVoter) failures = failuresMax;
      else failures += 1;
      if (failures > 0 && failures < failuresMax && !signal.aborted) {
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    }
  }

  // Jobs that run together would each get the whole rest of the budget.
  await Promise.all(Array.from({ length: budget === undefined ? jobsAtOnce : 1 }, work));
  return spent;
}

/** Adds each finished unit to `decided`, which therefore has them also if the job fails. */
async function runBatch(
  units: readonly Unit[],
  run: LabelRun,
  { budget, decided }: { readonly budget: Spending | undefined; readonly decided: Map<Unit, LabelledItem[]> },
) {
  const agent = await run.connect();
  try {
    const lines = units.flatMap((unit) => ('text' in unit ? unit.text.replaceAll(/\s*[\r\n]\s*/g, ' ') : []));
    const files = await Promise.all(
      lines.length > 0
        ? [agent.blobs.put('items.txt', 'text/plain', new TextEncoder().encode(lines.join('\n')))]
        : units.flatMap((unit) => ('file' in unit ? upload(agent, unit.file) : [])),
    );
    const result = await ask(agent, {
      ...run.request,
      ...watchReplies(units, run.replies, decided),
      files,
      signal: run.signal,
      ...(budget && { budget }),
    });
    const answer = result.contributions.findLast(({ attachments }) =>
      attachments.some(({ name }) => name === resultsFile),
    );
    const table =
      answer &&
      (await agent.blobs.get(answer.attachments.find(({ name }) => name === resultsFile)!, answer.author));
    const rows: LabelledItem[] = new TextDecoder()
      .decode(table)
      .split('\n')
      .flatMap((line) => (line === '' ? [] : JSON.parse(line)));
    if (rows.some(({ votes }) => votes === undefined)) {
      throw new Error('The leading agent has sent no votes for its items.');
    }
    const flawed = new Map<Unit, LabelledItem[]>();
    for (const [at, unit] of units.entries()) {
      const own =
        'text' in unit
          ? rows
              .filter(({ item }) => item === `items.txt, line ${at + 1}`)
              .map((row) => ({ ...row, item: unit.place, text: unit.text }))
          : rows.filter(({ file }) => file === at);
      if (own.some(({ problem }) => problem !== undefined)) flawed.set(unit, own);
      else if (own.length > 0 && own.every(({ result: label }) => label !== null)) decided.set(unit, own);
    }
    const problems = [
      // The lead's list of missing items names the lines of this batch, not those of the user's file.
      ...(rows.length === 0
        ? composeAnswer(result).open
        : (result.view.team?.outcome?.missing ?? []).map(
            ({ reason }) => `Some items have a problem: ${reason}`,
          )),
      ...(result.view.team?.outcome?.notes ?? []),
    ];
    if (!run.signal.aborted) for (const problem of problems) run.onProblem(problem);
    const { team, gaveUps } = result.view;
    const hasNoVoter =
      team?.bids.every((bid) => gaveUps.some((gaveUp) => gaveUp.agent === bid.agent)) === true;
    return { flawed, spent: addSpending({}, result.spent ?? {}), hasNoVoter };
  } finally {
    agent.close();
  }
}
