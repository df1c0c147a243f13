/** A backup is a folder: the node's store as of one moment, its other files, and `backup.json` with a checksum of each. */
import { createHash } from 'node:crypto';
import {
  createReadStream,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { pipeline } from 'node:stream/promises';
import * as z from 'zod';
import { AmpError } from '../protocol/errors.ts';

const listFile = 'backup.json';
const storeFile = 'node.sqlite';
/** The node's file of settings, where it has one. */
export const savedConfigFile = 'ampmesh.yaml';

const listSchema = z.object({
  format: z.literal(1),
  name: z.string(),
  atMs: z.number(),
  /** Where the node kept its data. */
  data: z.string(),
  config: z.string().optional(),
  /** SHA-256 by path. */
  files: z.record(
    z.string().refine((path) => !isAbsolute(path) && !path.split(/[/\\]/).includes('..')),
    z.string(),
  ),
});
export type BackupList = z.infer<typeof listSchema>;

export interface BackupSource {
  readonly name: string;
  readonly data: string;
  readonly config: string | undefined;
  /** Has the node copy its store; answers with the copy's path. */
  readonly snapshot: () => Promise<string>;
}

export async function writeBackup(
  folder: string,
  { name, data, config, snapshot }: BackupSource,
): Promise<BackupList> {
  if (!relative(data, folder).startsWith('..'))
    throw new AmpError('AMP-2302', `${folder} lies inside the node's own data folder.`);
  const list: BackupList = { format: 1, name, atMs: Date.now(), data, config, files: {} };
  await fillFolder(folder, async (draft) => {
    const store = await snapshot();
    list.files[storeFile] = await copyFile(store, join(draft, storeFile)).finally(() => rmSync(store));
    // Files never change once they are whole, so all that the store names is among these.
    const others = readdirSync(data, { recursive: true, withFileTypes: true })
      .filter(
        (entry) => entry.isFile() && !/^(node\.sqlite|snapshot-|backup\.json)|\.partial$/.test(entry.name),
      )
      .map((entry) => relative(data, join(entry.parentPath, entry.name)));
    for (const path of others) list.files[path] = await copyFile(join(data, path), join(draft, path));
    if (config !== undefined)
      list.files[savedConfigFile] = await copyFile(config, join(draft, savedConfigFile));
    writeFileSync(join(draft, listFile), JSON.stringify(list, null, 2), { mode: 0o600, flush: true });
  });
  return list;
}

export function readBackupList(folder: string): BackupList {
  try {
    return listSchema.parse(JSON.parse(readFileSync(join(folder, listFile), 'utf8')));
  } catch (cause) {
    throw new AmpError(
      'AMP-2302',
      `${folder} is no backup: ${listFile} is missing, damaged or of a newer release.`,
      { folder },
      cause,
    );
  }
}

export function restoreBackup(folder: string, { files }: BackupList, data: string): Promise<void> {
  return fillFolder(data, async (draft) => {
    for (const [path, sha256] of Object.entries(files))
      if (
        !existsSync(join(folder, path)) ||
        (await copyFile(join(folder, path), join(draft, path))) !== sha256
      )
        throw new AmpError('AMP-2302', `${join(folder, path)} is missing or damaged. Nothing was restored.`, {
          path,
        });
  });
}

/** Nothing is ever written over, and nothing appears in the folder before all of it is written. */
async function fillFolder(folder: string, fill: (draft: string) => Promise<void>): Promise<void> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (readdirSync(folder).some((name) => name !== 'lost+found'))
    throw new AmpError(
      'AMP-2302',
      `${folder} is not empty: choose another folder, or move this one aside while no node runs on it.`,
      { folder },
    );
  // Inside it, since it may be a disk of its own.
  const draft = mkdtempSync(join(folder, 'unfinished-'));
  try {
    await fill(draft);
    for (const name of readdirSync(draft)) renameSync(join(draft, name), join(folder, name));
  } finally {
    rmSync(draft, { recursive: true });
  }
}

/** Answers with the SHA-256 of what it copied. */
async function copyFile(from: string, to: string): Promise<string> {
  const hash = createHash('sha256');
  mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
  await pipeline(
    createReadStream(from).on('data', (chunk) => hash.update(chunk)),
    createWriteStream(to, { mode: 0o600, flush: true }),
  );
  return hash.digest('hex');
}
