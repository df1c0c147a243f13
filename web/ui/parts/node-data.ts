/**
 * All that the pages read from the node, in one TanStack Query cache. A view names its data and a pace, and keeps no
 * timer. The cache polls, because a browser allows only six open streams per host, and a user may have many tabs.
 */
import { QueryClient, useQuery } from '@tanstack/preact-query';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { asJson, callNode, onChange } from './node-calls.ts';

/** After a failure, it has the error beside the last value. */
export interface Loaded<Value> {
  readonly value?: Value | undefined;
  readonly error?: string | undefined;
}

interface Cached<Value> extends Loaded<Value> {
  readonly version?: string | undefined;
  readonly isGone?: boolean;
}

/** When data is read again: at an interval, and after an action of the user or a change of what the mesh shares. */
const paces = {
  live: { everyMs: 1_000, after: 'action' },
  usual: { everyMs: 3_000, after: 'action' },
  /** For searches and other costly reads. */
  slow: { everyMs: 30_000, after: 'action' },
  /** For a stream, which brings its own news, and for data at rest. */
  stream: { everyMs: false, after: 'action' },
  /** Each listing is an entry in the access log of every owner. */
  shares: { everyMs: false, after: 'shares' },
  /** For the result of a query that the user has sent. */
  once: { everyMs: false, after: undefined },
} as const;
export type Pace = keyof typeof paces;

interface Reading<Value> {
  readonly signal: AbortSignal;
  readonly previous: Cached<Value> | undefined;
  /** Shows a value while the read goes on. */
  show(value: Value): void;
}

interface LoadInit<Value> {
  /** A function gets the latest value, so that running work can be read more often. @default 'usual' */
  readonly pace?: Pace | ((value: Value | undefined) => Pace);
  /** Goes on in a hidden tab. */
  readonly isAlwaysOn?: boolean;
}

const answerMs = 20_000;
/** A page that the user returns to within this time appears at once. */
const keptMs = { action: 5_000, shares: 60_000 } as const;

// A node on this machine answers also while the browser is offline.
const cache = new QueryClient({ defaultOptions: { queries: { networkMode: 'always', retry: false } } });
cache.mount();
onChange(() => readAgain('action'));

/** A read that began before the change may have missed it, so it starts again too. */
export function readAgain(after: 'action' | 'shares'): void {
  const filter = {
    predicate: ({ meta }: { meta?: { after?: unknown } | undefined }) => meta?.after === after,
  };
  cache.removeQueries({ ...filter, type: 'inactive' });
  void cache.cancelQueries(filter).then(() => cache.invalidateQueries(filter));
}

/** Nothing of one session may appear in the next. */
export const forgetData = () => cache.clear();

/**
 * Returns what `read` gives for `key`. Without a key, the hook waits. The read ends when no view shows the result
 * any longer.
 */
export function useLoaded<Value>(
  key: readonly unknown[] | undefined,
  read: (reading: Reading<Value>) => Promise<Cached<Value>>,
  { pace = 'usual', isAlwaysOn = false }: LoadInit<Value> = {},
): Loaded<Value> {
  const paceOf = (value?: Value) => (typeof pace === 'function' ? pace(value) : pace);
  const { after } = paces[paceOf()];
  const queryKey = key ?? [];

  async function queryFn({ signal }: { signal: AbortSignal }): Promise<Cached<Value>> {
    const latest = () => cache.getQueryData<Cached<Value>>(queryKey);
    const show = (value: Value) => void (signal.aborted || cache.setQueryData(queryKey, { value }));
    try {
      return await read({ signal, previous: latest(), show });
    } catch (error) {
      const { message, cause } = error as Error;
      const isGone = cause === 404;
      return { value: isGone || after === undefined ? undefined : latest()?.value, error: message, isGone };
    }
  }

  function chooseIntervalMs(data: Cached<Value> = {}): number | false {
    const own = paces[paceOf(data.value)].everyMs;
    const isRetried = data.error !== undefined && !data.isGone && after !== undefined;
    return isRetried ? Math.min(own || Infinity, paces.usual.everyMs) : own;
  }

  const { data = {} } = useQuery(
    {
      queryKey,
      queryFn,
      enabled: key !== undefined,
      meta: { after },
      refetchInterval: ({ state }) => chooseIntervalMs(state.data),
      refetchIntervalInBackground: isAlwaysOn,
      refetchOnWindowFocus: after !== undefined,
      staleTime: after === 'shares' ? keptMs.shares : 0,
      gcTime: after === undefined ? 0 : keptMs[after],
    },
    cache,
  );
  return data;
}

/** Reads the JSON at `path`, or posts `body` to it. Without a path, it waits. */
export function useNode<Value>(
  path: string | undefined,
  { body, ...init }: LoadInit<Value> & { readonly body?: object | undefined } = {},
): Loaded<Value> {
  async function read({ signal, previous }: Reading<Value>): Promise<Cached<Value>> {
    const headers = { 'x-version': previous?.version ?? '' };
    const response = await callNode(path!, {
      ...(body === undefined ? { headers } : asJson(body, headers)),
      signal: AbortSignal.any([signal, AbortSignal.timeout(answerMs)]),
    });
    if (response.status === 204) return previous!;
    return { value: await response.json(), version: response.headers.get('x-version') ?? undefined };
  }

  return useLoaded(path === undefined ? undefined : [path, body], read, init);
}

/** The session, the nodes and what waits for the user. It is read in a hidden tab too, which notifies of new work. */
export const useNow = () => useNode<ShownNow>('page/now', { pace: 'live', isAlwaysOn: true });
