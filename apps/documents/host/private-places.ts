/** Finds this machine's private folders, so that a new or moved share gets the right audience. */
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import { listEnclosing, toRealPath } from '../../masking/exit.ts';
import { findHolders, markFileOf } from '../../masking/file-sample.ts';
import { listPaths, listPlaces, type RegisteredShare, readRegistry } from '../../masking/registry.ts';
import { type Listing, listFolder } from './list-folder.ts';

const listPrivateShares = () => readRegistry().filter(({ rule }) => rule.audience !== undefined);

/** Returns a function that finds the private share of a folder. */
export function openPrivatePlaces(): (path: string) => RegisteredShare | undefined {
  const shares = new Map(
    listPrivateShares().flatMap((share) => share.places.map((place) => [place, share] as const)),
  );
  return (path) =>
    shares.size === 0 ? undefined : listPlaces(path).flatMap((place) => shares.get(place) ?? [])[0];
}

/**
 * A move from another drive is a copy, so only its files tell that a private folder has arrived in `listing`.
 * @param own the agent folder of the share that `listing` belongs to
 * @returns the name of the missing private share for each such subfolder
 */
export function findMovedPrivate(listing: Listing, own: string): ReadonlyMap<string, string> {
  const hasFiles = (path: string) => listFolder(path, 1).files.length > 0;
  return new Map(
    listPrivateShares()
      .filter((share) => share.agentFolder !== own && !listPaths(share).some(hasFiles))
      .flatMap(({ name, agentFolder }) =>
        findHolders(listing, markFileOf(agentFolder!)).map((path) => [path, name] as const),
      ),
  );
}

/** The rule of the private share that is or contains `folder`. */
export function findEnclosingRule(folder: string): AudienceRule | undefined {
  return listEnclosing(toRealPath(folder)).map(openPrivatePlaces()).find(Boolean)?.rule;
}
