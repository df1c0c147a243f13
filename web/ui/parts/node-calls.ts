/** The web UI's HTTP client. It polls, because a browser allows only six open streams per host. */
import { useEffect, useState } from 'preact/hooks';
import type { PageAct } from '../../../server/web-api/user-actions.ts';

export const proofKey = 'ampmesh-proof';
const hiddenMs = 5_000;
const answerMs = 20_000;
const changes = new EventTarget();

export async function callNode(path: string, init: RequestInit = {}): Promise<Response> {
  const proof = localStorage.getItem(proofKey);
  const headers = { ...init.headers, ...(proof !== null && { 'x-ampmesh-page': proof }) };
  const response = await fetch(path, { ...init, headers }).catch((cause: unknown) => {
    throw new Error('The node does not answer.', { cause });
  });
  if (response.ok) return response;
  if (response.status === 401 && proof !== null && proof === localStorage.getItem(proofKey)) {
    localStorage.removeItem(proofKey);
    dispatchEvent(new Event('storage'));
  }
  if (response.status === 401)
    throw new Error('The node rejected this token. It is invalid, expired or revoked.');
  const { error } = response.headers.get('content-type')?.includes('json')
    ? await response.json()
    : { error: undefined };
  throw new Error(error?.message ?? error ?? `The node answers ${response.status}.`, {
    cause: response.status,
  });
}

export const asJson = (body: object, headers = {}) => ({
  method: 'POST',
  headers: { 'content-type': 'application/json', ...headers },
  body: JSON.stringify(body),
});

/** Change something; all that is shown is then read again. */
export async function postToNode<Answer>(path: string, body: object, headers = {}): Promise<Answer> {
  const answer = await (await callNode(path, asJson(body, headers))).json();
  changes.dispatchEvent(new Event('change'));
  return answer;
}

/** Calls `listener` after each change by the user. Returns a function that stops. */
export function onChange(listener: () => void): () => void {
  changes.addEventListener('change', listener);
  return () => changes.removeEventListener('change', listener);
}

export const doAct = (wanted: PageAct) => postToNode<{ id?: string }>('page/acts', wanted);

export interface Polled<Value> {
  readonly value?: Value | undefined;
  readonly error?: string | undefined;
}

/** Polls `path` and returns the latest response. During a failure it returns the last response with the error. */
export function usePolled<Value>(path: string | undefined, everyMs: number, body?: object): Polled<Value> {
  const key = JSON.stringify([path, body]);
  const [state, setState] = useState<Polled<Value> & { key?: string }>({});
  useEffect(() => {
    if (path === undefined) return undefined;
    const gone = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let version = '';
    let turn = 0;
    async function poll(): Promise<void> {
      clearTimeout(timer);
      const own = ++turn;
      const isOutdated = () => own !== turn || gone.signal.aborted;
      try {
        const headers = { 'x-version': version };
        const init = body === undefined ? { headers } : asJson(body, headers);
        const response = await callNode(path!, { ...init, signal: AbortSignal.timeout(answerMs) });
        const text = await response.text();
        if (isOutdated()) return;
        version = response.headers.get('x-version') ?? version;
        if (text !== '') setState({ key, value: JSON.parse(text) });
      } catch (error) {
        if (isOutdated()) return;
        version = '';
        setState((old) => ({
          key,
          value: old.key === key ? old.value : undefined,
          error: (error as Error).message,
        }));
      }
      timer = setTimeout(poll, document.hidden ? Math.max(hiddenMs, everyMs) : everyMs);
    }
    changes.addEventListener('change', poll, { signal: gone.signal });
    document.addEventListener('visibilitychange', poll, { signal: gone.signal });
    void poll();
    return () => {
      gone.abort();
      clearTimeout(timer);
    };
  }, [key, everyMs]);
  return state.key === key ? state : {};
}
