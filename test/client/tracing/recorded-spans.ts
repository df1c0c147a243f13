/** OpenTelemetry's own SDK in the test's process, and the forms in which tests read spans. */
import { context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace';
import { afterEach, beforeEach, vi } from 'vitest';

export const captureVariable = 'OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT';

export interface SeenSpan {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: Readonly<Record<string, unknown>>;
  /** The status's message, and the attributes of all events. */
  readonly details: string;
}

/** Registers the SDK for each test. The list has the spans that have ended. */
export function useSdk(): SeenSpan[] {
  const spans: SeenSpan[] = [];
  const done = () => Promise.resolve();
  const onEnd = (span: ReadableSpan) => void spans.push(toSeenSpan(span));

  beforeEach(() => {
    spans.length = 0;
    vi.stubEnv(captureVariable, 'true');
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    const processor = { onStart: () => undefined, onEnd, forceFlush: done, shutdown: done };
    trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [processor] }));
  });
  afterEach(() => {
    trace.disable();
    context.disable();
    vi.unstubAllEnvs();
  });
  return spans;
}

function toSeenSpan(span: ReadableSpan): SeenSpan {
  const toMs = ([seconds, nanos]: [number, number]) => seconds * 1_000 + nanos / 1e6;
  return {
    name: span.name,
    traceId: span.spanContext().traceId,
    spanId: span.spanContext().spanId,
    parentId: span.parentSpanContext?.spanId,
    startMs: toMs(span.startTime),
    endMs: toMs(span.endTime),
    attributes: span.attributes,
    details: JSON.stringify([span.status.message, ...span.events.map(({ attributes }) => attributes)]),
  };
}

/** The names of the spans that hold a text anywhere. */
export const listHolders = (spans: readonly SeenSpan[], text: string) =>
  spans.filter((span) => JSON.stringify(span).includes(text)).map(({ name }) => name);

/** The names from the root down to a span. */
export function pathOf(spans: readonly SeenSpan[], span: SeenSpan): string[] {
  const parent = spans.find(({ spanId }) => spanId === span.parentId);
  return parent === undefined ? [span.name] : [...pathOf(spans, parent), span.name];
}

export function sumTokens(spans: readonly SeenSpan[]): number {
  const counts = spans.flatMap(({ attributes }) => [
    attributes['gen_ai.usage.input_tokens'],
    attributes['gen_ai.usage.output_tokens'],
  ]);
  return counts.reduce<number>((sum, count) => sum + Number(count ?? 0), 0);
}

/** As a collector's file exporter writes them, one line each. */
export function toOtlpLines(spans: readonly SeenSpan[]): string {
  const toValue = (value: unknown) =>
    typeof value === 'number' ? { doubleValue: value } : { stringValue: value };
  const lines = spans.map(({ name, traceId, spanId, startMs, attributes }) => {
    const listed = Object.entries(attributes).map(([key, value]) => ({ key, value: toValue(value) }));
    const span = {
      name,
      traceId,
      spanId,
      startTimeUnixNano: `${Math.round(startMs)}000000`,
      attributes: listed,
    };
    return JSON.stringify({ resourceSpans: [{ scopeSpans: [{ spans: [span] }] }] });
  });
  return lines.join('\n');
}
