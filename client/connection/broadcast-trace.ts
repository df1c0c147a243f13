/** A broadcaster lends its place only to the trace of its broadcast, so a listener's tasks continue that trace. */
import type { Delivered, Saying } from './agent-types.ts';

const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
const heard = hooks && new hooks.AsyncLocalStorage<Delivered>();

export function whileHearing(message: Delivered, listen: () => void): void {
  if (heard && message.type === 'broadcast' && message.trace) heard.run(message, listen);
  else listen();
}

export function continueBroadcast(saying: Saying): Saying {
  const broadcast = saying.type === 'award' ? heard?.getStore() : undefined;
  if (broadcast?.trace === undefined) return saying;

  const isCallback = [broadcast.from, broadcast.delivery?.identity].some((did) => did === saying.to);
  return isCallback ? { trace: broadcast.trace, ...saying } : saying;
}
