/** `ampmesh jobs`: manages the jobs that were started with `--detach`, from any node. */
import type { Command } from 'commander';
import {
  type DetachedProgress,
  deliveryMs,
  type JobOrder,
  type Jobs,
  openJobs,
} from '../../apps/jobs/detached/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import type { TaskShown } from '../../protocol/queue/task-record.ts';
import { fetchAndCache } from '../answer-cache/detached-answers.ts';
import { describeAmounts } from '../ask/budget.ts';
import { deliver } from '../ask/deliver.ts';
import { exitCodeOfJob, printOutcome } from '../ask/print-outcome.ts';
import { addPersonCommand, asPerson, type PersonFlags, readWhole } from '../jobs/as-person.ts';
import { describeTaskState, printTask, printTasks, showMoment } from '../jobs/show-task.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, json, note, print } from '../terminal/screen.ts';

interface JobsFlags extends PersonFlags {
  readonly out: string;
  readonly to: string;
}

export function addJobsCommand(program: Command): void {
  const parent = program
    .command('jobs')
    .summary('manage the background jobs that you started with "ask --detach"')
    .addHelpText(
      'before',
      `Examples:
  ampmesh ask "build a booking app" --detach     prints the job's id
  ampmesh jobs
  ampmesh jobs follow ID
  ampmesh jobs result ID --out app               waits for it; exit codes as for ask
  ampmesh jobs rollback ID --to 2                show lists the checkpoints

Jobs belong to the file "key" in AMPMESH_HOME (~/.ampmesh): copy it to see them from another machine.
`,
    );
  const add = (
    usage: string,
    summary: string,
    act: (jobs: Jobs, id: string, flags: JobsFlags, agent: Agent) => Promise<void>,
  ) =>
    addPersonCommand(parent, `${usage} <id>`, summary).action((id: string, flags: JobsFlags) =>
      asPerson(flags, (agent, init) => act(openJobs(agent, init), id, flags, agent)),
    );
  addPersonCommand(parent, 'list', 'list your jobs').action((flags: JobsFlags) =>
    asPerson(flags, async (agent, init) => printTasks(await openJobs(agent, init).list(), flags)),
  );
  add('show', "show a job's state, attempts and checkpoints", async (jobs, id, flags) =>
    printJob(await jobs.show(id), flags),
  );
  add('follow', "print a job's events until it ends", followJob);
  add('result', 'wait for a job to finish, and get its answer and files', fetchResult).option(
    '--out <folder>',
    'folder for the answer and its files',
    'ampmesh-out',
  );
  addPersonCommand(
    parent,
    'delete [id]',
    'erase an answer of "ask" on every node (default: your latest answer)',
  ).action(async (id: string | undefined, flags: JobsFlags) =>
    (await import('../ask/delete-job.ts')).deleteJob(id, flags),
  );
  add('cancel', 'cancel a job', async (jobs, id, flags) => printTasks([await jobs.cancel(id)], flags));
  add(
    'retry',
    'resume a job that failed, was cancelled or ended with a partial answer',
    async (jobs, id, flags) => printTasks([await jobs.retry(id)], flags),
  );
  add('rollback', 'resume a job from an earlier checkpoint', async (jobs, id, flags) => {
    printJob(await jobs.rollback(id, readWhole('--to', flags.to)!), flags);
    if (flags.json !== true) {
      note('The job is running again from that checkpoint.', command('ampmesh', 'jobs', 'follow', id));
    }
  }).requiredOption(
    '--to <number>',
    'number of the checkpoint (saved state) to resume from. Give 0 to restart from the beginning',
  );
}

export function printJob(job: TaskShown, flags: PersonFlags): void {
  const order = job.input.value as JobOrder | undefined;
  const { by, ...spent } = (job.progress as DetachedProgress | undefined)?.spent ?? { by: [] };
  printTask(job, flags, {
    deadline: job.deadlineAt && showMoment(job.deadlineAt - deliveryMs),
    asked: order?.query ?? job.label,
    budget: order?.budget && describeAmounts(order.budget),
    spent: by.length === 0 ? undefined : describeAmounts(spent),
  });
}

export async function followJob(jobs: Jobs, id: string, flags: PersonFlags): Promise<void> {
  const isJson = flags.json === true;
  const job = await jobs.follow(id, (line) =>
    print(isJson ? json(line) : `${showMoment(line.at).slice(11)}  ${line.who.padEnd(18)} ${line.text}`),
  );
  note(describeTaskState(job), command('ampmesh', 'jobs', job.state === 'done' ? 'result' : 'retry', id));
  if (job.state !== 'done' || job.isDegraded === true) process.exitCode = exitCodes.failure;
}

export async function fetchResult(
  jobs: Jobs,
  id: string,
  flags: Omit<JobsFlags, 'to'>,
  agent: Agent,
): Promise<void> {
  const job = await jobs.show(id);
  if (job.endedAt === undefined) {
    note(`The job is ${describeTaskState(job)}. Waiting for it; it keeps running if you press Ctrl-C.`);
  }
  const result = await fetchAndCache(agent, jobs, id);
  const intent = result.view.goal;
  const outcome = { result, ...(await deliver(agent, result, { intent, out: flags.out })) };
  printOutcome(outcome, intent, flags.json === true);
  process.exitCode = exitCodeOfJob(outcome);
}
