/** The subcommands of `ampmesh run`. For a workflow or a job, they do what `ampmesh flow` and `ampmesh jobs` do. */
import { resolve } from 'node:path';
import { openJobs } from '../../apps/jobs/detached/index.ts';
import {
  describeUnknown,
  type RunKind,
  type RunShown,
  type RunSummary,
  type Runs,
  type ShownBatch,
} from '../../apps/runs/index.ts';
import { openFlows, outputText } from '../../apps/workflows/index.ts';
import { encodeValue } from '../../client/calls/index.ts';
import { fromText } from '../../client/define/index.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import type { Agent } from '../../client.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeAmounts, parseBudget } from '../ask/budget.ts';
import { fetchResult, followJob } from '../commands/jobs.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { type PersonFlags, readWhole } from '../jobs/as-person.ts';
import { hasKeepers } from '../jobs/has-keepers.ts';
import { showMoment } from '../jobs/show-task.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, command, json, note, print, progress, table } from '../terminal/screen.ts';
import { deliverFlow, followFlow } from '../workflows/follow-flow.ts';
import { printRun, printSteps, withRuns } from './explain-run.ts';
import { concludeBatch, deliverResults, followBatch, loadDatasets } from './follow-batch.ts';
import { printComparison, printInput } from './show-batch.ts';
import type { ScoreFlags } from './show-scores.ts';

interface RunFlags extends PersonFlags, Readonly<Partial<Record<'out' | 'input' | 'budget', string>>> {
  readonly full?: boolean;
  readonly failed?: boolean;
  readonly skipNull?: boolean;
  readonly detach?: boolean;
  readonly force?: boolean;
  readonly concurrency?: string;
}

interface Opened {
  readonly runs: Runs;
  readonly agent: Agent;
  readonly init: QueueInit;
  readonly flags: RunFlags;
}

const loadFeeding = () => import('./feed-here.ts');

/** A run of shards needs a feeder to go on, and also to end. */
async function withFeeder<Value>(run: RunSummary, opened: Opened, act: () => Promise<Value>): Promise<Value> {
  const isSharded = (run as ShownBatch).batch?.shards !== undefined;
  return isSharded ? (await loadFeeding()).whileFeeding(run.id, opened, act) : act();
}

const startedKinds: readonly RunKind[] = ['batch', 'call', 'workflow', 'job'];

function withRun(
  said: string,
  flags: RunFlags,
  kinds: readonly RunKind[] | undefined,
  act: (run: RunShown, opened: Opened) => Promise<void>,
) {
  return withRuns(flags, async (runs, agent, init) => {
    const run = await runs.show(said, kinds);
    // A run of shards writes its own folder in any case.
    const { out, ...others } = flags;
    const isOwnFolder =
      run.kind === 'batch' && out !== undefined && resolve(out) === run.batch.shards?.folder;
    if (run.kind === 'batch' && out !== undefined && !isOwnFolder) {
      (await loadDatasets()).checkResultsFile(out);
    }
    await act(run, { runs, agent, init, flags: isOwnFolder ? others : flags });
  });
}

export async function listRuns(flags: RunFlags): Promise<void> {
  const none = () =>
    void (
      flags.json !== true && print('There are no runs. To start a batch: ampmesh call SKILL --each FILE')
    );
  if (!(await hasKeepers(findNodes(flags, 'operator')))) return none();

  await withRuns(flags, async (runs) => {
    const all = (await runs.list()).toReversed();
    if (all.length === 0) return none();
    if (flags.json === true) return print(...all.map((run) => json(run)));

    const rows = all.map(({ id, kind, what, startedAt, note: state, spent, payer = '' }) => [
      id,
      kind,
      printableLine(what, 60),
      kind === 'schedule' ? '' : showMoment(startedAt),
      printableLine(state, 120),
      spent === undefined ? '' : describeAmounts(spent.cost ? { cost: spent.cost } : spent),
      printableLine(payer),
    ]);
    print(table(['id', 'kind', 'what', 'began', 'state', 'spent', 'payer'], rows));
  });
}

export async function showRun(
  [said = '', ...others]: readonly string[],
  flags: RunFlags & ScoreFlags,
): Promise<void> {
  const { expect, judge, verdicts, min, field, by, budget, worse } = flags;
  const number = readWhole('--input', flags.input);
  const isScored = (expect ?? judge ?? verdicts) !== undefined;
  const refuse = (what: string) => new AmpError('AMP-1502', what);
  if (number !== undefined && others.length > 0) throw refuse('--input takes one batch.');
  if (budget !== undefined && judge === undefined) throw refuse('--budget needs --judge.');
  const hasScoringArguments = (min ?? field ?? by ?? others[1]) !== undefined;
  if (!isScored && (worse === false || hasScoringArguments)) {
    throw refuse('--min, --no-worse, --field, --by and a third batch need --expect or --judge.');
  }

  if (isScored) {
    const { showScores } = await import('./show-scores.ts');
    return withRuns(flags, (runs) => showScores(runs, [said, ...others], flags));
  }
  const [other] = others;
  return withRun(
    said,
    flags,
    (number ?? other) === undefined ? undefined : ['batch'],
    async (run, opened) => {
      if (other !== undefined) return compare(run as ShownBatch, other, opened);
      if (number !== undefined) return showInput(run as ShownBatch, number, opened);
      if (flags.json === true) print(json({ ...run, bill: await opened.runs.bill(run.id) }));
      else await printRun(opened.runs, run, flags);
    },
  );
}

