/**
 * Decides how a host's state changes, by a three-way merge like that of `kubectl apply`: the profile decides what it names,
 * what it named last time is removed, and everything else belongs to the host.
 */
import { isDeepStrictEqual } from 'node:util';
import { AmpError } from '../../../protocol/errors.ts';
import { describeEntry } from '../part-kinds.ts';
import type { Fields, Profile } from './read-profile.ts';

/** Has only the fields that change. `undefined` removes one. */
export interface ProfilePatch extends Profile {
  readonly removed: readonly string[];
}

const listItems = (value: unknown) => [value ?? []].flat().map(String);

/** In these lists, the host's own items stay. Losing an exclusion or a mask would share its data. */
const mergedLists = new Map([
  ['exclude', listItems],
  ['mask', listItems],
  ['labels', listLabels],
]);

/** @throws AmpError AMP-1502 if a part of the host has the name of a new one */
export function planProfile(current: Profile, last: Profile, wanted: Profile): ProfilePatch {
  const parts: Record<string, Fields> = {};

  for (const [name, entry] of Object.entries(wanted.parts)) {
    const own = Object.hasOwn(current.parts, name) ? current.parts[name] : undefined;
    if (
      own &&
      !Object.hasOwn(last.parts, name) &&
      !isDeepStrictEqual(describeEntry(own), describeEntry(entry))
    ) {
      throw new AmpError(
        'AMP-1502',
        `The profile has a part "${name}", but on this machine that name belongs to ${describeEntry(own).target}.`,
        {},
        undefined,
        `Rename it in the profile, or run there: ampmesh remove "${name}"`,
      );
    }

    const changed = compareFields(own ?? {}, last.parts[name] ?? {}, entry);
    if (Object.keys(changed).length > 0) parts[name] = changed;
  }

  return {
    node: compareFields(current.node, last.node, wanted.node),
    service: compareFields(current.service, last.service, wanted.service),
    parts,
    removed: Object.keys(last.parts).filter(
      (name) => Object.hasOwn(current.parts, name) && !Object.hasOwn(wanted.parts, name),
    ),
  };
}

/** A setting is a list, or a text with commas. */
export function listLabels(value: unknown): string[] {
  return [...new Set(String(value ?? '').match(/[^,\s]+/g))];
}

function compareFields(current: Fields, last: Fields, wanted: Fields): Fields {
  function choose(field: string): unknown {
    const list = mergedLists.get(field);
    if (list === undefined) return wanted[field];

    const managed = [...list(last[field]), ...list(wanted[field])];
    const own = list(current[field]).filter((item) => !managed.includes(item));
    return own.length === 0 ? wanted[field] : [...list(wanted[field]), ...own];
  }

  const chosen = Object.keys({ ...wanted, ...last }).map((field) => [field, choose(field)] as const);
  return Object.fromEntries(chosen.filter(([field, value]) => !isDeepStrictEqual(current[field], value)));
}
