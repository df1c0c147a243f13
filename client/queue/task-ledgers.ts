/** The ledgers at the keepers from which one attempt at a task leases. `Attempt.lease` does the same in Python. */
import type { SendSliceRequest } from '../../protocol/budget/slice-holder.ts';
import { leaseAlone, type Slice } from '../../protocol/budget/slices.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { QueueWith } from '../../protocol/queue/requests.ts';
import type { QueueLink } from './queue-link.ts';

interface HeldTask {
  readonly id: string;
  readonly attempt: number;
}

/** Its requests wait for the keepers, and throw AMP-2008 once another attempt has the task. */
export class TaskLedgers {
  readonly #link: QueueLink;
  readonly #task: HeldTask;

  constructor(link: QueueLink, task: HeldTask) {
    this.#link = link;
    this.#task = task;
  }

  connect(ledger: string): SendSliceRequest {
    return (request) => this.#send({ ...request, ledger });
  }

  /** Removes this task from the ledger before the task itself ends. */
  async leave(ledger: string): Promise<void> {
    await this.#send({ ledger, serial: 0, limit: {}, leaves: true });
  }

  async #send(request: Omit<QueueWith<'budget'>, 'id' | 'fencing'>): Promise<Slice> {
    const { id, attempt } = this.#task;
    try {
      const terms = { ...request, id, fencing: attempt };
      const [answer] = (await this.#link.call<Slice>('budget', terms, { timeoutMs: Infinity })).items;
      if ('refused' in answer!) {
        throw new AmpError('AMP-2008', `Task ${id} is no longer leased to this worker.`);
      }
      return answer!;
    } catch (error) {
      const isUnknownRequest = isErrorNamed(error, 'schema') && error.facts.path === 'do';
      if (!isUnknownRequest) throw error;

      // During an upgrade, the leader may not know this request yet.
      return leaseAlone(request);
    }
  }
}
