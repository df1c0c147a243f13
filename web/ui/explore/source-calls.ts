/** Asks the sources through the node. A request ends, at the sources too, when nothing shows its result any more. */
import type { PageSources } from '../../../server/web-api/sources.ts';
import { asJson, callNode } from '../parts/node-calls.ts';
import { type Loaded, useLoaded } from '../parts/node-data.ts';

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
): Loaded<Result<Name>> {
  return useLoaded<Result<Name>>(
    request && ['sources', name, request],
    async ({ signal, show, previous }) => ({
      value: await callSources(name, request!, signal, previous?.value ? undefined : show),
    }),
    { pace: name === 'machines' || name === 'catalogue' ? 'shares' : 'once' },
  );
}
