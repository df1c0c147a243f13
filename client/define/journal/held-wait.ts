/** A wait during which the handler keeps running. The keepers store it like a suspension, so it survives the worker. */

import { isErrorNamed } from '../../../protocol/errors.ts';
import { queueLimits, type TaskPayload } from '../../../protocol/queue/requests.ts';
import type { KeyedTask, QueueLink, SuspendTerms } from '../../queue/index.ts';

const untilAnswered = { timeoutMs: Infinity };

export class HeldWait {
  readonly #link: QueueLink;
  readonly #fenced: { readonly id: string; readonly fencing: number };
  #sending: Promise<unknown> = Promise.resolve();
  #lastSent = '';

  constructor(link: QueueLink, { id, attempt }: KeyedTask) {
    this.#link = link;
    this.#fenced = { id, fencing: attempt };
  }

  /** Tells the leader what the call waits for now. */
  async update({ approvals, calls, pausesDeadline }: SuspendTerms): Promise<void> {
    const tasks = [{ ...this.#fenced, approvals, calls, pausesDeadline, keepsWorker: true }];
    const text = JSON.stringify(tasks);
    if (text === this.#lastSent) return;

    this.#lastSent = text;
    this.#sending = this.#sending.then(() => this.#link.call('suspend', { tasks }, untilAnswered));
    await this.#sending;
  }

  /** Returns the record of a person's answer, or `undefined` if it cannot reach this attempt. */
  async awaitAnswer(answer: string): Promise<string | undefined> {
    const terms = { ...this.#fenced, answer, waitMs: queueLimits.waitMsMax };

    try {
      for (;;) {
        const [record] = (await this.#link.call<TaskPayload>('steps', terms, untilAnswered)).items;
        if (record?.value !== undefined) return String(record.value);
      }
    } catch (error) {
      const hasEnded = isErrorNamed(error, 'lease-ended', 'closed');
      if (hasEnded) return undefined;
      throw error;
    }
  }
}
