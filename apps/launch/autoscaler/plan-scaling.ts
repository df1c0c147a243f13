/**
 * The autoscaler's decisions, as pure functions. All autoscalers receive the same status reports, so they agree without
 * a leader.
 */
import * as z from 'zod';
import { compareText } from '../../../protocol/bytes.ts';
import * as f from '../../../protocol/message-fields.ts';
import type { ScalingFile } from './scaling-file.ts';

/** One host's status report for one kind of agent. */
export const poolStatusSchema = z.object({
  name: z.string(),
  running: f.count,
  /** The number of running agents that have been idle long enough to be stopped. */
  idle: f.count,
  /** The number of tasks and jobs that these agents are working on. */
  open: f.count,
  /** The free share of the host's scarcest resource, or 0 if no further agent fits. */
  room: f.share,
});
export type PoolStatus = z.infer<typeof poolStatusSchema> & { readonly supplier: string };

/** A host that has been silent this long is considered gone, along with its agents. */
export const goneMs = 16_000;

type HostRoom = Pick<PoolStatus, 'room' | 'running'>;

/** Orders hosts by the room that one more agent would have, the most first. */
export function compareRoom(a: HostRoom, b: HostRoom): number {
  return b.room / (1 + b.running) - a.room / (1 + a.running);
}

export interface ScalingFacts {
  readonly self: string;
  readonly stocks: readonly PoolStatus[];
  readonly serve: Pick<ScalingFile['serve'], 'min' | 'max' | 'backlog'>;
  readonly isNeeded: boolean;
  /** The number of due tasks in the agent's queue. */
  readonly queued: number;
}

/**
 * Plans scaling. `place` is set if another agent is needed, and is the number of hosts that are better placed to start
 * it.
 */
export function planScaling({ self, stocks, serve, isNeeded, queued }: ScalingFacts): {
  place?: number;
  stop?: 'idle' | 'any';
} {
  const sum = (what: 'running' | 'open') => stocks.reduce((all, stock) => all + stock[what], 0);
  const wanted = Math.min(
    serve.max,
    Math.max(serve.min, Number(isNeeded), Math.ceil((sum('open') + queued) / serve.backlog)),
  );
  const ordered = stocks.toSorted((a, b) => compareRoom(a, b) || compareText(a.supplier, b.supplier));
  if (sum('running') < wanted) {
    const place = ordered
      .filter(({ room: capacity }) => capacity > 0)
      .findIndex(({ supplier }) => supplier === self);
    return place < 0 ? {} : { place };
  }
  const stop = sum('running') > serve.max ? 'any' : 'idle';
  const fullest = ordered.findLast(({ idle, running }) => (stop === 'any' ? running : idle) > 0);
  return sum('running') > wanted && fullest?.supplier === self ? { stop } : {};
}

export interface VersionTally {
  done: number;
  failed: number;
}

/**
 * Significance level for deciding that a new version fails more than the old version. The level is small because
 * the test is repeated after every task.
 */
const significanceLevel = 0.005;
/** The failure rate that is tolerated in any version. */
const failureShareMin = 0.05;

export function judgeVersion(
  old: VersionTally,
  fresh: VersionTally,
  trialCount: number,
): 'worse' | 'good' | undefined {
  const count = fresh.done + fresh.failed;
  const share = Math.max(failureShareMin, old.failed / (old.done + old.failed + 1));
  // The binomial chance of fewer failures than the new version had.
  let fewer = 0;
  for (let k = 0, log = count * Math.log(1 - share); k < fresh.failed; k++) {
    fewer += Math.exp(log);
    log += Math.log(((count - k) / (k + 1)) * (share / (1 - share)));
  }
  if (fresh.failed >= 3 && 1 - fewer < significanceLevel) return 'worse';
  return count >= trialCount ? 'good' : undefined;
}
