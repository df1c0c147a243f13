/** Reads a caller's W3C Trace Context. A header that cannot be read never fails a call. */
import { removeTextTerms, tracestateLengthMax } from './terms/text-terms.ts';

export interface TraceContext {
  readonly traceparent?: string | undefined;
  readonly tracestate?: string | undefined;
}

/** A later version may append fields. Version `ff` and ids of zeros are invalid. */
const traceparentForm =
  /^(?!ff)([0-9a-f]{2})-((?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2})(-.*)?$/;

/**
 * Returns the context in version 00. It is empty if `traceparent` is invalid, so that a new trace starts. It lacks the
 * mesh's own entries, because no header or option may set a request's terms.
 */
export function readTraceContext({ traceparent, tracestate }: TraceContext): TraceContext {
  const [, version, fields, rest] = traceparentForm.exec(traceparent ?? '') ?? [];
  if (fields === undefined || (version === '00' && rest !== undefined)) return {};

  const others = removeTextTerms(tracestate) ?? '';
  const state = /^[ -~\t]*$/.test(others) ? `${others},` : '';
  // A `tracestate` over the limit loses whole entries from its end.
  const kept = state.slice(0, Math.max(0, state.lastIndexOf(',', tracestateLengthMax)));
  return { traceparent: `00-${fields}`, tracestate: kept || undefined };
}
