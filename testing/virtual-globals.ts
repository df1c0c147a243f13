/**
 * Replaces the clock, timers, randomness and network for the code inside one test mesh. The test runner and other
 * tests in the same process keep the real ones.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import filePromises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import timerPromises from 'node:timers/promises';

/** An object, the name of one of its properties, and the value that the property has inside the mesh. */
export type Override = readonly [owner: object, name: string, value: unknown];

const scope = new AsyncLocalStorage<unknown[]>();
let restore: (() => void)[] = [];
let meshCount = 0;

/** Returns a function that runs code with the overrides, and one that removes them. All meshes override the same names. */
export function installOverrides(overrides: readonly Override[]) {
  const values = overrides.map(([, , value]) => value);
  if (meshCount++ === 0) {
    restore = overrides.map(intercept);
    syncBuiltinESMExports();
  }
  return {
    inside: <Value>(callback: () => Value) => scope.run(values, callback),
    outside: <Value>(callback: () => Value) => scope.exit(callback),
    remove(): void {
      if (--meshCount > 0) return;
      for (const undo of restore) undo();
      syncBuiltinESMExports();
    },
  };
}

function intercept([owner, name]: Override, at: number): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, name);
  let real: unknown = Reflect.get(owner, name);
  const current = () => scope.getStore()?.[at] ?? real;
  // An ES module's named import is a snapshot, so it must be a function that decides at each call.
  const call = (...given: unknown[]) => (current() as (...all: unknown[]) => unknown)(...given);
  // Tests stub `fetch`, and test runners swap the timers for a moment. Each side keeps its own value.
  function set(value: unknown): void {
    const values = scope.getStore();
    if (values === undefined) real = value;
    else values[at] = value;
  }
  Object.defineProperty(owner, name, {
    configurable: true,
    get: owner === timerPromises || owner === filePromises ? () => call : current,
    set,
  });
  return () =>
    void (original ? Object.defineProperty(owner, name, original) : Reflect.deleteProperty(owner, name));
}
