/** One task, whoever fails: tried again with growing pauses, at another agent where there is one, and last at a fallback. */
import { ExponentialBackoff, handleWhen, retry } from 'cockatiel';
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { needing } from '../../protocol/own-marks.ts';
import { Breakers } from '../../protocol/work/index.ts';
import type { Agent } from '../connection/index.ts';
import { type FanOutTargets, findCapable } from './fan-out.ts';
import { newTaskId, type RequestTaskInit, requestTask, type TaskContent, type TaskResult } from './tasks.ts';

export interface GetDoneInit extends Omit<RequestTaskInit, 'fencing'> {
  /** `deadlineMs` holds for each. @default 3 */
  readonly tries?: number;
  /** About the first pause, ms; later ones grow, all with jitter. @default 500 */
  readonly pauseMs?: number;
  /** Gets one try when the others have failed. */
  readonly fallback?: FanOutTargets;
}

export interface DoneTask extends TaskResult {
  /** It is the fallback's. */
  readonly isDegraded: boolean;
  /** What went wrong before. */
  readonly errors: readonly string[];
}

const breakers = new WeakMap<Agent, Breakers>();
const othersFaults: readonly string[] = ['AMP-1406', 'AMP-1407', 'AMP-1408', 'AMP-1505'];
/** How long `agent serve` has to start somebody, when nobody is found. Judgement. */
const supplyMs = 10_000;
const lookMs = 250;

/** @throws AmpError of the last try, with each try's error in `facts.errors`; AMP-2009 when all breakers are open. */
export async function getDone(
  agent: Agent,
  by: FanOutTargets,
  content: TaskContent,
  init: GetDoneInit = {},
): Promise<DoneTask> {
  const { tries = 3, pauseMs = 500, fallback, task = newTaskId(), ...rest } = init;
  const breaker = breakers.get(agent) ?? new Breakers();
  breakers.set(agent, breaker);
  const tried: Did[] = [];
  const errors: string[] = [];

  async function tryOnce(targets: FanOutTargets, isDegraded: boolean): Promise<DoneTask> {
    let to: Did | undefined;
    try {
      const found = await findOrCall(agent, targets, errors.length === 0 || isDegraded, init.signal);
      const closed = found.filter((did) => !breaker.isOpen(agent.did, did, Date.now()));
      [to] = closed.sort((a, b) => tried.lastIndexOf(a) - tried.lastIndexOf(b));
      if (to === undefined) throw new AmpError('AMP-2009', `${found.join(', ')} failed five times in a row.`);
      const result = await requestTask(agent, to, content, { ...rest, task, fencing: tried.push(to) });
      breaker.note(agent.did, to, false, Date.now());
      return { ...result, isDegraded, errors };
    } catch (error) {
      if (!(error instanceof AmpError) || init.signal?.aborted === true) throw error;
      // Who is busy has not failed.
      if (to !== undefined && isOthersFault(error) && error.facts.type !== 'decline')
        breaker.note(agent.did, to, true, Date.now());
      errors.push(error.what);
      throw new AmpError(error.code, error.what, { ...error.facts, errors }, error);
    }
  }

  const backoff = new ExponentialBackoff({ initialDelay: pauseMs });
  try {
    return await retry(handleWhen(isOthersFault), { maxAttempts: tries - 1, backoff }).execute(
      () => tryOnce(by, false),
      init.signal,
    );
  } catch (error) {
    if (fallback === undefined || init.signal?.aborted === true) throw error;
    return tryOnce(fallback, true);
  }
}

function isOthersFault(error: unknown): boolean {
  return error instanceof AmpError && othersFaults.includes(error.code);
}

async function findOrCall(
  agent: Agent,
  targets: FanOutTargets,
  mayCall: boolean,
  signal: AbortSignal | undefined,
): Promise<readonly Did[]> {
  if (!('capability' in targets)) {
    if (targets.length === 0) throw new AmpError('AMP-1502', 'There is no agent to give the task to.');
    return targets;
  }
  const find = () => findCapable(agent, { count: 8, min: 0.3, ...targets });
  let found = await find();
  if (found.length === 0 && mayCall) {
    await agent.broadcast(targets.capability, needing(targets.needs));
    for (
      const untilMs = Date.now() + supplyMs;
      found.length === 0 && Date.now() < untilMs;
      found = await find()
    ) {
      signal?.throwIfAborted();
      await new Promise((resolve) => setTimeout(resolve, lookMs));
    }
  }
  if (found.length === 0) throw new AmpError('AMP-1406', `No agent is found for "${targets.capability}".`);
  return found;
}
