/** Exports finished spans to an OTLP collector. The caller chooses the span ids. */
import {
  type Attributes,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  TraceFlags,
  trace,
} from '@opentelemetry/api';
import { OTLPTraceExporter as JsonExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { OTLPTraceExporter as ProtobufExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { BatchSpanProcessor, type SpanExporter, TracerProvider } from '@opentelemetry/sdk-trace';

export interface FinishedSpan {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string | undefined;
  readonly fromMs: number;
  readonly toMs: number;
  readonly attributes: Attributes;
  /** Ids of the spans in the same trace that this span depends on. */
  readonly links?: readonly string[];
  readonly isCall?: boolean;
  readonly error?: string | undefined;
}

interface SpanWriterInit {
  readonly name: string;
  readonly mesh: string;
  readonly otlpUrl?: string;
  readonly otlpProtocol?: string;
  readonly otlpHeaders?: readonly string[];
}

const waitingMax = 8_192;

export function openSpanWriter(init: SpanWriterInit, onProblem: (what: string) => void) {
  const url = new URL(init.otlpUrl ?? '');
  url.pathname = url.pathname.replace(/(\/v1\/traces)?\/?$/, '/v1/traces');
  const headers = Object.fromEntries((init.otlpHeaders ?? []).map((header) => header.split(/=(.*)/, 2)));
  const Exporter = init.otlpProtocol === 'http/protobuf' ? ProtobufExporter : JsonExporter;
  const otlp = new Exporter({ url: url.href, headers, timeoutMillis: 5_000 });
  let waitingCount = 0;
  let droppedCount = 0;
  const exporter: SpanExporter = {
    export(spans, done) {
      waitingCount -= spans.length;
      otlp.export(spans, (result) => {
        const lostCount = droppedCount + (result.code === 0 ? 0 : spans.length);
        droppedCount = 0;
        if (lostCount > 0) {
          onProblem(
            `otlpUrl: ${lostCount} spans were lost: ${result.error?.message ?? 'the collector is too slow'}`,
          );
        }
        done(result);
      });
    },
    shutdown: () => otlp.shutdown(),
  };
  let next = { traceId: '', spanId: '' };
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      'service.name': 'ampmesh',
      'service.namespace': init.mesh,
      'service.instance.id': init.name,
    }),
    idGenerator: { generateTraceId: () => next.traceId, generateSpanId: () => next.spanId },
    spanProcessors: [
      new BatchSpanProcessor({ exporter, scheduledDelayMillis: 1_000, maxQueueSize: waitingMax }),
    ],
  });
  const tracer = provider.getTracer('ampmesh');

  return {
    write(span: FinishedSpan): void {
      if (waitingCount >= waitingMax) return void droppedCount++;
      waitingCount += 1;
      next = span;
      const { traceId, parentId, fromMs, toMs, attributes, links = [], error } = span;
      const contextOf = (spanId: string) => ({ traceId, spanId, traceFlags: TraceFlags.SAMPLED });
      const started = tracer.startSpan(
        span.name,
        {
          startTime: new Date(fromMs),
          kind: span.isCall ? SpanKind.CLIENT : SpanKind.INTERNAL,
          attributes,
          links: links.map((id) => ({ context: contextOf(id) })),
        },
        parentId === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, contextOf(parentId)),
      );
      if (error !== undefined) {
        started.setAttribute('error.type', error).setStatus({ code: SpanStatusCode.ERROR });
      }
      started.end(new Date(Math.max(fromMs, toMs)));
    },
    close: () => provider.shutdown().catch((error: unknown) => onProblem(`otlpUrl: ${String(error)}`)),
  };
}
