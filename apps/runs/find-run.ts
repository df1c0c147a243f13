/** Lists the runs that a viewer may see, and finds one by its id or name. The keepers decide what that is. */

import type { Agent } from '../../client/connection/index.ts';
import { QueueLink, runEach } from '../../client/internal.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import { AmpError, type ErrorName, isErrorNamed } from '../../protocol/errors.ts';
import { feedStage, flowsQueue, isBatch, jobsQueue } from '../../protocol/queue/requests.ts';
import type { TaskRecord } from '../../protocol/queue/task-record.ts';
import { readPause, showBatch } from '../batches/read-batch.ts';
import { showShards, showTask } from '../batches/shards/show-shards.ts';
import { runOfShard } from '../batches/shards/stored-shards.ts';
import { openJobs } from '../jobs/detached/open-jobs.ts';
import {
  type CallHistory,
  listRecentCalls,
  listStateQueues,
  readCallHistory,
} from '../workflows/call-history.ts';
import { openFlows } from '../workflows/open-flows.ts';
import {
  nameLargest,
  type RunKind,
  type RunShown,
  type RunSummary,
  runKinds,
  summarizeBatch,
  summarizeCall,
  summarizeJob,
  summarizeSchedule,
  summarizeShards,
  summarizeWorkflow,
} from './summarize-run.ts';

type Owner = QueueInit['owner'];

export interface RunFinderInit {
  /** Further keys to try for a durable call. Without the permission "operate", only a state's key opens its steps. */
  readonly stateKeys?: readonly Owner[] | undefined;
}

const readAtOnce = 16;
/** A run that pauses during the listing would otherwise be missed. */
const listedStates = ['waiting', 'working', 'waiting', 'done', 'dead', 'cancelled'] as const;

const needsRoom = (task: TaskRecord) => readPause(task)?.cause === 'store';

/** Resolves with `undefined` if the keepers refuse with one of these errors. */
async function unless<Value>(
  names: readonly ErrorName[],
  asking: Promise<Value>,
): Promise<Value | undefined> {
  try {
    return await asking;
  } catch (error) {
    if (isErrorNamed(error, ...names)) return undefined;
    throw error;
  }
}

