/**
 * Runs SQL in a process of its own, so that no query can block its host or exhaust its memory. All sources of this process
 * share it. It starts on demand, runs one order at a time, and ends when it is idle. A second one runs beside a long order.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { indexing } from '../../../node/internal.ts';
import { cpuBudget } from '../scan/cpu-budget.ts';
import { chooseScratchRoot } from './scratch-space.ts';
import { SqlTurns } from './sql-turns.ts';
import type { SqlTasks } from './sql-worker.ts';

const idleMs = 60_000;

const turns = new SqlTurns();
const workers = new Set<ChildProcess>();
let idleWorker: ChildProcess | undefined;
let idleTimer: NodeJS.Timeout | undefined;

export interface SqlLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

type Reply = ({ result: unknown } | { problem: string }) & { cpuMs: number };
type Order<Task extends keyof SqlTasks> = Omit<Parameters<SqlTasks[Task]>[0], 'scratch'>;
type Result<Task extends keyof SqlTasks> = Awaited<ReturnType<SqlTasks[Task]>>;

/** `timeoutMs` applies to the wait, and again to the work. @throws Error whose message the asker may read */
export async function runSql<Task extends keyof SqlTasks>(
  task: Task,
  order: Order<Task>,
  limits: SqlLimits,
): Promise<Result<Task>> {
  const query = (order as Partial<Order<'query'>>).request?.sql ?? order;
  for (let wasDisplaced = false; ; wasDisplaced = true) {
    const turn = await withDeadline(limits, (signal) => turns.enter(query, wasDisplaced, signal)).catch(
      (cause) => {
        throw new Error('it is busy with other queries', { cause });
      },
    );
    const signal = AbortSignal.any([turn.displaced, ...(limits.signal ? [limits.signal] : [])]);

    try {
      const refusal = cpuBudget.findRefusal('long');
      if (refusal !== undefined) throw new Error(refusal);
      return (await runInScratch(
        { ...order, task, sharesCache: turn.isSecond },
        { ...limits, signal },
      )) as Result<Task>;
    } catch (error) {
      if (!turn.displaced.aborted) throw error;
    } finally {
      turn.leave();
    }
  }
}

/** The process id of the oldest worker, if one runs. */
export const readSqlProcessId = () => [...workers][0]?.pid;

export async function stopSqlProcess(): Promise<void> {
  await Promise.all([...workers].map(stop));
}

async function stop(worker: ChildProcess): Promise<void> {
  workers.delete(worker);
  if (idleWorker === worker) idleWorker = undefined;
  worker.ref();
  if (worker.kill('SIGKILL')) await once(worker, 'exit');
}

async function runInScratch(order: object, limits: SqlLimits): Promise<unknown> {
  const scratch = await mkdtemp(join(chooseScratchRoot(), 'ampmesh-table-'));
  try {
    const startMs = performance.now();
    const reply = await withDeadline(limits, (signal) => send({ ...order, scratch }, signal));
    cpuBudget.charge(reply?.cpuMs ?? performance.now() - startMs);
    if (reply === undefined) {
      throw new Error(
        `the query was stopped: it may take ${Math.round(limits.timeoutMs / 1_000)} s and 1 GB`,
      );
    }
    if ('problem' in reply) throw new Error(reply.problem.replaceAll(scratch, ''));
    return reply.result;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Resolves with `undefined` if the worker has ended, or had to be stopped. */
async function send(order: object, signal: AbortSignal) {
  clearTimeout(idleTimer);
  const child = idleWorker?.connected ? idleWorker : start();
  idleWorker = undefined;
  const { promise, resolve } = Promise.withResolvers<Reply | undefined>();
  const giveUp = () => resolve(undefined);

  signal.addEventListener('abort', giveUp);
  child.once('message', resolve).once('exit', giveUp).once('error', giveUp);
  if (signal.aborted) giveUp();
  else child.send(order, (error) => error && giveUp());
  const reply = await promise;
  child.off('message', resolve).off('exit', giveUp).off('error', giveUp);

  child.channel?.unref();
  if (reply === undefined || idleWorker !== undefined) await stop(child);
  else {
    idleWorker = child;
    idleTimer = setTimeout(stop, idleMs, child).unref();
  }
  return reply;
}

function start(): ChildProcess {
  const { NODE_COMPILE_CACHE = join(tmpdir(), 'node-compile-cache'), TZ, PATH, HOME } = process.env;
  const program = new URL(`./sql-worker${extname(import.meta.url)}`, import.meta.url);
  const child = fork(program, indexing.isLowPriority ? ['background'] : [], {
    // The child process gets none of the service's secrets. Readers need the zone, and find programs such as
    // git.
    env: { NODE_COMPILE_CACHE, TZ, PATH, HOME },
    execArgv: ['--v8-pool-size=1'],
    serialization: 'advanced',
    stdio: 'ignore',
  });
  child.once('exit', () => workers.delete(child)).unref();
  workers.add(child);
  return child;
}

/** The timer also keeps this process alive while it waits for the worker. */
async function withDeadline<Value>(
  { timeoutMs, signal }: SqlLimits,
  act: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), timeoutMs);
  try {
    return await act(signal === undefined ? late.signal : AbortSignal.any([late.signal, signal]));
  } finally {
    clearTimeout(timer);
  }
}
