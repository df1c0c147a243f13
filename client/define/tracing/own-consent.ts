/**
 * Decides whether a method of `self` has the consent of the running handler. A queue may run one handler's private job
 * in the context of another. So, like a user, the consent holds only where `self` and the context agree.
 */
import type { TextConsent } from '../../calls/index.ts';
import { familyOf, hasAmbientScope, readScope, runInScope, type Scope } from '../scope.ts';

/** Wraps each method of the `self` of a handler that has consent. */
export function runAsOwner<Value>(owner: Scope, run: () => Value): Value {
  const ambient = readScope();
  if (ambient !== undefined && familyOf(ambient) === familyOf(owner))
    return runInScope({ ...ambient, isOwnSelf: true }, run);

  // Nothing in the other context would tell the owner of a private result.
  owner.consent?.withdraw();
  ambient?.consent?.withdraw();
  return run();
}

export function readConsent(scope: Scope | undefined): TextConsent | undefined {
  if (scope?.consent === undefined) return undefined;
  if (hasAmbientScope && !scope.isOwnSelf && !scope.isExplicit) scope.consent.withdraw();
  return scope.consent;
}

/** For a handler that gets private data, which its later prompts, its output and its errors may quote. */
export function withdrawConsent(bound?: Scope): void {
  readScope(bound)?.consent?.withdraw();
}
