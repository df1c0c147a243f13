/** Lets an agent host export spans without any code in the agent's program. */

/** Whether the standard variables ask for an OTLP exporter. Without an endpoint, nothing is sent to the default one. */
export function wantsExport({ env } = process): boolean {
  const hasEndpoint = Boolean(env.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT || env.OTEL_EXPORTER_OTLP_ENDPOINT);
  const exporters = (env.OTEL_TRACES_EXPORTER || 'otlp').split(',').map((name) => name.trim());
  return hasEndpoint && exporters.includes('otlp') && env.OTEL_SDK_DISABLED?.toLowerCase() !== 'true';
}

/** The SDK takes time to load, so only a host that exports does that. */
export const loadExport = async () => (await import('./export-spans.ts')).exportSpans;
