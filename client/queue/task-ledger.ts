/** Connects a task's attempt with a ledger at the keepers. `python/ampmesh/queue/task_ledger.py` does the same. */
import type { SendSliceRequest } from '../../protocol/budget/slice-holder.ts';
import { leaseIn, newHolder, type Slice } from '../../protocol/budget/slices.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { QueueLink } from './queue-link.ts';

interface HeldTask {
  readonly id: string;
  readonly attempt: number;
}

/** Its requests wait for the keepers, and throw AMP-2008 once another attempt has the task. */
export function connectLedger(link: QueueLink, { id, attempt }: HeldTask, ledger: string): SendSliceRequest {
  return async (request) => {
    try {
      const terms = { ...request, id, fencing: attempt, ledger };
      const [answer] = (await link.call<Slice>('budget', terms, { timeoutMs: Infinity })).items;
      if ('refused' in answer!) {
        throw new AmpError('AMP-2008', `Task ${id} is no longer leased to this worker.`);
      }
      return answer!;
    } catch (error) {
      if (!(isErrorNamed(error, 'schema') && error.facts.path === 'do')) throw error;

      // During an upgrade, the leader may not know this request yet. The attempt then counts for itself.
      return leaseIn({ spent: {}, holds: {} }, id, newHolder, request, 0);
    }
  };
}
