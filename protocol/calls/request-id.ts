/**
 * The calls of one request usually share a trace, by whose id a worker counts a job's budget and lends a place. A
 * program's own spans can put a call into another trace. The entry `ampmesh-request` of its `tracestate` then has the
 * request's id. `python/ampmesh/protocol/request_id.py` does the same.
 */
import { type TraceContext, tracestateLengthMax } from './trace-context.ts';

const entryStart = 'ampmesh-request=';
const entryForm = /(?:^|,)\s*ampmesh-request=([0-9a-f]{16,32})\s*(?:,|$)/;

export function readRequestId({ traceparent, tracestate }: TraceContext): string | undefined {
  return entryForm.exec(tracestate ?? '')?.[1] ?? traceparent?.slice(3, 35);
}

/** Replaces the entry. If it does not fit beside the others, the trace names the request. */
export function writeRequestId(id: string, tracestate: string | undefined): string | undefined {
  const others = tracestate?.split(',').filter((entry) => !entry.trim().startsWith(entryStart)) ?? [];
  const whole = [...others, entryStart + id].join();
  return whole.length <= tracestateLengthMax ? whole : tracestate;
}
