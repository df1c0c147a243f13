/** Reads a caller's W3C Trace Context. A header that cannot be read never fails a call. */

/** The length that the standard asks every system to pass on. */
export const tracestateLengthMax = 512;

export interface TraceContext {
  readonly traceparent?: string | undefined;
  readonly tracestate?: string | undefined;
}

/** A later version may append fields. Version `ff` and ids of zeros are invalid. */
const traceparentForm =
  /^(?!ff)([0-9a-f]{2})-((?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2})(-.*)?$/;

/** Returns the context in version 00. It is empty if `traceparent` is invalid, so that a new trace starts. */
export function readTraceContext({ traceparent, tracestate }: TraceContext): TraceContext {
  const [, version, fields, rest] = traceparentForm.exec(traceparent ?? '') ?? [];
  if (fields === undefined || (version === '00' && rest !== undefined)) return {};

  const state = typeof tracestate === 'string' && /^[ -~\t]*$/.test(tracestate) ? `${tracestate},` : '';
  // A longer list loses whole entries from its end.
  const kept = state.slice(0, Math.max(0, state.lastIndexOf(',', tracestateLengthMax)));
  return { traceparent: `00-${fields}`, tracestate: kept || undefined };
}
