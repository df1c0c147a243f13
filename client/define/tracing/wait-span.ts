/** The span of a wait for other work, such as a call or a vote. */
import type { TextConsent } from '../../calls/index.ts';
import type { Scope } from '../handlers/handler-scope.ts';
import { hasSdk } from './sdk.ts';
import { findParent, Span } from './span.ts';

export interface WaitSpanInit {
  /** The name must hold no text of a user. */
  readonly name: string;
  readonly agent: string;
  readonly scope: Scope | undefined;
  readonly consent?: TextConsent | undefined;
  /** A `traceparent` that the program has chosen. */
  readonly parent?: string | undefined;
}

/** `wait` gets no span if the program has no SDK. */
export function traceWait<Value>(
  { name, agent, scope, consent, parent }: WaitSpanInit,
  wait: (span?: Span) => Promise<Value>,
): Promise<Value> {
  if (!hasSdk()) return wait();

  // Some viewers keep only spans with an attribute of `gen_ai`, and would break the tree.
  const attributes = { 'gen_ai.agent.name': agent };
  const span = new Span({ name, attributes, consent, parent: parent ?? findParent(scope?.traceparent) });
  return span.during(() => wait(span));
}
