/** A backup is a folder with a snapshot of each of the node's databases, its other files, and their checksums in `backup.json`. */
import { createHash, randomUUID } from 'node:crypto';
import {
  cpSync,
  createReadStream,
  createWriteStream,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, isAbsolute, join, relative } from 'node:path';
import { pipeline } from 'node:stream/promises';
import * as z from 'zod';
import { openSqliteStore } from '../../node/adapters/sqlite-store.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { markGraphRestored } from '../../node/runtime/graph/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { restoreMarker } from '../../protocol/raft/index.ts';
import { deployKeysFolder, listDeployKeys } from './backup-deploy-keys.ts';
import { copyOpenDatabase } from './copy-open-database.ts';

const listFile = 'backup.json';
const storeFile = 'node.sqlite';
/** Holds the copy of `$AMPMESH_HOME/agents`. */
const agentsFolder = 'home-agents';
/** A share builds these again from its folder. */
const ofShareIndex = /[/\\](documents-\d+\.db$|query-cache[/\\])/;
/** Holds the service's variables, its expectations, and what it knows about the origin of its settings. */
export const serviceFolder = 'home-service';
const serviceFiles = ['service.env', 'access.yaml', 'service/{inherited-grants,profile-*}.json'];
const isDatabase = (path: string) => /\.sqlite$|^agent\.db$/.test(basename(path));
/** Files that belong to an open database, unfinished ones, and views that a node rebuilds. */
const isTransient = (name: string) =>
  /^(snapshot-|backup\.json$)|\.(partial|graph-view(-\w+)?|sqlite-\w+|sqlite\.(pid|open)|db-\w+|db\.pid)$/.test(
    name,
  );
/** The node's file of settings, if the node has such a file. */
export const savedConfigFile = 'ampmesh.yaml';
/** The state file of the service, if the service runs the node. */
export const savedServiceFile = 'service.yaml';

const listSchema = z.object({
  format: z.literal(1),
  name: z.string(),
  atMs: z.number(),
  /** Where the node kept its data. */
  data: z.string(),
  config: z.string().optional(),
  /** Where the service kept its state file. */
  service: z.string().optional(),
  /** SHA-256 by path. */
  files: z.record(
    z.string().refine((path) => !isAbsolute(path) && !path.split(/[/\\]/).includes('..')),
    z.string(),
  ),
});
export type BackupList = z.infer<typeof listSchema>;

/** A backup may be restored on any machine, and holds no keys of the machine that this one was copied from. */
const ofThisHost = /^(host\.json$|copied-|new-key)/;
/** The values of calls, which go as soon as they are read. */
const ofOpenCall = /^values[/\\]/;

export interface BackupSource {
  readonly name: string;
  readonly data: string;
  readonly config: string | undefined;
  /** The state file of the service, if the service runs the node. */
  readonly service?: string | undefined;
  /** Has the node copy its databases. Returns the path of each copy by the name of its database. */
  readonly snapshot: () => Promise<Readonly<Record<string, string>>>;
}

/** @throws AmpError AMP-1303 if a copied database is damaged. */
export async function writeBackup(
  folder: string,
  { name, data, config, service, snapshot }: BackupSource,
): Promise<BackupList> {
  if (!relative(data, folder).startsWith('..')) {
    throw new AmpError('AMP-2302', `${folder} lies inside the node's own data folder.`);
  }
  const list: BackupList = { format: 1, name, atMs: Date.now(), data, config, service, files: {} };
  await fillFolder(folder, async (draft) => {
    async function add(path: string, from: string): Promise<void> {
      if (isDatabase(path) && !path.startsWith('blobs')) verifyDatabase(from, draft);
      list.files[path] = await copyFile(from, join(draft, path));
    }
    for (const path of listFiles(homeFolder('agents')).filter((file) => !ofShareIndex.test(file))) {
      const file = homeFolder('agents', path);
      const copy = isDatabase(path) ? join(draft, 'snapshot-agent') : undefined;
      // A running agent may have deleted the file since it was listed.
      if (!existsSync(file)) continue;
      if (copy !== undefined) await copyOpenDatabase(file, copy);
      await add(join(agentsFolder, path), copy ?? file);
      if (copy !== undefined) rmSync(copy);
    }
    for (const path of listDeployKeys()) await add(join(deployKeysFolder, path), homeFolder(path));
    for (const path of service === undefined ? [] : globSync(serviceFiles, { cwd: homeFolder() })) {
      await add(join(serviceFolder, path), homeFolder(path));
    }

    const snapshots = await snapshot();
    try {
      for (const [path, copy] of Object.entries(snapshots)) await add(path, copy);
    } finally {
      for (const copy of Object.values(snapshots)) rmSync(copy);
    }
    // Complete files never change, so every file that the snapshot refers to is among these.
    for (const path of listFiles(data)) {
      const isLeftOut = Object.hasOwn(snapshots, path) || ofThisHost.test(path) || ofOpenCall.test(path);
      if (!isLeftOut) {
        await add(path, join(data, path));
      }
    }
    if (config !== undefined) await add(savedConfigFile, config);
    if (service !== undefined) await add(savedServiceFile, service);
    writeFileSync(join(draft, listFile), JSON.stringify(list, null, 2), { mode: 0o600, flush: true });
  });
  return list;
}

