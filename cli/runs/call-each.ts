/** `ampmesh call SKILL --each FILE`. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { findPlannedSkill } from '../../apps/cluster/planned-skills.ts';
import { checkResultsFile, type DataFormat, type ReadInput, readInputs } from '../../apps/datasets/index.ts';
import { batchLimits, checkCount, openRuns } from '../../apps/runs/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { openUntypedCaller, type SkillContract } from '../../client/define/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { environmentOf, parseEnvironment } from '../../protocol/identity/environment.ts';
import { describeAmounts, parseBudget } from '../ask/budget.ts';
import { readEncodingFlag } from '../flags/encoding-flag.ts';
import { asPerson, type PersonFlags, readSpanMs, readWhole } from '../jobs/as-person.ts';
import { command, json, note, print } from '../terminal/screen.ts';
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
  | 'reuse';

export interface BatchFlags
  extends PersonFlags,
    Readonly<Partial<Record<Worded | 'key' | 'timeout' | 'environment', string>>> {
  readonly each: string;
  readonly format?: DataFormat;
  readonly detach?: boolean;
  readonly force?: boolean;
}

export async function callEach(name: string, flags: BatchFlags): Promise<void> {
  const { cron, timezone, out } = flags;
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
  checkFlags(flags);

  await asPerson(
    { ...flags, operator: cron !== undefined },
    async (agent, queueInit) => {
      const runs = openRuns(agent, queueInit);
      const skill = await findSkill(agent, name);
      const { inputs, notes, ...read } = await collectInputs(skill, flags);
      const beganAt = Date.now();
      const id = await runs.startBatch(skill, inputs, { ...init, ...read });
      const run = await runs.show(id, [cron === undefined ? 'batch' : 'schedule']);
      note(...notes);

      if (run.kind !== 'batch') return print(flags.json === true ? json(run) : `${id} ${run.note}`);
      if (flags.name !== undefined && run.startedAt < beganAt) {
        note(`The batch ${id} exists already, so nothing new was started.`);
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
      if (flags.detach === true) return print(flags.json === true ? json({ id }) : id);

      if (run.endedAt === undefined) note(`The batch ${id} continues if this command ends.`);
      await followBatch(runs, id, () => deliverResults(runs.results(id), out));
    },
    parseEnvironment(flags.environment),
  );
}

/** A Slurm job may wait in its queue for days, and its skills are known before it starts. */
async function findSkill(agent: Agent, name: string): Promise<SkillContract> {
  try {
    return await openUntypedCaller(agent, { hint: note }).find(name);
  } catch (error) {
    const isAbsent = isErrorNamed(error, 'nobody-offered') && environmentOf(agent.name) === '';
    const planned = isAbsent ? findPlannedSkill(name) : undefined;
    if (planned === undefined) throw error;

    note(`No agent has the skill ${name} yet, so the batch waits for the cluster's Slurm job.`);
    return planned;
  }
}

async function collectInputs(
  skill: SkillContract,
  { each, key, column, keep, format, encoding }: BatchFlags,
) {
  const notes: string[] = [];
  const rows = readInputs(each, skill, {
    key,
    column,
    keep: keep?.split(',').map((name) => name.trim()),
    format,
    encoding: await readEncodingFlag(encoding),
    onNote: (text) => notes.push(text),
  });

  const read: ReadInput[] = [];
  let charCount = 0;
  for await (const row of rows) {
    checkCount(read.push(row));
    charCount += JSON.stringify([row.input, row.kept]).length;
    if (charCount > batchLimits.bytesMax) {
      throw new AmpError(
        'AMP-1502',
        `The inputs are larger than ${batchLimits.bytesMax / 2 ** 20} MiB. Split them.`,
      );
    }
  }

  return {
    inputs: read.map(({ input }) => input),
    keys: key === undefined ? undefined : read.map((row) => row.key!),
    kept: keep === undefined ? undefined : read.map(({ kept }) => kept!),
    nameInput: (at: number) => read[at]!.place,
    notes,
  };
}

function checkFlags({ each, name, cron, timezone, out, detach }: BatchFlags): void {
  const refuse = (what: string) => new AmpError('AMP-1502', what);
  if (each !== '-' && !existsSync(each)) throw refuse(`There is no file ${each}.`);
  if (cron !== undefined && name === undefined) throw refuse('Name the schedule with --name.');
  if (cron === undefined && timezone !== undefined) throw refuse('--timezone needs --cron.');
  if (out === undefined) return;

  if (cron !== undefined || detach === true) {
    throw refuse(
      'This command ends before the batch, so it takes no --out. Use "ampmesh run result NAME --out FILE" later.',
    );
  }
  if (resolve(out) === resolve(each)) throw refuse('--out would replace the file of inputs.');
  checkResultsFile(out);
}
