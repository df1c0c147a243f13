/**
 * A client of `amp.v1.thin` for tests, which checks each call and result of the node against its published schema. It
 * needs no module of Node.js, so that simulated programs can use it too.
 */
import { checkCall, checkResult } from './check-forms.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests read and write arbitrary JSON
export type Frame = Record<string, any>;

/** An error that the node has replied with. */
export class NodeError extends Error {
  readonly code: string;
  readonly facts: Frame;
  readonly data: unknown;

  constructor({ code, message, facts = {}, name = 'Error', data }: Frame) {
    super(message);
    this.code = code;
    this.facts = facts;
    this.name = name;
    this.data = data;
  }
}

export interface HandlerContext {
  readonly frame: Frame;
  /** Aborted by `call_cancel`. */
  readonly signal: AbortSignal;
  /** Calls a method within this handler. */
  readonly call: ThinClient['call'];
  /** Sent with the reply. */
  spent?: Frame;
  state?: Frame;
  deletesState?: boolean;
}

export type ThinHandlers = Readonly<
  Record<string, (value: Frame[string], context: HandlerContext) => unknown>
>;

export class ThinClient {
  readonly welcome = Promise.withResolvers<Frame>();
  /** Every frame of the node. */
  readonly frames: Frame[] = [];
  readonly #send: (text: string) => void;
  readonly #handlers: ThinHandlers;
  readonly #replies = new Map<string, (frame: Frame) => void>();
  readonly #running = new Map<string, AbortController>();
  #count = 0;

  /** @param handlers by method, or by the name of a skill */
  constructor(send: (text: string) => void, handlers: ThinHandlers = {}) {
    this.#send = send;
    this.#handlers = handlers;
  }

  send(frame: Frame): void {
    this.#send(JSON.stringify(frame));
  }

  readonly call = async (method: string, value?: Frame, head: Frame = {}): Promise<Frame[string]> => {
    const id = head.id ?? String(this.#count++);
    const reply = await new Promise<Frame>((resolve) => {
      this.#replies.set(id, resolve);
      this.send({ type: 'call', id, method, value, ...head });
    });

    if (reply.error) throw new NodeError(reply.error);
    checkResult(method, reply.value);
    return reply.value;
  };

  receive(text: string): void {
    const frame: Frame = JSON.parse(text);
    this.frames.push(frame);

    if (frame.type === 'welcome') this.welcome.resolve(frame);
    if (frame.type === 'error') this.welcome.reject(new NodeError(frame));
    if (frame.type === 'call') checkCall(frame);
    if (frame.type === 'call') void this.#handle(frame);
    if (frame.type === 'call_cancel') this.#running.get(frame.id)?.abort(new Error('cancelled'));
    if (frame.type === 'call_reply') this.#replies.get(frame.id)?.(frame);
  }

  async #handle(frame: Frame): Promise<void> {
    const { id } = frame;
    const cancelled = new AbortController();
    const context: HandlerContext = {
      frame,
      signal: cancelled.signal,
      call: (method, value, head) => this.call(method, value, { ...head, within: id }),
    };
    this.#running.set(id, cancelled);

    let outcome: Frame;
    try {
      outcome = { value: await this.#handlers[frame.skill ?? frame.method]?.(frame.value, context) };
    } catch (error) {
      const { message, code, facts, name, data, isFinal } = error as Frame;
      outcome = { error: { message, code, facts, name, data, isFinal } };
    }
    this.#running.delete(id);
    const { spent, state, deletesState } = context;
    this.send({ type: 'call_reply', id, ...outcome, spent, state, deletesState });
  }
}
