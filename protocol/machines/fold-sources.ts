/** Names many equal sources in few words. */
import { foldNames } from './fold-names.ts';

export interface NamedSource {
  readonly name: string;
  /** Set if other machines have the same source. `source` is the name that they share. */
  readonly peer?: { readonly source: string; readonly machine: string } | undefined;
}

/** A service that runs as root names its sources after its machine, so `web1/log` and `web2/log` are one source. */
export function withoutMachine(source: string, machine: string): string {
  const [owner = '', folder] = source.split('/');
  return folder !== undefined && [machine, machine.split(/[./]/, 1)[0]].includes(owner) ? folder : source;
}

/** For example `ops/shop`, `ops/log on db01` and `web[01-06] (ops/df, ops/log)`. */
export function foldSources(sources: readonly NamedSource[]): string[] {
  const singles = sources.flatMap(({ name, peer }) => (peer === undefined ? name : []));
  const bySource = Map.groupBy(
    sources.flatMap(({ peer }) => peer ?? []),
    ({ source }) => source,
  );
  const byMachines = Map.groupBy([...bySource.keys()].sort(), (source) =>
    foldNames(bySource.get(source)!.map(({ machine }) => machine)),
  );
  return [
    ...new Set(singles),
    ...[...byMachines].map(([machines, own]) =>
      own.length === 1 ? `${own[0]} on ${machines}` : `${machines} (${own.join(', ')})`,
    ),
  ];
}
