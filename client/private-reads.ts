/** Lets the modules below `define` say that the running handler gets data which may be private. */

type Listener = () => void;

const listenersKey = Symbol.for('ampmesh.privateReads');
/** A host runs a handler with its own copy of this library, and the handler may read through the project's copy. */
const shared: typeof globalThis & { [listenersKey]?: Set<Listener> } = globalThis;

/** The listener runs in the context of the handler, whichever agent of the process that reads with. */
export function onPrivateRead(listener: Listener): void {
  shared[listenersKey] ??= new Set();
  shared[listenersKey].add(listener);
}

export function notePrivateRead(): void {
  for (const listener of shared[listenersKey] ?? []) listener();
}
