/** Checks a run of shards and stores its head, or finds the run that the same command has started. */
import { createHash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import {
  checkOptions,
  makeId,
  openUntypedCaller,
  QueueLink,
  type SkillContract,
} from '../../client/internal.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { environmentOf } from '../../protocol/identity/environment.ts';
import { feedStage, flowsQueue } from '../../protocol/queue/requests.ts';
import type { TaskShown } from '../../protocol/queue/task-record.ts';
import { readHead, showTask } from '../batches/shards/show-shards.ts';
import { firstFeedState, type ShardedOrder } from '../batches/shards/stored-shards.ts';
import {
  batchShape,
  checkCount,
  checkTakesKeys,
  concurrencyDefault,
  idOfBatch,
  type StartBatchInit,
  signMandates,
} from '../batches/start-batch.ts';
import { batchFormat, batchLimits, hasEffects, readWish } from '../batches/stored-batch.ts';
import {
  describeFile,
  hasShardFiles,
  type InputFile,
  type ReadTerms,
  type RunPlan,
  readPlan,
  refuseChange,
  requireUnchanged,
  writePlan,
} from './run-folder.ts';
import { readShards } from './shard-reader.ts';

export interface ShardedRunInit
  extends Pick<StartBatchInit, 'name' | 'budget' | 'concurrency' | 'timeoutMs'> {
  readonly files: readonly string[];
  /** The folder for the results. The folder belongs to one run, so it can also serve as the run's name. */
  readonly folder: string;
  readonly terms?: ReadTerms | undefined;
  readonly skipNull?: boolean | undefined;
  /** Gets a sentence for everything that the first shard leaves out. */
  onNote(note: string): void;
}

interface Start extends ShardedRunInit {
  readonly id: string;
  readonly environment: string;
  readonly skill: SkillContract;
  readonly terms: ReadTerms;
}

const startShape = { ...batchShape, shardSize: z.int().min(1).max(batchLimits.inputsMax).optional() };

/**
 * Starts nothing until a feeder has the run.
 * @throws AmpError AMP-1502 for a bad row in the first shard or a changed file, AMP-2004 if the name or folder has another run
 */
export async function startShardedRun(
  agent: Agent,
  queueInit: QueueInit,
  skill: SkillContract,
  init: ShardedRunInit,
): Promise<{ readonly id: string; readonly isNew: boolean }> {
  const { name, budget, concurrency, timeoutMs, terms = {} } = init;
  const { repeat = 1, shardSize } = terms;
  checkOptions('A batch', { name, budget, concurrency, timeoutMs, repeat, shardSize }, startShape);
  checkCount(repeat);
  if (terms.key !== undefined) checkTakesKeys(skill, repeat);

  const link = new QueueLink(agent, flowsQueue, queueInit);
  const folder = resolve(init.folder);
  const plan = readPlan(folder);
  const ownId = idOfBatch(name ?? makeId().slice(-8), (queueInit.owner ?? agent).did);
  const id = name === undefined && plan !== undefined ? plan.run : ownId;
  const files = init.files.map((path) => resolve(path));
  const start = { ...init, id, skill, terms, folder, files, environment: environmentOf(agent.name) };

  const earlier = await findTask(link, id);
  if (earlier !== undefined) {
    await continueRun(link, earlier, plan, start);
    return { id, isNew: false };
  }

  if (hasShardFiles(folder) || (plan !== undefined && (await findTask(link, plan.run)) !== undefined)) {
    throw refuse(
      `${folder} belongs to ${plan ? `the run ${plan.run}` : 'another run'}.`,
      'Choose another folder.',
    );
  }
  await addHead(agent, link, await makePlan(start), start);
  return { id, isNew: true };
}

const refuse = (what: string, todo: string) =>
  new AmpError('AMP-2004', `${what} Nothing was started.`, {}, undefined, todo);

async function findTask(link: QueueLink, id: string): Promise<TaskShown | undefined> {
  try {
    return await showTask(link, id);
  } catch (error) {
    if (isErrorNamed(error, 'no-such-task')) return undefined;
    throw error;
  }
}

async function makePlan({ id, skill, terms, files: paths, folder, onNote }: Start): Promise<RunPlan> {
  const files: InputFile[] = [];
  for (const path of paths) files.push(await describeFile(path));

  // Two equal commands that start at once write the same plan.
  const content = { run: id, skill: { name: skill.name, schemas: skill.schemas }, terms, files };
  const plan = { id: createHash('sha256').update(JSON.stringify(content)).digest('base64url'), ...content };
  for await (const { inputs } of readShards(plan, firstFeedState, onNote)) {
    checkCount(inputs.length);
    break;
  }

  mkdirSync(folder, { recursive: true });
  writePlan(folder, plan);
  return plan;
}

async function addHead(agent: Agent, link: QueueLink, plan: RunPlan, start: Start): Promise<void> {
  const { id, name, skill, environment, concurrency, budget, timeoutMs, folder, skipNull } = start;
  const order: ShardedOrder = {
    format: batchFormat,
    skill: skill.name,
    concurrency: concurrency ?? concurrencyDefault,
    grows: concurrency === undefined || undefined,
    isNamed: name !== undefined,
    hasEffects: hasEffects(skill),
    mandates: await signMandates(openUntypedCaller(agent, { hint: () => undefined }), skill),
    machine: hostname(),
    plan: plan.id,
    environment,
    budget,
    timeoutMs,
    folder,
    skipNull,
  };

  const label = `${countOf(plan.files.length, 'file')} for the skill ${skill.name}${environment && `~${environment}`}`;
  await link.call('add', { tasks: [{ id, label, stage: feedStage, ...(await link.pack(order)) }] });
}

async function continueRun(link: QueueLink, task: TaskShown, plan: RunPlan | undefined, start: Start) {
  const { id } = task;
  if (task.stage !== feedStage) throw refuse(`The batch ${id} has no folder.`, 'Give this one another name.');

  const { order, state } = await readHead(link, task);
  if (order.folder !== start.folder || plan?.id !== order.plan) {
    throw refuse(
      `The run ${id} needs its folder ${order.folder} on ${order.machine}.`,
      'Give this one another name.',
    );
  }
  const identify = (name: string, terms: ReadTerms, { environment, skipNull }: Start | ShardedOrder) =>
    JSON.stringify([
      name,
      environment,
      skipNull === true,
      Object.entries(terms)
        .filter(([, value]) => value !== undefined)
        .sort(),
    ]);
  if (identify(order.skill, plan.terms, order) !== identify(start.skill.name, start.terms, start)) {
    throw refuse(
      `The run ${id} has another skill or environment, or other options.`,
      'Give this one another name and folder.',
    );
  }

  const planned = new Set(plan.files.map(({ path }) => path));
  const [added] = new Set(start.files).difference(planned);
  const [removed] = planned.difference(new Set(start.files));
  if (added !== undefined) throw refuseChange(added, 'has been added');
  if (removed !== undefined) throw refuseChange(removed, 'has been removed');
  for (const file of plan.files) {
    if (file.path !== state.problem?.path) await requireUnchanged(file);
  }

  // Without a note, this repeats no input that has failed.
  const hasStopped = task.endedAt !== undefined && state.problem !== undefined;
  if (hasStopped && !readWish(task.notes ?? [], {}).isCancelled) await link.call('retry', { id });
}
