/** The stages that a call passes on its way to a worker, and that its outcome passes on the way back. */
import type { CallRequest } from '../calls/index.ts';
import { createBillStages } from './bill-call.ts';
import type { Caller } from './call-skills.ts';
import { checkValues } from './check-values.ts';
import type { KeyedScope } from './journal/steps.ts';
import { callAsStep } from './keyed/call-as-step.ts';
import type { CallOptions, CallOutput } from './keyed/call-by-key.ts';
import { type RequestRouteInit, routeForRequest } from './request/route-for-request.ts';
import type { SkillInit } from './types.ts';

export type Route = (request: CallRequest, options: CallOptions) => Promise<CallOutput>;
export type Stage = (request: CallRequest, options: CallOptions, next: Route) => Promise<CallOutput>;

/** In the order of the request. A call skips the stages that it does not need. */
export function listStages(
  caller: Caller,
  wanted: SkillInit | string,
  options: CallOptions & { readonly isUntyped?: boolean },
  context: Pick<RequestRouteInit, 'scope' | 'inherited' | 'quietMs'>,
): readonly Stage[] {
  const { scope, inherited } = context;
  const skill = typeof wanted === 'string' ? undefined : wanted;
  const isBilled = (options.budget ?? options.onUsage) !== undefined;
  const bill = isBilled ? createBillStages(caller.agent, options) : undefined;
  const hasRequest = (inherited ?? options.user ?? options.onEvent ?? options.onQuestion) !== undefined;

  const check: Stage = (...call) => checkValues(skill!, ...call);
  const record: Stage = (...call) => callAsStep(scope as KeyedScope, ...call, skill?.readOnly);
  const listen: Stage = (request, own, next) =>
    routeForRequest(next, { ...caller, ...context, state: skill?.state?.name })(request, own);

  return [
    skill && !options.isUntyped && check,
    bill?.reportBill,
    scope?.journal && record,
    bill?.chargeAccount,
    hasRequest && listen,
  ].filter((stage) => typeof stage === 'function');
}

export function chainStages(stages: readonly Stage[], last: Route): Route {
  return stages.reduceRight<Route>(
    (next, stage) => (request, options) => stage(request, options, next),
    last,
  );
}
