/**
 * Supports plain workers, which only bid, receive an `award` that contains the task, and send a `result`. The requester
 * performs the rest of the contract protocol for them.
 */
import type { Did } from '../../../protocol/brand.ts';
import type { Award, Cfp } from '../../../protocol/contract-net/index.ts';
import { type Agent, watchLiveness } from '../../connection/index.ts';

export interface PlainWorkersInit {
  readonly cfp: Cfp;
  readonly known: readonly Did[];
  /** Called while the winner is connected, in place of its heartbeat. */
  readonly onSign: (winner: Did, fencing: number) => void;
}

const heartbeatsPerLease = 3;

export function createPlainWorkers(agent: Agent, { cfp, known, onSign }: PlainWorkersInit) {
  const plain = new Set(known);
  let holder: Did | undefined;
  let stop = (): void => undefined;

  function sendHeartbeats(winner: Did, fencing: number): () => void {
    let isOnline = false;
    const beat = () => isOnline && onSign(winner, fencing);
    const timer = setInterval(beat, cfp.leaseMs / heartbeatsPerLease);
    const unwatch = watchLiveness(agent, [winner], (event) => {
      isOnline = event.isOnline;
      beat();
    });
    return () => {
      clearInterval(timer);
      unwatch();
    };
  }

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
        stop = sendHeartbeats(winner, fencing);
      }
      return to.filter((did) => !plain.has(did));
    },
    stop: () => stop(),
  };
}
