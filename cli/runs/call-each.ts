/** `ampmesh call SKILL --each FILE`. */
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { openRuns } from '../../apps/runs/index.ts';
import { openUntypedCaller } from '../../client/define/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { parseEnvironment } from '../../protocol/identity/environment.ts';
import { describeAmounts, parseBudget } from '../ask/budget.ts';
import { asPerson, type PersonFlags, readSpanMs, readWhole } from '../jobs/as-person.ts';
import { command, json, note, print } from '../terminal/screen.ts';
import { checkOutFile, followBatch, writeResults } from './follow-batch.ts';
import { readInputFile, toInputs } from './read-inputs.ts';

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
  readonly detach?: boolean;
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
  };
  checkFlags(flags);
  const file = await readInputFile(flags.each, flags.encoding);

  await asPerson(
    { ...flags, operator: cron !== undefined },
    async (agent, queueInit) => {
      const runs = openRuns(agent, queueInit);
      const skill = await openUntypedCaller(agent, { hint: note }).find(name);
      const { inputs, notes, ...read } = toInputs(file, skill, flags);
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
      await followBatch(runs, id, () => writeResults(runs.results(id), out));
    },
    parseEnvironment(flags.environment),
  );
}

function checkFlags({ each, name, cron, timezone, out, detach }: BatchFlags): void {
  const refuse = (what: string) => new AmpError('AMP-1502', what);
  if (cron !== undefined && name === undefined) throw refuse('Name the schedule with --name.');
  if (cron === undefined && timezone !== undefined) throw refuse('--timezone needs --cron.');
  if (out === undefined) return;

  if (cron !== undefined || detach === true) {
    throw refuse(
      'This command ends before the batch, so it takes no --out. Use "ampmesh run result NAME --out FILE" later.',
    );
  }
  if (resolve(out) === resolve(each)) throw refuse('--out would replace the file of inputs.');
  checkOutFile(out);
}
