/** `fetch` without Node's limits of 300 s for the headers and between two chunks. A slow server reads a long prompt for longer. */
import { proxyFetch } from '../../../node/internal.ts';

interface Dispatcher {
  dispatch(options: object, handler: object): boolean;
}

/** Where undici keeps the dispatcher that `fetch` uses. Version 8 changed the interface. */
const globalDispatcher = Symbol.for(
  `undici.globalDispatcher.${Number.parseInt(process.versions.undici ?? '0', 10) >= 8 ? 2 : 1}`,
);

const dispatcher: Dispatcher = {
  dispatch: (options, handler) =>
    (Reflect.get(globalThis, globalDispatcher) as Dispatcher).dispatch(
      { ...options, headersTimeout: 0, bodyTimeout: 0 },
      handler,
    ),
};

/** The caller's `signal` must limit the call. */
export const patientFetch: typeof fetch = (input, init) =>
  proxyFetch(input, { ...init, dispatcher } as RequestInit);
