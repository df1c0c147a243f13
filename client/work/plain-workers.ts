/**
 * Workers that know the fields of messages alone: they bid, get an `award` with the task in it, and answer with a
 * `result`. What else a contract asks of its winner, the asker does for them.
 */
import type { Did } from '../../protocol/brand.ts';
import type { Award, Cfp } from '../../protocol/contract-net/index.ts';
import type { Agent } from '../connection/index.ts';
import { watchPresence } from './presence.ts';

export interface PlainWorkersInit {
  readonly cfp: Cfp;
  readonly known: readonly Did[];
  /** The winner is there. */
  readonly onSign: (winner: Did, fencing: number) => void;
}

/** Looked for so many times within one lease. */
const looksPerLease = 3;

export function createPlainWorkers(agent: Agent, { cfp, known, onSign }: PlainWorkersInit) {
  const plain = new Set(known);
  let holder: Did | undefined;
  let stop = (): void => undefined;

  return {
    add(did: Did): readonly Did[] {
      return [...plain.add(did)];
    },
    /** Give the task to its winner, if that is one of them, and take it from the last one. The others remain to be told. */
    award(to: readonly Did[], { task, fencing, winner }: Award): readonly Did[] {
      stop();
      if (holder !== undefined && holder !== winner)
        agent.send({ type: 'cancel', to: holder, task, reason: 'given to another' }).catch(() => undefined);
      holder = plain.has(winner) ? winner : undefined;
      if (holder !== undefined) {
        const { content, endsAt: deadlineAt } = cfp;
        agent
          .send({ type: 'award', to: winner, task, fencing, content, deadlineAt })
          // A worker that this cannot reach sends no sign of life, and loses the work by that.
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
