/** An agent's open requests to its node. They wait for a node that is frozen, and those that are safe to repeat outlast its restart. */
import { AmpError } from '../../protocol/errors.ts';
import type { Connection } from './connection.ts';

type Reply = Record<string, unknown>;
export type NodeRequest = { readonly type: string } & Record<string, unknown>;

interface OpenRequest extends PromiseWithResolvers<Reply> {
  readonly message: NodeRequest;
}

/** These change nothing, or replace themselves. */
const repeatableTypes = ['query', 'sense', 'rate_work'];
/** The senders of these have their own deadline, and repeat them or go on without them. */
const timedTypes = ['queue', 'call_drain'];
const answerTimeoutMs = 15_000;
/** While the node is away, further requests fail. */
const waitingMax = 10_000;

export class NodeRequests {
  readonly #send: Connection['send'];
  readonly #open = new Map<string, OpenRequest>();
  #count = 0;

  constructor(send: Connection['send']) {
    this.#send = send;
  }

  async ask(given: NodeRequest): Promise<Reply> {
    const request = `q${++this.#count}`;
    const message = { ...given, request };
    const isSent = this.#send(message, true);
    const open = { ...Promise.withResolvers<Reply>(), message };
    this.#open.set(request, open);

    const mayWait = isSent || (repeatableTypes.includes(message.type) && this.#open.size <= waitingMax);
    const fail = (why: string) => open.reject(describeSilence(message, why));
    let timer: ReturnType<typeof setTimeout> | undefined;
    if (!mayWait) {
      timer = setTimeout(fail, 0, 'because it is not connected');
    } else if (timedTypes.includes(message.type)) {
      timer = setTimeout(fail, answerTimeoutMs, `within ${answerTimeoutMs} ms`);
    }

    return open.promise.finally(() => {
      clearTimeout(timer);
      this.#open.delete(request);
    });
  }

  find(request: unknown): PromiseWithResolvers<Reply> | undefined {
    return this.#open.get(String(request));
  }

  noteDown(): void {
    for (const { message, reject } of this.#open.values()) {
      if (!repeatableTypes.includes(message.type)) {
        reject(describeSilence(message, 'before the connection broke'));
      }
    }
  }

  noteUp(): void {
    for (const { message } of this.#open.values()) {
      if (repeatableTypes.includes(message.type)) this.#send(message);
    }
  }

  end(error: AmpError): void {
    for (const { reject } of this.#open.values()) reject(error);
  }
}

function describeSilence({ type }: NodeRequest, why: string): AmpError {
  return new AmpError('AMP-1505', `The node did not answer "${type}" ${why}.`, { cause: { fault: 'mesh' } });
}
