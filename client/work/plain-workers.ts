/**
 * Supports plain workers, which only bid, receive an `award` that contains the task, and send a `result`. The requester
 * performs the rest of the contract protocol for them.
 */
import type { Did } from '../../protocol/brand.ts';
import type { Award, Cfp } from '../../protocol/contract-net/index.ts';
import type { Agent } from '../connection/index.ts';
import { watchPresence } from './presence.ts';

export interface PlainWorkersInit {
  readonly cfp: Cfp;
  readonly known: readonly Did[];
  /** Called while the winner is connected, in place of its heartbeat. */
  readonly onSign: (winner: Did, fencing: number) => void;
}

/** Presence checks per lease period. */
const looksPerLease = 3;

export function createPlainWorkers(agent: Agent, { cfp, known, onSign }: PlainWorkersInit) {
  const plain = new Set(known);
  let holder: Did | undefined;
  let stop = (): void => undefined;

  return {
    add(did: Did): readonly Did[] {
      return [...plain.add(did)];
    },
    /**
     * Cancels the previous plain holder and sends the task to the winner if it is a plain worker. Returns the agents
     * still to be notified.
     */
    award(to: readonly Did[], { task, fencing, winner }: Award): readonly Did[] {
      stop();
      if (holder !== undefined && holder !== winner)
        agent.send({ type: 'cancel', to: holder, task, reason: 'given to another' }).catch(() => undefined);
      holder = plain.has(winner) ? winner : undefined;
      if (holder !== undefined) {
        const { content, endsAt: deadlineAt } = cfp;
        agent
          .send({ type: 'award', to: winner, task, fencing, content, deadlineAt })
          // If the send fails, the worker produces no heartbeat and its lease expires.
          .catch(() => undefined);
        stop = watchPresence(
          agent,
          winner,
          cfp.leaseMs / looksPerLease,
          (awayMs) => awayMs === 0 && onSign(winner, fencing),
        );
      }
      return to.filter((did) => !plain.has(did));
    },
    stop: () => stop(),
  };
}
