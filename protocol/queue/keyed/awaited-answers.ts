/** The long-polling requests of workers whose handlers keep running while a person decides. */
import type { QueueCall } from '../queue-call.ts';
import type { TaskPayload } from '../requests.ts';

interface Awaited {
  readonly call: QueueCall;
  readonly untilMs: number;
  /** Returns the stored answer, which is empty while there is none. */
  read(): TaskPayload;
}

/** Further requests are answered at once, and their workers ask again. */
const awaitedMax = 100_000;

export class AwaitedAnswers {
  readonly #byApproval = new Map<string, Awaited>();
  readonly #reply: (call: QueueCall, answer: TaskPayload) => void;

  constructor(reply: (call: QueueCall, answer: TaskPayload) => void) {
    this.#reply = reply;
  }

  add(approval: string, awaited: Awaited): void {
    if (this.#byApproval.get(approval)?.call.id !== awaited.call.id) this.release(approval);
    this.#byApproval.set(approval, awaited);
    if (awaited.read().value !== undefined || this.#byApproval.size > awaitedMax) this.release(approval);
  }

  release(approval: string): void {
    const awaited = this.#byApproval.get(approval);
    this.#byApproval.delete(approval);
    if (awaited !== undefined) this.#reply(awaited.call, awaited.read());
  }

  tick(atMs: number): void {
    for (const [approval, { untilMs }] of this.#byApproval) if (atMs >= untilMs) this.release(approval);
  }
}