export function openRunFinder(agent: Agent, init: QueueInit & RunFinderInit) {
  const flows = openFlows(agent, init);
  const link = new QueueLink(agent, flowsQueue, init);
  const ownDid = (init.owner ?? agent).did;
  const owners = new Map<string, Owner>();
  /** A workflow's state needs its journal. That of an ended run is read once. */
  let endedWorkflows = new Map<string, RunSummary>();

  /** A task that changes its state meanwhile appears twice, and the later record counts. */
  async function listTasks(queue: string): Promise<readonly TaskRecord[]> {
    const tasks = new Map<string, TaskRecord>();
    for (const state of listedStates) {
      for await (const task of agent.queue(queue, init).list(state)) tasks.set(task.id, task);
    }
    return [...tasks.values()];
  }

  async function listWorkflows(tasks: readonly TaskRecord[]): Promise<readonly RunSummary[]> {
    const summaries: RunSummary[] = [];
    await runEach(tasks, { concurrency: readAtOnce }, async (task) => {
      const known = endedWorkflows.get(task.id);
      if (known !== undefined && known.endedAt === task.endedAt) return void summaries.push(known);
      // The order of a run that its runner gave up may be unreadable.
      const shown =
        task.reason === undefined
          ? await unless(['no-such-task', 'bad-flow'], flows.show(task.id))
          : undefined;
      summaries.push(summarizeWorkflow(task, shown));
    });
    endedWorkflows = new Map(
      summaries.filter(({ endedAt }) => endedAt !== undefined).map((summary) => [summary.id, summary]),
    );
    return summaries;
  }

  /** A shard appears only as a part of its run. */
  async function listBatches(tasks: readonly TaskRecord[]): Promise<readonly RunSummary[]> {
    const summaries: RunSummary[] = [];
    const runs = tasks.filter(({ id }) => runOfShard(id) === undefined);
    await runEach(runs, { concurrency: readAtOnce }, async (task) => {
      if (task.stage !== feedStage) {
        return void summaries.push(
          needsRoom(task) ? nameLargest(summarizeBatch(task), tasks) : summarizeBatch(task),
        );
      }

      const head = await unless(['no-such-task'], showTask(link, task.id));
      if (head !== undefined) summaries.push(summarizeShards(head, await showShards(link, head)));
    });
    return summaries;
  }

  async function listCalls(): Promise<readonly RunSummary[]> {
    const queues = (await unless(['no-right'], listStateQueues(agent, init))) ?? [];
    const calls = await Promise.all(
      queues.map((queue) => listRecentCalls(new QueueLink(agent, queue, init))),
    );
    return calls.flat().map(summarizeCall);
  }

  /** Only operators have schedules. */
  async function listSchedules() {
    return (await unless(['no-right'], agent.queue(flowsQueue, init).stats()))?.schedules ?? [];
  }

  async function list(kinds: readonly RunKind[] = runKinds): Promise<readonly RunSummary[]> {
    const wants = (kind: RunKind) => kinds.includes(kind);
    const tasks = wants('batch') || wants('workflow') ? await listTasks(flowsQueue) : [];
    const { batch = [], workflow = [] } = Object.groupBy(tasks, (task) =>
      isBatch(task) ? 'batch' : 'workflow',
    );

    const lists = await Promise.all([
      wants('batch') ? listBatches(batch) : [],
      wants('workflow') ? listWorkflows(workflow) : [],
      wants('job') ? listTasks(jobsQueue).then((jobs) => jobs.map(summarizeJob)) : [],
      wants('call') ? listCalls() : [],
      wants('schedule') ? listSchedules().then((schedules) => schedules.map(summarizeSchedule)) : [],
    ]);
    return lists.flat().sort((a, b) => b.startedAt - a.startedAt);
  }

  async function readFlowTask(id: string, kinds: readonly RunKind[]): Promise<RunShown | undefined> {
    const task = await unless(['no-such-task'], agent.queue(flowsQueue, init).show(id));
    if (task === undefined || !kinds.includes(isBatch(task) ? 'batch' : 'workflow')) {
      return undefined;
    }

    if (task.stage === feedStage) {
      const batch = await showShards(link, task);
      return { ...summarizeShards(task, batch), batch };
    }
    if (isBatch(task)) {
      const batch = await showBatch(link, task);
      const run = { ...summarizeBatch(task, batch), batch };
      return needsRoom(task) ? nameLargest(run, await listTasks(flowsQueue)) : run;
    }
    const workflow = await flows.show(id);
    return { ...summarizeWorkflow(workflow.task, workflow), workflow };
  }

  async function readJob(id: string): Promise<RunShown | undefined> {
    const job = await unless(['no-such-task'], openJobs(agent, init).show(id));
    return job && { ...summarizeJob(job), job };
  }

  async function readCall(id: string): Promise<RunShown | undefined> {
    const queues = (await unless(['no-right'], listStateQueues(agent, init))) ?? [];
    let found: CallHistory | undefined;

    for (const owner of [init.owner, ...(init.stateKeys ?? [])]) {
      for (const queue of queues) {
        if (found?.hasDetails) break;
        const call = await readCallHistory(new QueueLink(agent, queue, { ...init, owner }), id);
        if (call === undefined || (found !== undefined && !call.hasDetails)) continue;
        if (found === undefined) owners.set(id, owner);
        found = call;
      }
    }
    return found && { ...summarizeCall(found), call: found };
  }

  async function readSchedule(id: string): Promise<RunShown | undefined> {
    const schedule = (await listSchedules()).find(({ name }) => name === id);
    return schedule && { ...summarizeSchedule(schedule), schedule };
  }

  async function read(id: string, kinds: readonly RunKind[]): Promise<RunShown | undefined> {
    if (!/^[\w.:-]{1,128}$/.test(id)) return undefined;
    const wants = (kind: RunKind) => kinds.includes(kind) || undefined;
    const wantsFlowTask = wants('batch') ?? wants('workflow');
    let run = wantsFlowTask && (await readFlowTask(id, kinds));
    run ??= wants('job') && (await readJob(id));
    run ??= wants('call') && (await readCall(id));
    run ??= wants('schedule') && (await readSchedule(id));
    return run;
  }

  async function show(said: string, kinds: readonly RunKind[] = runKinds): Promise<RunShown> {
    const exact = await read(said, kinds);
    if (exact !== undefined) return exact;

    const chosen = chooseRun(await list(kinds), said, ownDid);
    const found = chosen && (await read(chosen.id, [chosen.kind]));
    if (found !== undefined) return found;
    throw new AmpError(
      'AMP-2002',
      `You have no run "${said}", or its history has expired.`,
      { id: said },
      undefined,
      '"ampmesh run list" shows your runs.',
    );
  }

  return {
    list,
    show,
    /** The key that has opened the run. */
    ownerOf: ({ id }: RunShown) => owners.get(id) ?? init.owner,
  };
}

/**
 * A name means the viewer's own run before anybody else's, a batch before its schedule, and an open run before the
 * latest. Otherwise the text is the start of an id.
 * @param runs the latest first
 * @throws AmpError AMP-1502 if several runs fit
 */
export function chooseRun(runs: readonly RunSummary[], said: string, viewer: string): RunSummary | undefined {
  const prefer = (some: readonly RunSummary[], fits: (run: RunSummary) => boolean) =>
    some.some(fits) ? some.filter(fits) : some;
  const named = prefer(
    runs.filter(({ name }) => name === said.replace(/\.ya?ml$/, '')),
    ({ owner }) => owner === viewer,
  );
  const started = prefer(named, ({ kind }) => kind !== 'schedule');
  const open = started.filter(({ endedAt }) => endedAt === undefined);
  const latest = [...Map.groupBy(started, ({ owner }) => owner).values()].map(([run]) => run!);
  // The id of a batch begins with its name, and "night" must not mean "nightly".
  const byId = runs.filter(
    ({ id, kind }) => kind !== 'batch' && kind !== 'schedule' && said !== '' && id.startsWith(said),
  );

  const [found, ...others] = [open, latest, byId].find((some) => some.length > 0) ?? [];
  if (others.length === 0) return found;

  const ids = [found!, ...others].slice(0, 5).map(({ id }) => id);
  throw new AmpError(
    'AMP-1502',
    `"${said}" matches several runs, such as ${ids.join(', ')}.`,
    {},
    undefined,
    'Name one by its id.',
  );
}
