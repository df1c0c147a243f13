/** Sends the steps of one handler's run to its listener. They are provisional, so they never slow or fail the work. */
import type { ListenerAddress } from '../../protocol/calls/index.ts';
import { type Agent, makeId, waitFor, within } from '../connection/index.ts';
import { type Report, type RunStep, sendUp } from './listen.ts';

/** A person sees 20 updates a second as fluent, and each update costs a call. */
const gatherMs = 50;
/** A result waits no longer for the events before it. */
const flushMs = 1_000;
/** The characters that may wait for a slow listener. */
const pendingLengthMax = 1024 * 1024;

export class RunReporter {
  readonly id: string;
  readonly #agent: Agent;
  readonly #listener: ListenerAddress;
  readonly #run: Report['run'];
  #pending: RunStep[] = [];
  #pendingLength = 0;
  /** The messages that have lost a piece, and therefore end as void. */
  readonly #broken = new Set<string>();
  #sending: Promise<void> | undefined;
  #hurry: (() => void) | undefined;
  #flushCount = 0;
  #isClosed = false;
  #partial: { readonly message: string; readonly text: string } | undefined;
  /** The latest text of `showPartial`, until it is compared with `#partial`. */
  #nextPartial: string | undefined;

  constructor(agent: Agent, listener: ListenerAddress, run: Omit<Report['run'], 'parent'>) {
    this.id = run.id;
    this.#agent = agent;
    this.#listener = listener;
    this.#run = { ...run, parent: listener.run };
  }

  add(step: RunStep): void {
    if (this.#isClosed) return;

    if (step.type !== 'text') this.#takePartial();
    this.#append(step);
    this.#sending ??= this.#drain();
  }

  #append(step: RunStep): void {
    const length = measure(step);
    if (length > 0 && this.#pendingLength > pendingLengthMax) return this.#lose([step]);
    this.#pendingLength += length;

    const last = this.#pending.at(-1);
    if (step.type === 'text' && last?.type === 'text' && last.message === step.message) {
      last.delta += step.delta;
    } else {
      this.#pending.push({ ...step });
    }
  }

  /** Shows the whole text so far. A text that does not continue the previous text replaces it. */
  showPartial(text: string): void {
    if (this.#isClosed) return;

    this.#nextPartial = text;
    // Start the drain a tick later. With no steps to send, it would otherwise end before `#sending` is
    // assigned.
    this.#sending ??= Promise.resolve().then(() => this.#drain());
  }

  /** A comparison reads the whole text, so it happens once for each report, and not for each piece. */
  #takePartial(): void {
    const text = this.#nextPartial;
    this.#nextPartial = undefined;
    if (text === undefined) return;

    if (!text.startsWith(this.#partial?.text ?? '')) this.#endPartial(true);

    const { message = makeId(), text: shown = '' } = this.#partial ?? {};
    this.#partial = { message, text };
    if (text !== shown) this.#append({ type: 'text', message, delta: text.slice(shown.length) });
  }

  /** Without `end`, another attempt continues the run. */
  async close(end?: { readonly error?: string }): Promise<void> {
    if (end !== undefined) {
      this.#takePartial();
      this.#endPartial(end.error !== undefined);
      this.add({ type: 'end', ...end });
    }

    this.#isClosed = true;
    await this.flush();
  }

  /** Resolves when the listener has all steps, or after a second. */
  async flush(): Promise<void> {
    if (this.#sending === undefined) return;

    this.#flushCount++;
    this.#hurry?.();
    await within(this.#sending, flushMs);
    this.#flushCount--;
  }

  #endPartial(isVoid: boolean): void {
    if (this.#partial !== undefined) {
      this.#append({ type: 'text-end', message: this.#partial.message, isVoid });
    }
    this.#partial = undefined;
  }

  /** One call is under way at a time, and takes all steps that have gathered. */
  async #drain(): Promise<void> {
    const { signal } = new AbortController();

    for (this.#takePartial(); this.#pending.length > 0; this.#takePartial()) {
      const steps = this.#pending.map((step) => this.#markIfBroken(step));
      this.#pending = [];
      this.#pendingLength = 0;

      const { state } = await sendUp(
        this.#agent,
        this.#listener,
        { report: { run: this.#run, steps } },
        signal,
      );
      if (state !== 'open') this.#lose(steps);
      if (state === 'closed') {
        this.#isClosed = true;
        break;
      }
      if (this.#flushCount === 0) await this.#gather();
    }
    this.#sending = undefined;
  }

  #gather(): Promise<unknown> {
    return waitFor<undefined>({ timeoutMs: gatherMs }, (resolve) => {
      this.#hurry = () => resolve(undefined);
      return [];
    });
  }

  #lose(steps: readonly RunStep[]): void {
    for (const step of steps) if (step.type === 'text') this.#broken.add(step.message);
  }

  #markIfBroken(step: RunStep): RunStep {
    return step.type === 'text-end' && this.#broken.delete(step.message) ? { ...step, isVoid: true } : step;
  }
}

function measure(step: RunStep): number {
  if (step.type === 'text') return step.delta.length;
  if (step.type === 'tool') return step.input.length + step.name.length;
  return step.type === 'tool-result' ? step.content.length : 0;
}
