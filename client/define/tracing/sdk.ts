/**
 * The OpenTelemetry SDK that the agent's own program has registered. Every copy and 1.x version of `@opentelemetry/api`
 * shares it through one global, so the client reads that, and needs no such package.
 */

export type Attributes = Readonly<Record<string, string | number | boolean | string[] | undefined>>;

interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
}

export interface SdkSpan {
  /** The standard SDK has it, although the API does not. */
  readonly attributes?: Attributes;
  spanContext(): SpanContext;
  isRecording(): boolean;
  setAttributes(attributes: Attributes): unknown;
  updateName(name: string): unknown;
  setStatus(status: { code: number; message?: string }): unknown;
  addEvent(name: string, attributes: Attributes): unknown;
  end(): void;
}

export interface SdkContext {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): SdkContext;
  deleteValue(key: symbol): SdkContext;
}

interface SpanOptions {
  readonly attributes: Attributes;
  /** OpenTelemetry's `SpanKind`. */
  readonly kind: number;
}

interface Sampler {
  shouldSample(...given: [SdkContext, traceId: string, name: string, kind: number, Attributes, links: []]): {
    readonly decision: number;
  };
}

interface Tracer {
  /** The standard SDK has it. The API cannot begin a root span in a given trace. */
  readonly _sampler?: Sampler;
  startSpan(name: string, options: SpanOptions, context: SdkContext): SdkSpan;
}

interface Registry {
  readonly trace?: { getTracer(name: string): Tracer };
  readonly context?: {
    active(): SdkContext;
    with<Value>(context: SdkContext, run: () => Value): Value;
  };
}

/** OpenTelemetry's `SamplingDecision.RECORD_AND_SAMPLED`. */
const sampledDecision = 2;
const registryKey = Symbol.for('opentelemetry.js.api.1');
const spanKey = Symbol.for('OpenTelemetry Context Key SPAN');
/** In the context of a handler or an LLM call: a function that says whether its spans may hold texts now. */
export const textsKey = Symbol.for('ampmesh.texts');

const readRegistry = (): Registry | undefined => Reflect.get(globalThis, registryKey);

export const hasSdk = () => readRegistry()?.trace !== undefined;

export const findActiveSpan = () => readActiveContext().getValue(spanKey) as SdkSpan | undefined;

/** @param parent a W3C `traceparent`. Without it, the span begins a trace. */
export function startSdkSpan(name: string, options: SpanOptions, parent: string | undefined): SdkSpan {
  const active = readActiveContext();
  const context =
    parent === undefined ? active.deleteValue(spanKey) : active.setValue(spanKey, toRemoteSpan(parent));
  return readRegistry()!.trace!.getTracer('ampmesh').startSpan(name, options, context);
}

/** Lets the program's sampler decide about a trace that no SDK has begun. All processes decide by the same id. */
export function sampleAsRoot(traceparent: string, name: string): string {
  const sampler = readRegistry()?.trace?.getTracer('ampmesh')._sampler;
  if (sampler === undefined) return traceparent;

  const context = readActiveContext().deleteValue(spanKey);
  const { decision } = sampler.shouldSample(context, traceparent.slice(3, 35), name, 0, {}, []);
  return decision === sampledDecision ? traceparent : `${traceparent.slice(0, 53)}00`;
}

/** Makes `span` the parent of the spans that other libraries begin in `run`. */
export function runInSpan<Value>(span: SdkSpan, showsTexts: () => boolean, run: () => Value): Value {
  const manager = readRegistry()?.context;
  if (manager === undefined) return run();
  return manager.with(manager.active().setValue(spanKey, span).setValue(textsKey, showsTexts), run);
}

/** Returns `undefined` for the span of a provider that records nothing. */
export function traceparentOf(span: SdkSpan | undefined): string | undefined {
  const { traceId = '', spanId, traceFlags = 0 } = span?.spanContext() ?? {};
  return /[^0]/.test(traceId) ? `00-${traceId}-${spanId}-0${traceFlags & 1}` : undefined;
}

function toRemoteSpan(traceparent: string) {
  const [, traceId, spanId, flags = ''] = traceparent.split('-');
  const context = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  return { spanContext: () => context, isRecording: () => false };
}

function readActiveContext(): SdkContext {
  return readRegistry()?.context?.active() ?? createContext(new Map());
}

/** For a program that has registered no context manager. */
function createContext(values: ReadonlyMap<symbol, unknown>): SdkContext {
  const setValue = (key: symbol, value?: unknown) => createContext(new Map(values).set(key, value));
  return { getValue: (key) => values.get(key), setValue, deleteValue: setValue };
}
