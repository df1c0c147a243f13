/** Gives a request of the lower layer, such as `callTool`, a user and a listener. */
import type { RequestTerms } from '../../../protocol/calls/index.ts';
import { startSpan } from '../../calls/index.ts';
import type { Agent } from '../../connection/index.ts';
import { addUser, openListener } from './open-listener.ts';
import type { RequestOptions } from './types.ts';

/** @param send puts the trace and the terms that it gets on its call */
export async function whileListening<Value>(
  agent: Agent,
  options: RequestOptions & { readonly hint: (line: string) => void },
  send: (trace: { readonly traceparent: string; readonly terms: RequestTerms }) => Promise<Value>,
): Promise<Value> {
  const origin = await addUser(agent, undefined, options.user);
  const init = { agent, hint: options.hint, scope: undefined, origin, onAsking: () => undefined };
  const own = (options.onEvent ?? options.onQuestion) ? await openListener(options, init) : undefined;

  const terms = { origin: own?.origin ?? origin };
  return send({ traceparent: startSpan(undefined).trace, terms }).finally(own?.close);
}
