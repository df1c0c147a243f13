/**
 * Registers an OpenTelemetry SDK in an agent host, from the standard `OTEL_*` variables.
 * `python/ampmesh/apps/launch/export_spans.py` does the same.
 */
import { context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { OTLPTraceExporter as JsonExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { OTLPTraceExporter as ProtobufExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  BatchSpanProcessor,
  ParentBasedSampler,
  type Sampler,
  type SpanExporter,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { hideForeignTexts } from './hide-foreign-texts.ts';

interface ExportInit {
  /** The copies of the API that the program has loaded. */
  readonly apiUrls: readonly string[];
  readonly service: string;
  readonly warn: (text: string) => void;
}

/** The standard's 5 s would keep a developer waiting. */
const delayMsDefault = 1_000;
const endpointAdvice = 'Check OTEL_EXPORTER_OTLP_ENDPOINT, which is its URL without /v1/traces.';
const warningMs = 60_000;

/** Returns a function that sends the last spans, or `undefined` if nothing is exported. */
export async function exportSpans({ apiUrls, service, warn }: ExportInit) {
  const { env } = process;
  const protocol =
    env.OTEL_EXPORTER_OTLP_TRACES_PROTOCOL || env.OTEL_EXPORTER_OTLP_PROTOCOL || 'http/protobuf';
  if (protocol !== 'http/protobuf' && protocol !== 'http/json') {
    return void warn(
      `No spans are exported: the OTLP protocol must be http/protobuf or http/json, not ${protocol}.`,
    );
  }

  const exporter = protocol === 'http/json' ? new JsonExporter() : new ProtobufExporter();
  const batches = new BatchSpanProcessor({
    exporter: reportLosses(exporter, warn),
    scheduledDelayMillis: Number(env.OTEL_BSP_SCHEDULE_DELAY) || delayMsDefault,
    maxQueueSize: Number(env.OTEL_BSP_MAX_QUEUE_SIZE) || 2_048,
  });
  const named = resourceFromAttributes({ 'service.name': service });
  const provider = new TracerProvider({
    resource: named.merge(detectResources({ detectors: [envDetector] })),
    sampler: chooseSampler(warn),
    spanProcessors: [hideForeignTexts(batches)],
  });

  for (const url of apiUrls) await connectEarlyTracers(url, provider);
  if (!trace.setGlobalTracerProvider(provider)) {
    return void warn(
      'No spans are exported, because the program has set up another version of @opentelemetry/api. Register an SDK in the program.',
    );
  }
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());

  return () => provider.shutdown().catch((error: unknown) => warn(`The last spans were lost: ${error}`));
}

/** A module that has asked for a tracer while it loaded holds a placeholder, which follows only its own copy of the API. */
async function connectEarlyTracers(url: string, provider: TracerProvider): Promise<void> {
  const api = await import(url);
  (api.trace ?? api.default?.trace)?.getTracerProvider().setDelegate?.(provider);
}

function chooseSampler(warn: ExportInit['warn']): Sampler {
  const name = process.env.OTEL_TRACES_SAMPLER || 'parentbased_always_on';
  const samplers: Partial<Record<string, Sampler>> = {
    always_on: new AlwaysOnSampler(),
    always_off: new AlwaysOffSampler(),
    traceidratio: new TraceIdRatioBasedSampler(Number(process.env.OTEL_TRACES_SAMPLER_ARG || 1)),
  };
  const root = samplers[name.replace(/^parentbased_/, '')];
  if (root === undefined) warn(`All spans are exported, because the sampler ${name} is unknown.`);

  return name in samplers ? root! : new ParentBasedSampler({ root: root ?? new AlwaysOnSampler() });
}

function reportLosses(exporter: SpanExporter, warn: ExportInit['warn']): SpanExporter {
  let warnedAt = -Infinity;

  return {
    export(spans, done) {
      exporter.export(spans, (result) => {
        if (result.code !== 0 && Date.now() - warnedAt > warningMs) {
          warnedAt = Date.now();
          const reason = result.error?.message || result.error;
          warn(`The collector has not taken ${spans.length} spans: ${reason}. ${endpointAdvice}`);
        }
        done(result);
      });
    },
    shutdown: () => exporter.shutdown(),
  };
}
