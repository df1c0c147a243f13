/** The way of a call to its worker, as a chain of stages. `call-stages.ts` lists them. */
import type { CallRequest } from '../../calls/index.ts';
import type { CallOptions, CallOutput } from '../keyed/call-by-key.ts';

export type Route = (request: CallRequest, options: CallOptions) => Promise<CallOutput>;
export type Stage = (request: CallRequest, options: CallOptions, next: Route) => Promise<CallOutput>;

export function chainStages(stages: readonly Stage[], last: Route): Route {
  return stages.reduceRight<Route>(
    (next, stage) => (request, options) => stage(request, options, next),
    last,
  );
}
