/** Lifts Node's limits of 300 s for the headers and between two chunks. A slow server reads a long prompt for longer. */

interface Dispatcher {
  dispatch(options: object, handler: object): boolean;
}

const undici = globalThis.process?.versions?.undici ?? '0';
/** Where undici keeps the dispatcher that `fetch` uses. Version 8 changed the interface. */
const globalDispatcher = Symbol.for(`undici.globalDispatcher.${Number.parseInt(undici, 10) >= 8 ? 2 : 1}`);

const dispatcher: Dispatcher = {
  dispatch: (options, handler) =>
    (Reflect.get(globalThis, globalDispatcher) as Dispatcher).dispatch(
      { ...options, headersTimeout: 0, bodyTimeout: 0 },
      handler,
    ),
};

/** Options for `fetch`, which browsers ignore. The caller's `signal` must limit the call. */
export const withoutTimeouts = { dispatcher } as RequestInit;
