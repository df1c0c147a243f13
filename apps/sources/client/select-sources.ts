/** Names each source of the directory by its machine, and applies the selectors `on` and `owner`. */
import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Gap, SourceName, SourceScope } from '../../../protocol/sources/index.ts';
import {
  describeListGap,
  isOwnerNamed,
  matchesFilter,
  narrowDirectory,
  type Placement,
  readDirectory,
} from '../../documents/client/index.ts';
import { listNames } from './describe-coverage.ts';
import { idOf, listSources, type Source, type SourceAccess } from './list-sources.ts';

export interface SelectedSource extends SourceName {
  /** The id stays the same when the source restarts or is renamed. */
  readonly id: string;
  readonly address: Source;
}

export interface Selection {
  readonly sources: readonly SelectedSource[];
  /** The selected sources that cannot be asked. */
  readonly missing: readonly (Omit<SelectedSource, 'address'> & { readonly reason: string })[];
  /** Why the list itself may be incomplete. */
  readonly gaps: readonly Gap[];
  /** The machines with a copied key, which one of the gaps names. */
  readonly copyCount?: number | undefined;
}

/** A job's own selector, `access.on`, applies too. @throws AmpError AMP-1502 if a selector matches nothing */
export async function selectSources(
  agent: Agent,
  { on, owner }: SourceScope,
  access: SourceAccess,
): Promise<Selection> {
  const wholeDirectory = Promise.resolve(narrowDirectory(await readDirectory(agent, access), on));
  const { own, ...rest } = access;
  const isOwnSelected =
    (on ?? access.on) === undefined ||
    (await wholeDirectory).sources.some((source) => source.agent === agent.did);
  const listed = await listSources(agent, {
    ...rest,
    ...(isOwnSelected && { own }),
    on: undefined,
    directory: { all: wholeDirectory },
  });

  const nameOf = (placement: Placement | undefined) => ({
    machine: placement?.machine.name ?? 'unknown',
    source: placement?.source ?? agent.name,
  });
  const sources = listed.sources.map((address) => ({
    ...nameOf(address.placement),
    id: idOf(address),
    address,
  }));
  const missing = listed.unanswered.map(({ name, agent: id = name, placement, reason }) => ({
    ...nameOf(placement),
    id,
    reason,
  }));

  const gaps: Gap[] = [];
  if (listed.gap !== undefined) gaps.push({ severity: 'unread', text: describeListGap(listed.gap) });
  if ((await wholeDirectory).isServeOnly) {
    gaps.push({ severity: 'assumed', text: 'This machine is serve-only, so it sees only its own sources.' });
  }

  const chosen = new Set(selectByName([...sources, ...missing], owner));
  return {
    sources: sources.filter((source) => chosen.has(source)).sort(byName),
    missing: missing.filter((absent) => chosen.has(absent)),
    gaps,
    copyCount: listed.copyCount,
  };
}

function selectByName<One extends SourceName & { readonly id: string }>(
  all: readonly One[],
  selector: string | undefined,
): readonly One[] {
  if (selector === undefined) return all;

  const terms = all.some(({ source }) => source === selector) ? [selector] : selector.split(/\s*,\s*/);
  return terms.flatMap((term) => {
    const named = all.filter(({ id, source, machine }) =>
      [source, `${source} on ${machine}`].some((name) => isOwnerNamed({ agent: id, name }, term)),
    );
    const isMatch = ({ source }: One) => term !== '' && matchesFilter({ file: source }, { path: term });
    const found = named.length > 0 ? named : all.filter(isMatch);
    if (found.length > 0) return found;

    const known = listNames(
      all.map(({ source }) => source),
      32,
    );
    throw new AmpError(
      'AMP-1502',
      `No source that shares with you matches "${term}". There are: ${known || 'none'}.`,
    );
  });
}

const byName = (a: SourceName, b: SourceName) =>
  a.machine.localeCompare(b.machine) || a.source.localeCompare(b.source);
