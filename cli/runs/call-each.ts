/** `ampmesh call SKILL --each FILE`. */

import { statSync } from 'node:fs';
import { extname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { adviseOnPlannedSkill, findPlannedSkill } from '../../apps/cluster/planned-skills.ts';
import {
  checkResultsFile,
  type DataFormat,
  listInputFiles,
  type ReadInput,
  type ReadInputsInit,
  readInputs,
} from '../../apps/datasets/index.ts';
import { readShardFile, startShardedRun } from '../../apps/feeder/index.ts';
import { batchLimits, openRuns, type RunShown } from '../../apps/runs/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { openUntypedCaller, type SkillContract } from '../../client/define/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { environmentOf, parseEnvironment } from '../../protocol/identity/environment.ts';
import { describeAmounts, parseBudget } from '../ask/budget.ts';
import { readEncodingFlag } from '../flags/encoding-flag.ts';
import { asPerson, type PersonFlags, readSpanMs, readWhole } from '../jobs/as-person.ts';
import { showMoment } from '../jobs/show-task.ts';
import { command, json, note, print } from '../terminal/screen.ts';
import { handToService, hasServiceOf, whileFeeding } from './feed-here.ts';
import { deliverResults, followBatch } from './follow-batch.ts';

type Worded =
  | 'name'
  | 'budget'
  | 'concurrency'
  | 'out'
  | 'cron'
  | 'timezone'
  | 'column'
  | 'keep'
  | 'encoding'
  | 'repeat'
  | 'reuse'
  | 'shardSize';

export interface BatchFlags
  extends PersonFlags,
    Readonly<Partial<Record<Worded | 'key' | 'timeout' | 'environment', string>>> {
  readonly each: string;
  readonly format?: DataFormat;
  readonly detach?: boolean;
  readonly force?: boolean;
  readonly skipNull?: boolean;
}

export async function callEach(name: string, flags: BatchFlags): Promise<void> {
  const { cron, timezone, out, skipNull } = flags;
  const init = {
    name: flags.name,
    budget: flags.budget === undefined ? undefined : parseBudget(flags.budget),
    concurrency: readWhole('--concurrency', flags.concurrency),
    timeoutMs: readSpanMs('--timeout', flags.timeout),
    repeat: readWhole('--repeat', flags.repeat),
    reuse: flags.reuse,
    cron,
    timezone,
    force: flags.force,
  };
  const notes: string[] = [];
  const onNote = (text: string) => void (notes.includes(text) || notes.push(text));
  if (out !== undefined && resolve(out) === resolve(flags.each)) {
    throw new AmpError('AMP-1502', '--out would replace the inputs.');
  }
  const files = listInputFiles(flags.each, { out, onNote });
  const folder = out !== undefined && isFolder(out) ? out : undefined;
  const terms = await readTerms(flags);
  await checkFlags(flags, folder);

  await asPerson(
    { ...flags, operator: cron !== undefined },
    async (agent, queueInit) => {
      const runs = openRuns(agent, { ...queueInit, readShardFile });
      const skill = await findSkill(agent, name);

      async function start(): Promise<{ readonly id: string; readonly isNew?: boolean }> {
        if (folder !== undefined) {
          const shardSize = readWhole('--shard-size', flags.shardSize);
          const own = {
            files,
            folder,
            skipNull,
            onNote,
            terms: { ...terms, repeat: init.repeat, shardSize },
          };
          return startShardedRun(agent, queueInit, skill, { ...init, ...own });
        }
        const { inputs, ...read } = await collectInputs(skill, files, { ...terms, onNote }, init.repeat);
        return { id: await runs.startBatch(skill, inputs, { ...init, ...read }) };
      }

      const beganAt = Date.now();
      const { id, isNew } = await start();
      const run = await runs.show(id, [cron === undefined ? 'batch' : 'schedule']);
      note(...notes);

      if (run.kind !== 'batch') return print(flags.json === true ? json(run) : `${id} ${run.note}`);
      if (!(isNew ?? (flags.name === undefined || run.startedAt >= beganAt))) {
        note(describeExisting(run));
      }
      if (run.batch.reusedCount !== undefined) {
        note(
          `It reuses ${run.batch.reusedCount} of ${countOf(run.batch.count, 'result')} from an earlier batch.`,
        );
      }
      if (
        run.state !== 'done' &&
        init.budget !== undefined &&
        !isDeepStrictEqual(init.budget, run.batch.budget)
      ) {
        note(
          `It keeps its budget (${describeAmounts(run.batch.budget) || 'none'}). To change that:`,
          command('ampmesh', 'run', 'retry', id, '--budget', flags.budget!),
        );
      }
      if (flags.detach === true) {
        if (out !== undefined) {
          await handToService(id, folder === undefined ? { out: resolve(out), skipNull } : undefined);
        }
        return print(flags.json === true ? json({ id }) : id);
      }

      if (run.endedAt === undefined) {
        note(
          folder === undefined
            ? `The batch ${id} continues if this command ends.`
            : `This command feeds the batch ${id}. If it ends, repeat it to continue.`,
        );
      }
      const deliver = async () => folder === undefined && deliverResults(runs.results(id), flags);
      await whileFeeding(id, { runs, agent, init: queueInit }, () => followBatch(runs, id, deliver));
    },
    parseEnvironment(flags.environment),
  );
}

function describeExisting({ id, endedAt }: RunShown): string {
  if (endedAt === undefined) return `The batch ${id} exists already, so nothing new was started.`;
  return `Nothing was run again. The batch ${id} exists already, and its results are from ${showMoment(endedAt)}. To run the inputs again, give another --name.`;
}

/** A Slurm job may wait in its queue for days, and its skills are known before it starts. */
async function findSkill(agent: Agent, name: string): Promise<SkillContract> {
  try {
    return await openUntypedCaller(agent, { hint: note }).find(name);
  } catch (error) {
    const isAbsent = isErrorNamed(error, 'nobody-offered') && environmentOf(agent.name) === '';
    const planned = isAbsent ? findPlannedSkill(name) : undefined;
    if (planned) note(`No agent has the skill ${name} yet, so the batch waits for the cluster's Slurm job.`);
    if (isAbsent) note(...adviseOnPlannedSkill(name));

    if (planned === undefined) throw error;
    return planned;
  }
}

/** A name without an ending is a folder. */
const isFolder = (path: string) =>
  extname(path) === '' ||
  /[/\\]$/.test(path) ||
  statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

async function readTerms({ key, column, keep, format, encoding }: BatchFlags) {
  const kept = keep?.split(',').map((name) => name.trim());
  return { key, column, keep: kept, format, encoding: await readEncodingFlag(encoding) };
}

async function collectInputs(
  skill: SkillContract,
  files: readonly string[],
  init: ReadInputsInit,
  repeat = 1,
) {
  const { inputsMax, bytesMax } = batchLimits;
  const read: ReadInput[] = [];
  let charCount = 0;

  for (const file of files) {
    for await (const row of readInputs(file, skill, init)) {
      charCount += JSON.stringify([row.input, row.kept]).length;
      read.push(row);
      if (read.length * repeat <= inputsMax && charCount * repeat <= bytesMax) continue;

      const what = `One batch has at most ${inputsMax.toLocaleString('en')} inputs, and ${bytesMax / 2 ** 20} MiB.`;
      throw new AmpError(
        'AMP-1502',
        what,
        {},
        undefined,
        'For more, name a folder with --out, such as "--out results/".',
      );
    }
  }

  return {
    inputs: read.map(({ input }) => input),
    keys: init.key === undefined ? undefined : read.map((row) => row.key!),
    kept: init.keep === undefined ? undefined : read.map(({ kept }) => kept!),
    nameInput: (at: number) => read[at]!.place,
  };
}

async function checkFlags(flags: BatchFlags, folder: string | undefined): Promise<void> {
  const { each, name, cron, timezone, out, detach, reuse, shardSize, skipNull } = flags;
  const refuse = (what: string) => new AmpError('AMP-1502', what);
  const later = 'Use "ampmesh run result NAME --out FILE" later.';
  if (cron !== undefined && name === undefined) throw refuse('Name the schedule with --name.');
  if (cron === undefined && timezone !== undefined) throw refuse('--timezone needs --cron.');
  if (cron !== undefined && (out ?? skipNull) !== undefined) {
    throw refuse(`A schedule writes no results. ${later}`);
  }
  if (shardSize !== undefined && folder === undefined) throw refuse('--shard-size needs a folder as --out.');
  if (detach && skipNull && out === undefined) throw refuse('With --detach, --skip-null needs --out.');
  if (out === undefined) return;

  if (folder === undefined) {
    checkResultsFile(out);
  } else {
    if (statSync(resolve(folder), { throwIfNoEntry: false })?.isDirectory() === false) {
      throw refuse(`${folder} is no folder.`);
    }
    if (each === '-') {
      throw refuse('A run with a folder as --out may have to read its inputs again, so it needs files.');
    }
    if (reuse !== undefined) throw refuse('--reuse cannot be combined with a folder as --out.');
  }
  if (detach && !(await hasServiceOf(flags))) {
    throw refuse(
      `With --detach, the service of this machine writes --out. Start it with "ampmesh up", and use its node.`,
    );
  }
}
