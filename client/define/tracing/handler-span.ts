/** The span `invoke_agent` of a handler. `python/ampmesh/define/tracing/handler_span.py` does the same. */
import { readTraceContext } from '../../../protocol/calls/index.ts';
import { CallRefusal, type TextConsent } from '../../calls/index.ts';
import { type Attributes, hasSdk, sampleAsRoot } from './sdk.ts';
import { Span, type SpanInit } from './span.ts';

export interface TracedHandler {
  /** A skill, or a field of the agent such as `onBid`. */
  readonly name: string;
  readonly input?: unknown;
  readonly attributes?: Attributes;
}

interface HandlerSpanInit {
  readonly parent: string | undefined;
  readonly consent: TextConsent | undefined;
  /** Ends the span of a handler that ignores its cancellation. */
  readonly signal: AbortSignal;
}

/** A viewer gets a span only at its end. So a handler that takes this long leaves a sign, which is exported at once. */
const slowMs = 10_000;

export function openHandlerSpan(agent: string, handler: TracedHandler, init: HandlerSpanInit) {
  return hasSdk() ? new HandlerSpan(agent, handler, init) : undefined;
}

/** Returns the `traceparent` of the caller's span. That of the call itself exists only if a node exports it. */
export function findCallerSpan(call: {
  readonly trace?: string | undefined;
  readonly parentSpan?: string | undefined;
}): string | undefined {
  const { traceparent: trace } = readTraceContext({ traceparent: call.trace });
  const { parentSpan = '' } = call;
  if (trace === undefined) return undefined;
  if (!/^[0-9a-f]{16}$/.test(parentSpan)) return sampleAsRoot(trace, 'invoke_agent');
  return `${trace.slice(0, 36)}${parentSpan}${trace.slice(52)}`;
}

class HandlerSpan extends Span {
  readonly #signal: AbortSignal;
  readonly #timer: ReturnType<typeof setTimeout>;
  readonly #isBid: boolean;

  constructor(agent: string, { name, input, attributes }: TracedHandler, init: HandlerSpanInit) {
    const names = { 'gen_ai.agent.name': agent, 'ampmesh.handler': name };
    const version = globalThis.process?.env?.AMPMESH_AGENT_VERSION;
    super({
      ...init,
      name: `invoke_agent ${agent} ${name}`,
      attributes: {
        'gen_ai.operation.name': 'invoke_agent',
        'gen_ai.agent.version': version,
        ...names,
        ...attributes,
      },
    });
    this.show({ 'input.value': input });

    const sign = { name: `still running: ${agent} ${name}`, attributes: names, consent: init.consent };
    this.#timer = setTimeout(() => leaveSign({ ...sign, parent: this.traceparent }, input), slowMs);
    this.#isBid = name === 'onBid';
    this.#signal = init.signal;
    this.#signal.addEventListener('abort', this.#cancel);
  }

  /** A requester that has enough cancels its bids and ballots, which is no error. */
  readonly #cancel = () => {
    const { reason } = this.#signal;
    this.set({ 'ampmesh.cancelled': true });
    if (reason instanceof CallRefusal && !this.#isBid) this.fail(reason);
    this.end();
  };

  override end(): void {
    clearTimeout(this.#timer);
    this.#signal.removeEventListener('abort', this.#cancel);
    super.end();
  }

  /** Runs the handler, and shows its result. */
  run<Value>(handler: () => Promise<Value>): Promise<Value> {
    return this.during(async () => {
      const output = await handler();
      this.show({ 'output.value': output });
      if (this.#isBid) this.set({ 'ampmesh.declined': output === undefined });
      return output;
    });
  }
}

function leaveSign(init: SpanInit, input: unknown): void {
  const sign = new Span(init);
  sign.show({ 'input.value': input });
  sign.end();
}