function listFiles(folder: string): readonly string[] {
  return (existsSync(folder) ? readdirSync(folder, { recursive: true, withFileTypes: true }) : [])
    .filter((entry) => entry.isFile() && !isTransient(entry.name))
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)));
}

/** Opening a store runs SQLite's integrity check. It also writes, so a scratch copy is opened. */
function verifyDatabase(file: string, folder: string): void {
  const scratch = mkdtempSync(join(folder, 'check-'));
  try {
    cpSync(file, join(scratch, basename(file)));
    openSqliteStore({ file: join(scratch, basename(file)) }).close();
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

export function readBackupList(folder: string): BackupList {
  try {
    return listSchema.parse(JSON.parse(readFileSync(join(folder, listFile), 'utf8')));
  } catch (cause) {
    throw new AmpError(
      'AMP-2302',
      `${folder} is not a backup: ${listFile} is missing, damaged or of a newer release.`,
      { folder },
      cause,
    );
  }
}

export function restoreBackup(folder: string, { files }: BackupList, data: string): Promise<void> {
  return fillFolder(data, async (draft) => {
    for (const [path, sha256] of Object.entries(files)) {
      if (
        !existsSync(join(folder, path)) ||
        (await copyFile(join(folder, path), join(draft, path))) !== sha256
      ) {
        throw new AmpError('AMP-2302', `${join(folder, path)} is missing or damaged. Nothing was restored.`, {
          path,
        });
      }
    }
    const store = openSqliteStore({ file: join(draft, storeFile) });
    store.commit([restoreMarker(randomUUID())]);
    markGraphRestored(store, Date.now());
    store.close();
  });
}

/** Moves restored agents from the data folder to `target`. Returns the names that exist there already and were left out. */
export function restoreAgents(data: string, target: string): readonly string[] {
  const source = join(data, agentsFolder);
  if (!existsSync(source)) return [];
  const existing = readdirSync(source).filter((name) => existsSync(join(target, name)));
  mkdirSync(target, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(source)) {
    if (!existing.includes(name)) cpSync(join(source, name), join(target, name), { recursive: true });
  }
  rmSync(source, { recursive: true });
  return existing;
}

/** Fills a new folder atomically: it appears only when complete, and never replaces an existing one. */
async function fillFolder(folder: string, fill: (draft: string) => Promise<void>): Promise<void> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (readdirSync(folder).some((name) => name !== 'lost+found')) {
    throw new AmpError(
      'AMP-2302',
      `${folder} is not empty. Choose another folder, or stop any node that uses this folder and then move the folder away.`,
      { folder },
    );
  }
  // Create the draft inside the folder, which may be on a separate file system. It is hidden, so that no share reads it.
  const draft = mkdtempSync(join(folder, '.unfinished-'));
  try {
    await fill(draft);
    // A share recognizes the folder by its store and a token, so the store moves first.
    for (const name of new Set([storeFile, ...readdirSync(draft).sort()])) {
      renameSync(join(draft, name), join(folder, name));
    }
  } finally {
    rmSync(draft, { recursive: true });
  }
}

/** Copies a file and returns the SHA-256 of its content. */
async function copyFile(from: string, to: string): Promise<string> {
  const hash = createHash('sha256');
  mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
  await pipeline(
    createReadStream(from).on('data', (chunk) => hash.update(chunk)),
    createWriteStream(to, { mode: 0o600, flush: true }),
  );
  return hash.digest('hex');
}
