/** `fetch` for an LLM server: through the environment's proxy, and without Node's time limits. */
import { withoutTimeouts } from '../../../client/internal.ts';
import { proxyFetch } from '../../../node/internal.ts';

/** The caller's `signal` must limit the call. */
export const patientFetch: typeof fetch = (input, init) => proxyFetch(input, { ...init, ...withoutTimeouts });
