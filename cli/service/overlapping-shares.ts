/** Finds files that one shared folder excludes, while a folder inside it, one around it or a copy of it shares them. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import ignore from 'ignore';
import { isIgnored, type ListedFile, listFolder } from '../../apps/documents/host/list-folder.ts';
import { openPrivatePlaces } from '../../apps/documents/host/private-places.ts';
import { oneLine } from '../../protocol/fence.ts';
import { resolveStatePath, type ServiceState } from '../../server/service/service-file.ts';

interface Share {
  readonly name: string;
  readonly folder: string;
  readonly exclude: readonly string[];
}

export const exclusionsOf = (entry: ServiceState['parts'][string] | undefined) =>
  [entry?.exclude ?? []].flat().map(String);

/** Returns the warnings that concern the part `added`. */
export function describeOverlaps(added: string, parts: ServiceState['parts']): readonly string[] {
  const shares = Object.entries(parts).flatMap(([name, entry]): Share[] => {
    const path = typeof entry.folder === 'string' ? resolveStatePath(entry.folder) : '';
    return existsSync(path) ? [{ name, folder: realpathSync(path), exclude: exclusionsOf(entry) }] : [];
  });
  const own = shares.find(({ name }) => name === added);
  if (own === undefined) return [];
  return shares
    .filter((other) => other !== own)
    .flatMap((other) => [
      ...describeOverlap(own, other),
      ...(areNested(own, other) ? describeOverlap(other, own) : []),
    ]);
}

const contains = ({ folder }: Share, path: string) => `${path}${sep}`.startsWith(`${folder}${sep}`);
const areNested = (a: Share, b: Share) => contains(a, b.folder) || contains(b, a.folder);

function describeOverlap(sharing: Share, excluding: Share): readonly string[] {
  if (excluding.exclude.length === 0) return [];
  const rules = ignore({ allowRelativePaths: true }).add(excluding.exclude);
  const privateShareOf = openPrivatePlaces();
  const { files } = listFolder(sharing.folder, undefined, {
    isSkipped: (path) => privateShareOf(path) !== undefined,
    exclude: sharing.exclude,
  });
  function isExcluded({ path, file, bytes }: ListedFile): boolean {
    const original = areNested(sharing, excluding) ? path : join(excluding.folder, file);
    return (
      contains(excluding, original) &&
      isIgnored(original, false, [{ ...excluding, rules }]) &&
      existsSync(original) &&
      statSync(original).size === bytes
    );
  }
  const exposed = files.filter(isExcluded).map(({ file }) => file);
  if (exposed.length === 0) return [];
  return [
    `Warning: "${sharing.name}" shares files that "${excluding.name}" excludes: ${oneLine(exposed.join(', '), 300)}. To hide them, add ${sharing.folder} again with --name "${sharing.name}" and --exclude.`,
  ];
}