async function compare(first: ShownBatch, other: string, { runs, flags }: Opened): Promise<void> {
  const second = (await runs.show(other, ['batch'])) as ShownBatch;
  const comparison = await runs.compare(first.id, second.id);
  if (flags.json === true) print(json({ first, second, ...comparison }));
  else printComparison([first, second], comparison, flags.full === true);
}

async function showInput({ id, batch }: ShownBatch, number: number, { runs, flags }: Opened): Promise<void> {
  if (number < 1 || number > batch.count) {
    throw new AmpError('AMP-1502', `The inputs of ${id} have the numbers 1 to ${batch.count}.`);
  }

  for await (const input of runs.results(id, { after: number - 1 })) {
    if (input.number !== number) break;

    const stored = input.call === undefined ? undefined : await readCall(runs, input.call);
    if (flags.json === true) return print(json({ ...input, steps: stored?.steps }));

    printInput(input);
    return stored && printSteps(stored, flags);
  }
  throw new AmpError('AMP-1502', `The output of input ${number} was null, so --skip-null has left it out.`);
}

/** A call that has taken no step is kept only briefly. */
async function readCall(runs: Runs, id: string) {
  try {
    const run = await runs.show(id, ['call']);
    return run.kind === 'call' && run.call.steps.length > 0 ? run.call : undefined;
  } catch (error) {
    if (isErrorNamed(error, 'no-such-task')) return undefined;
    throw error;
  }
}

export const followRun = (said: string, flags: RunFlags) => withRun(said, flags, startedKinds, follow);

async function follow(run: RunShown, opened: Opened): Promise<void> {
  const { id, kind } = run;
  const { runs, agent, init, flags } = opened;
  if (kind === 'job') return followJob(openJobs(agent, init), id, flags);
  if (kind === 'workflow') {
    return deliverFlow(agent, await followFlow(openFlows(agent, init), id, init.owner?.did), flags);
  }
  if (kind === 'call') return followCall(id, opened);

  async function deliver(): Promise<void> {
    if (flags.out !== undefined) await deliverResults(runs.results(id), flags);
    if (flags.json === true) print(json(await runs.show(id, ['batch'])));
  }
  await withFeeder(run, opened, () => followBatch(runs, id, deliver));
}

async function followCall(id: string, { runs, agent, flags }: Opened): Promise<void> {
  const run = await runs.follow(id, { onProgress: (runShown) => progress(runShown.note) });
  progress('');
  if (run.state !== 'done') {
    process.exitCode = exitCodes.failure;
    return note(run.note, command('ampmesh', 'run', 'show', id));
  }

  const { value } = await encodeValue('The output', (await fromText(agent, await runs.readReply(id))).value);
  print(flags.json === true ? json({ output: value }) : block(outputText(value)));
}

export function printResult(said: string, flags: RunFlags): Promise<void> {
  return withRun(said, flags, flags.failed === true ? ['batch'] : startedKinds, async (run, opened) => {
    const { runs, agent, init } = opened;
    if (run.kind === 'job') {
      return fetchResult(openJobs(agent, init), run.id, { out: 'ampmesh-out', ...flags }, agent);
    }
    if (run.kind !== 'batch') return follow(run, opened);

    await deliverResults(
      runs.results(run.id, { states: flags.failed ? ['failed', 'unknown'] : undefined }),
      flags,
    );
    concludeBatch(run);
  });
}

export function cancelRun(said: string, flags: RunFlags): Promise<void> {
  return withRuns(flags, async (runs, agent, init) => {
    const run = await runs.cancel(said);
    const { id, kind, endedAt } = run;

    if (flags.json === true) return print(json({ id }));
    if (kind === 'schedule') {
      return print(
        `The schedule ${id} is removed. To stop a batch that it has started, repeat this command.`,
      );
    }
    if (kind !== 'batch') return print(`${id} is stopping. Finished steps that have an undo will be undone.`);

    if (endedAt === undefined) note('No further input starts. Waiting for those that cannot be interrupted.');
    const { note: state } = await withFeeder(run, { runs, agent, init, flags }, () => runs.follow(id));
    print(`${id}: ${state}. Its results are kept.`);
  });
}

export function retryRun(said: string, flags: RunFlags): Promise<void> {
  const budget = flags.budget === undefined ? undefined : parseBudget(flags.budget);
  const concurrency = readWhole('--concurrency', flags.concurrency);
  return withRun(said, flags, startedKinds, async (run, opened) => {
    const id = await opened.runs.retry(run.id, {
      budget,
      concurrency,
      force: flags.force,
      onUnknown: (count) => note(describeUnknown(count)),
    });
    if (flags.detach === true) {
      if (run.kind === 'batch' && run.batch.shards !== undefined) await feedDetached(id, opened);
      return print(flags.json === true ? json({ id }) : id);
    }

    if (id !== run.id) note(`It continues as run ${id}.`);
    await follow({ ...run, id }, opened);
  });
}

export function deleteRun(said: string, flags: RunFlags): Promise<void> {
  return withRuns(flags, async (runs) => {
    const { id } = await runs.delete(said);
    print(flags.json === true ? json({ id }) : `The batch ${id} is deleted.`);
  });
}

async function feedDetached(id: string, { runs, init, flags }: Opened): Promise<void> {
  const { handToService, hasServiceOf, mayFeed } = await loadFeeding();
  const run = (await runs.show(id, ['batch'])) as ShownBatch;
  if (mayFeed(run, init) && (await hasServiceOf(flags))) return handToService(id);

  const { isFed, machine } = run.batch.shards!;
  if (!isFed && run.endedAt === undefined) {
    note(`It needs a feeder on ${printableLine(machine)}:`, command('ampmesh', 'run', 'follow', id));
  }
}
