/**
 * The `vm` context of a user's module. It has no clock and no random generator.
 *
 * V8 discards optimized code with its context, and compiling it again costs more than a short run. So the next run of
 * the same code reuses a context, but only if the last run left its globals and built-in objects unchanged.
 * @see https://nodejs.org/api/vm.html (`vm.constants.DONT_CONTEXTIFY` makes an ordinary global object)
 */
import { constants, createContext, Script } from 'node:vm';
import { type RefuseCall, refuseCall, setTripwires } from '../check/tripwire.ts';
import { textName } from './places.ts';

/** Globals shared with the host realm, so that `instanceof` works on values that Node.js creates. */
const lent = {
  ArrayBuffer,
  Uint8Array,
  Buffer,
  TextEncoder,
  TextDecoder,
  URL,
  URLSearchParams,
  atob,
  btoa,
  console,
  structuredClone,
};

/** Globals that are removed because they expose the nondeterministic timing of garbage collection. */
const collected = ['WeakRef', 'FinalizationRegistry'];

/** State that no property shows: queued promise callbacks, and the last match, as in `RegExp.$1`. */
const hiddenState = /Promise|async|import\(|RegExp\s*[.[]/i;

/** Instances of the built-in prototypes that no global leads to. */
const unnamed = new Script(`[[].values(), [].values().drop(0), new Map().keys(), new Set().keys(),
  ''[Symbol.iterator](), ''.matchAll(/./g), function* () {}]`);

export type Exports = Readonly<Record<string, unknown>>;
type Load = (module: { exports: Exports }, require: (id: string) => unknown) => void;

let spare: ModuleContext | undefined;

export class ModuleContext {
  /** The context has its own microtask queue, which runs only after a script is evaluated in it. */
  readonly global = createContext(constants.DONT_CONTEXTIFY, { microtaskMode: 'afterEvaluate' });
  readonly #code: string;
  #refuse: RefuseCall = refuseCall;
  #load: Load | undefined;
  /** The built-in objects with their original state. `undefined` if the context cannot be reused. */
  readonly #builtIns: ReadonlyMap<object, readonly unknown[]> | undefined;

  /** @param isReusable whether the caller will call {@link release} */
  static open(code: string, refuse: RefuseCall, isReusable: boolean): ModuleContext {
    let context = isReusable ? spare : undefined;
    spare = undefined;
    if (context === undefined || context.#code !== code || !context.#isUnchanged()) {
      context = new ModuleContext(code, isReusable && !hiddenState.test(code));
    }
    context.#refuse = refuse;
    return context;
  }

  private constructor(code: string, isReusable: boolean) {
    this.#code = code;
    const { global } = this;
    Object.assign(global, lent, { performance: {}, crypto: {}, process: {}, ampmeshModule: undefined });
    // The default of 10 frames often ends inside the client library.
    global.Error.stackTraceLimit = 100;
    for (const name of collected) Reflect.deleteProperty(global, name);
    setTripwires(global, (call) => this.#refuse(call));
    global.process = undefined;
    if (isReusable) {
      this.#builtIns = recordObjects([
        global,
        global.performance,
        global.crypto,
        unnamed.runInContext(global),
      ]);
    }
  }

  /** Returns a function that evaluates the module with new variables. */
  compile(): Load {
    const text = `(function (module, require) { var exports = module.exports; ${this.#code}\n})`;
    this.#load ??= new Script(text, { filename: textName }).runInContext(this.global) as Load;
    return this.#load;
  }

  /** Offers the context to the next run. No code of the last run may be called afterwards. */
  release(): void {
    this.#refuse = refuseCall;
    Object.assign(this.global, { process: undefined, ampmeshModule: undefined });
    if (this.#builtIns !== undefined) spare = this;
  }

  #isUnchanged(): boolean {
    for (const [object, before] of this.#builtIns!) {
      let at = 0;
      let isSame = true;
      visitState(object, (value) => {
        isSame &&= Object.is(value, before[at++]);
      });
      if (!isSame || at !== before.length) return false;
    }
    return true;
  }
}

/** Records the state of every object of the context that can be reached from the roots. */
function recordObjects(roots: readonly object[]): ReadonlyMap<object, readonly unknown[]> {
  const states = new Map<object, readonly unknown[]>();
  const found = new Set(roots);
  for (const object of found) {
    // The host's objects are shared by all contexts anyway.
    if (object instanceof Object && !roots.includes(object)) continue;
    const state: unknown[] = [];
    visitState(object, (value) => state.push(value));
    states.set(object, state);
    for (const value of state) if (Object(value) === value) found.add(value as object);
  }
  return states;
}

function visitState(object: object, visit: (value: unknown) => void): void {
  visit(Reflect.getPrototypeOf(object));
  visit(Reflect.isExtensible(object));
  for (const key of Reflect.ownKeys(object)) {
    const { value, get, set, writable } = Reflect.getOwnPropertyDescriptor(object, key)!;
    visit(key);
    visit(get ?? value);
    visit(set ?? writable);
  }
}
