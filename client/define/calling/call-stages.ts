/** The stages that a call passes on its way to a worker, and that its outcome passes on the way back. */

import type { KeyedScope } from '../journal/steps.ts';
import { callAsStep } from '../keyed/call-as-step.ts';
import type { CallOptions } from '../keyed/call-by-key.ts';
import { type RequestRouteInit, routeForRequest } from '../request/route-for-request.ts';
import { checkValues } from '../skills/check-values.ts';
import type { SkillInit } from '../types.ts';
import { createBillStages } from './bill-call.ts';
import type { Stage } from './call-route.ts';

/** In the order of the request. A call skips the stages that it does not need. */
export function listStages(
  caller: Pick<RequestRouteInit, 'agent' | 'hint'>,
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
