/** Asks the sources through the node. A request ends, at the sources too, when nothing shows its result any more. */
import { useEffect, useState } from 'preact/hooks';
import type { PageSources } from '../../../server/web-api/sources.ts';
import { asJson, callNode, type Polled } from '../parts/node-calls.ts';

type Request<Name extends keyof PageSources> = NonNullable<Parameters<PageSources[Name]>[0]>;
type Result<Name extends keyof PageSources> = Awaited<ReturnType<PageSources[Name]>>;

export async function callSources<Name extends keyof PageSources>(
  name: Name,
  request: Request<Name>,
  signal: AbortSignal,
  onProvisional?: (result: Result<Name>) => void,
): Promise<Result<Name>> {
  // No request of a view may lack its label, so it is read here.
  const label = new URLSearchParams(location.hash.split('?')[1]).get('label')?.split(',');
  const post = async (body: object) =>
    (await callNode(`page/sources/${name}`, { ...asJson(body), signal })).json();

  const first = await post({ ...request, label, takesProvisional: onProvisional && true });
  if (first.finalId === undefined) return first;
  onProvisional?.(first);
  return post({ finalId: first.finalId });
}

/** Asks again when the request changes, and never returns the result of an earlier one. Without a request, it waits. */
export function useSources<Name extends keyof PageSources>(
  name: Name,
  request: Request<Name> | undefined,
): Polled<Result<Name>> {
  const key = JSON.stringify([name, request]);
  const [state, setState] = useState<Polled<Result<Name>> & { key?: string }>({});

  useEffect(() => {
    if (request === undefined) return undefined;
    const gone = new AbortController();
    const show = (value: Result<Name>) => setState({ key, value });
    callSources(name, request, gone.signal, show).then(
      show,
      ({ message }: Error) => gone.signal.aborted || setState({ key, error: message }),
    );
    return () => gone.abort();
  }, [key]);
  return state.key === key ? state : {};
}
