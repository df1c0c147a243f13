/** Recognises this machine's private folders, so that a share of an enclosing folder leaves them out. */
import { appendFileSync, existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import { folderOfAgent } from '../../host/agent-home.ts';
import { listSharedFolders } from './access-log.ts';
import { readAudienceFile } from './audience-file.ts';
import { findHolders, hasSameFiles, markFileOf } from './folder-presence.ts';
import { type Listing, listFolder } from './list-folder.ts';

/** One JSON string on each line: the paths that the share has had, and the identities of the folders there. */
const fileOf = (agentFolder: string) => join(agentFolder, 'shared-places');
const readPlaces = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []);

/** A folder's path, and an identity that survives a rename. The creation time tells a reused inode number apart. */
function listPlaces(path: string): readonly string[] {
  const info = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (info === undefined) return [];
  return [realpathSync(path), `${info.ino} ${info.birthtimeNs || info.dev}`].map((one) =>
    JSON.stringify(one),
  );
}

export function rememberPlace(agentFolder: string, folder: string): void {
  const known = readPlaces(fileOf(agentFolder));
  const lines = listPlaces(folder).flatMap((place) => (known.includes(place) ? [] : `${place}\n`));
  if (lines.length > 0) appendFileSync(fileOf(agentFolder), lines.join(''), { mode: 0o600, flush: true });
}

/** Returns a function that names the private share of a folder. A stopped or removed share keeps its rule. */
export function openPrivatePlaces(): (path: string) => string | undefined {
  const shares = new Map(
    listSharedFolders()
      .filter((name) => readRule(name)?.audience !== undefined)
      .flatMap((name) => readPlaces(fileOf(folderOfAgent(name))).map((place) => [place, name] as const)),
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
  function hasFiles(place: string): boolean {
    try {
      const path: string = JSON.parse(place);
      return isAbsolute(path) && listFolder(path, 1).files.length > 0;
    } catch {
      // The last line is empty, or was cut by a crash.
      return false;
    }
  }
  return new Map(
    listSharedFolders()
      .filter((name) => folderOfAgent(name) !== own && readRule(name)?.audience !== undefined)
      .filter((name) => !readPlaces(fileOf(folderOfAgent(name))).some(hasFiles))
      .flatMap((name) =>
        findHolders(listing, markFileOf(folderOfAgent(name))).map((path) => [path, name] as const),
      ),
  );
}

/** The private shares whose files `listing` also has, each with the folder that holds the copy. */
export function findPrivateCopies(
  listing: Listing,
  folder: string,
): readonly { name: string; path: string }[] {
  // Inside a private folder, these are the originals, which their owner has opened.
  if (findEnclosingRule(folder) !== undefined) return [];
  return listSharedFolders()
    .filter((name) => readRule(name)?.audience !== undefined)
    .flatMap((name) => {
      const markFile = markFileOf(folderOfAgent(name));
      if (!hasSameFiles(listing, markFile)) return [];
      const holders = findHolders(listing, markFile);
      return (holders.length > 0 ? holders : [folder]).map((path) => ({ name, path }));
    });
}

/** The rule of the private share that is or contains `folder`. */
export function findEnclosingRule(folder: string): AudienceRule | undefined {
  const shareOf = openPrivatePlaces();
  for (let path = existsSync(folder) ? realpathSync(folder) : resolve(folder); ; path = dirname(path)) {
    const name = shareOf(path);
    if (name !== undefined) return readRule(name);
    if (dirname(path) === path) return undefined;
  }
}

function readRule(name: string): AudienceRule | undefined {
  try {
    return readAudienceFile(folderOfAgent(name))?.rule;
  } catch {
    return { audience: [] };
  }
}
