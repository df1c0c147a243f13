/**
 * Includes plain workers, which support neither rosters nor heartbeats, in a team. The requester joins as their proxy
 * and sends each its part as an ordinary task.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type Amount, type Ceiling, sumAmounts } from '../../../protocol/budget/amount.ts';
import type { AskerCandidate } from '../../../protocol/coalition/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { toAmount } from '../../../protocol/work/index.ts';
import type { Agent, TeamContent } from '../../connection/index.ts';
import { endOfError, makeId, trackWork } from '../../connection/index.ts';
import { onceGone, requestTask } from '../../work/index.ts';
import { kindOfSkill } from '../bidder-health.ts';
import type { ItemWork } from './team-seat.ts';

export interface Hired {
  /** The plain agents for each skill, the best first. */
  readonly workers: Readonly<Record<string, readonly Did[]>>;
  /** The sum of the best bidders' costs. */
  readonly grant: Amount;
}

/** Builds a candidate for the requester that covers all plain bidders' skills. It is the last choice as coordinator. */
export function hirePlain(
  self: Did,
  plain: readonly AskerCandidate[],
  budget: Ceiling,
): { readonly hired: Hired; readonly candidate: AskerCandidate } | undefined {
  if (plain.length === 0) return undefined;
  const skills = [...new Set(plain.flatMap((one) => Object.keys(one.qualities)))];
  const ranked = skills.map((skill) => {
    const able = plain.filter((one) => skill in one.qualities);
    return { skill, able: able.sort((a, b) => b.qualities[skill]! - a.qualities[skill]!) };
  });
  const best = [...new Set(ranked.map(({ able }) => able[0]!))];
  const cost = sumAmounts(best.map((one) => one.cost));
  // A bid's time estimate limits the work only if the team has a time budget.
  const grant = budget.timeMs === undefined ? { ...cost, timeMs: 0 } : cost;
  const workers = Object.fromEntries(ranked.map(({ skill, able }) => [skill, able.map((one) => one.agent)]));
  const qualities = Object.fromEntries(ranked.map(({ skill, able }) => [skill, able[0]!.qualities[skill]!]));
  const standing = { context: 0, reputation: 0, bonus: 0 };
  return { hired: { workers, grant }, candidate: { agent: self, cost: grant, qualities, ...standing } };
}

export interface WorkersInit {
  readonly itemMs: number;
  /** A worker that is offline for this long loses its part, in ms. */
  readonly leaseMs: number;
  readonly replaceWhen?: 'suspect' | 'lost' | undefined;
  promisedMsOf(worker: Did): number | undefined;
  readonly onStart: (skill: string, worker: Did) => void;
  readonly onDone: (task: MessageId, worker: Did) => void;
}

/**
 * Creates the proxy's work function: it gives each item to the best worker for the skill, and to the next if that one
 * fails.
 */
export function giveToWorkers(
  agent: Agent,
  { workers }: Hired,
  { itemMs, leaseMs, replaceWhen, promisedMsOf, onStart, onDone }: WorkersInit,
) {
  async function give(worker: Did, item: ItemWork): Promise<TeamContent> {
    const away = new AbortController();
    const isLast = workers[item.skill]?.at(-1) === worker;
    const unwatch = onceGone(
      agent,
      { did: worker, awayMs: leaseMs, endsOn: isLast ? 'lost' : replaceWhen },
      (reason) =>
        away.abort(new AmpError('AMP-1408', `The worker disconnected: ${reason}.`, { agent: worker })),
    );
    onStart(item.skill, worker);
    const task = makeId();
    const end = trackWork(agent, {
      kind: kindOfSkill(item.skill),
      worker,
      task,
      promisedMs: promisedMsOf(worker),
    });
    try {
      const { goal, content = goal, revise, signal } = item;
      const { content: result, spent } = await requestTask(
        agent,
        worker,
        revise === undefined ? content : { content, revise },
        { task, skill: item.skill, deadlineMs: itemMs, signal: AbortSignal.any([signal, away.signal]) },
      );
      end('done');
      item.keep(result);
      item.spend(toAmount(spent));
      onDone(item.task, worker);
      return result;
    } catch (error) {
      end(endOfError(error));
      throw error;
    } finally {
      unwatch();
    }
  }

  return async (item: ItemWork): Promise<TeamContent> => {
    let failure: unknown = new AmpError('AMP-1407', `Nobody was hired for ${item.skill}.`);
    for (const worker of workers[item.skill] ?? []) {
      item.signal.throwIfAborted();
      try {
        return await give(worker, item);
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  };
}
