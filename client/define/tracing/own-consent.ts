/**
 * Decides whether a method of `self` has the consent of the running handler. A queue may run one handler's private job
 * in the context of another. So, like a user, the consent holds only where `self` and the context agree.
 */
import type { TextConsent } from '../../calls/index.ts';
import { hasAmbientScope } from '../../scope/index.ts';
import { readScope, type Scope } from '../handlers/handler-scope.ts';

export function readConsent(scope: Scope | undefined): TextConsent | undefined {
  if (scope?.consent === undefined) return undefined;
  if (hasAmbientScope && !scope.isOwnSelf && !scope.isExplicit) scope.consent.withdraw();
  return scope.consent;
}

/** For a handler that gets private data, which its later prompts, its output and its errors may quote. */
export function withdrawConsent(bound?: Scope): void {
  readScope(bound)?.consent?.withdraw();
}
