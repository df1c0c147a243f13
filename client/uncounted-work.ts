/** Lets the modules below `define` say that they have started work whose LLM calls reach no requester's account. */
import { notePrivateRead } from './private-reads.ts';

type Listener = () => Promise<unknown> | undefined;

const listeners = new WeakMap<object, Listener>();

/** The listener runs in the context of the handler that starts the work, and must not reject. */
export function onUncountedWork(agent: object, listener: Listener): void {
  listeners.set(agent, listener);
}

export function noteUncountedWork(agent: object): ReturnType<Listener> {
  // Nor does its result say whether it is private.
  notePrivateRead();
  return listeners.get(agent)?.();
}
