/** What this machine protects: the places, rule and exclusions of each share. A stopped or removed share keeps them. */
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { isAbsolute, join } from 'node:path';
import * as z from 'zod';
import { writePrivateFile } from '../../node/internal.ts';
import type { AudienceRule } from '../../protocol/privacy/index.ts';
import { folderOfAgent, folderOfAgents } from '../host/agent-home.ts';
import { readAudienceFile } from './stored-rule.ts';

const exclusionsSchema = z.object({
  folder: z.string(),
  patterns: z.array(z.string()).readonly(),
  /** For each place that a pattern has matched: its path in the share at that time. A folder's path ends with `/`. */
  matched: z.record(z.string(), z.string()),
});
export type Exclusions = z.infer<typeof exclusionsSchema>;

export interface RegisteredShare {
  readonly name: string;
  /** Absent for a share that has not started. */
  readonly agentFolder?: string;
  readonly rule: AudienceRule;
  /** See {@link listPlaces}. */
  readonly places: readonly string[];
  readonly exclusions?: Exclusions | undefined;
}

/** One JSON string on each line: the paths that the share has had, and the identities of the folders there. */
const placesFileOf = (agentFolder: string) => join(agentFolder, 'shared-places');
const exclusionsFileOf = (agentFolder: string) => join(agentFolder, 'exclusions.json');

export function readRegistry(): readonly RegisteredShare[] {
  return listSharedFolders().map((name) => {
    const agentFolder = folderOfAgent(name);
    const share = { name, agentFolder, places: readPlaces(agentFolder) };
    try {
      return {
        ...share,
        rule: readAudienceFile(agentFolder)?.rule ?? {},
        exclusions: readExclusions(agentFolder),
      };
    } catch {
      // While a file is damaged, the whole folder is protected.
      return { ...share, rule: { audience: [] } };
    }
  });
}

/** The names of this machine's agents that share a folder, or did. */
export function listSharedFolders(): readonly string[] {
  const names = existsSync(folderOfAgents()) ? readdirSync(folderOfAgents()) : [];
  return names.filter((name) => existsSync(join(folderOfAgents(), name, 'audience.json'))).sort();
}

/** An identity that survives a rename. The creation time tells a reused inode number apart. */
export function identifyPlace(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  const info = statSync(path, { bigint: true, throwIfNoEntry: false });
  return info && `${info.ino} ${info.birthtimeNs || info.dev}`;
}

/** A folder's real path and its identity. */
export function listPlaces(path: string): readonly string[] {
  const identity = identifyPlace(path);
  return identity === undefined ? [] : [realpathSync(path), identity];
}

/** The paths that a share has had, the latest last. */
export function listPaths({ places }: RegisteredShare): readonly string[] {
  return places.filter((place) => isAbsolute(place));
}

export function rememberPlace(agentFolder: string, folder: string): void {
  const known = readPlaces(agentFolder);
  const added = listPlaces(folder).filter((place) => !known.includes(place));
  const lines = added.map((place) => `${JSON.stringify(place)}\n`).join('');
  if (lines !== '') appendFileSync(placesFileOf(agentFolder), lines, { mode: 0o600, flush: true });
}

function readPlaces(agentFolder: string): readonly string[] {
  const file = placesFileOf(agentFolder);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.flatMap((line) => {
    try {
      return String(JSON.parse(line));
    } catch {
      // The last line is empty, or was cut by a crash.
      return [];
    }
  });
}

/** @throws Error if the file is damaged */
export function readExclusions(agentFolder: string): Exclusions | undefined {
  const file = exclusionsFileOf(agentFolder);
  if (!existsSync(file)) return undefined;
  try {
    return exclusionsSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    throw new Error(`${file} is damaged. Check the share's exclusions, and delete that file`);
  }
}

export function writeExclusions(agentFolder: string, exclusions: Exclusions): void {
  const before = readExclusions(agentFolder);
  const text = JSON.stringify(exclusions);
  const isUnchanged =
    before === undefined ? exclusions.patterns.length === 0 : JSON.stringify(before) === text;
  if (isUnchanged) return;

  writePrivateFile(exclusionsFileOf(agentFolder), text);
  // Other shares watch the agents' folders, and rescan now in case they have the same files.
  utimesSync(agentFolder, new Date(), new Date());
}
