/** What a removed share has left out. A share of the same data starts with that, so that adding it again discloses nothing. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { describeEntry, isShare } from './part-kinds.ts';
import { type PartEntry, resolveStatePath } from './service-file.ts';

interface Limits {
  readonly exclude?: string[];
  readonly mask?: string[];
  readonly tables?: string[];
}

const fileOf = (name: string) => join(folderOfAgent(`${name}-0`), 'left-limits.json');

export function leaveLimits(name: string, entry: PartEntry): void {
  const { exclude, mask, tables } = entry;
  if (!isShare(entry)) return;
  if ((exclude ?? mask ?? tables) === undefined) return rmSync(fileOf(name), { force: true });
  writePrivateFile(
    fileOf(name),
    JSON.stringify({ target: describeEntry(entry).target, exclude, mask, tables }),
  );
}

/** @param target the folder's path, or the database's URL */
export function readLeftLimits(name: string, target: string): Limits {
  if (!existsSync(fileOf(name))) return {};
  const { target: earlier, ...limits } = JSON.parse(readFileSync(fileOf(name), 'utf8'));
  return [earlier, resolveStatePath(earlier)].includes(target) ? limits : {};
}
