/** The folder of one agent: its key, and one SQLite file for all else. The file's lock keeps a second process out. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type AgentKey, createAgentKey, readAgentKey } from '../../client/connection/index.ts';
import {
  deferWhenFull,
  homeFolder,
  openSqliteStore,
  type SqliteStore,
  writePrivateFile,
} from '../../node/internal.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';

export interface AgentHome {
  /** The agent's name including its number, such as `writer-0`. */
  readonly name: string;
  readonly folder: string;
  /** The agent's store. Closing it releases the folder's lock. */
  readonly store: SqliteStore;
}

/** A source answers although it cannot store these. */
const cacheBuckets = ['documents-announced', 'source-snapshots-1'];

export function folderOfAgents(): string {
  return homeFolder('agents');
}

/** @throws AmpError AMP-1502 for a name that is a path */
export function folderOfAgent(name: string): string {
  if (/[/\\\p{C}]|^\.*$/u.test(name)) {
    throw new AmpError(
      'AMP-1502',
      `"${name}" is not a valid name for an agent: use alphanumeric characters, ".", "_" and "-".`,
    );
  }
  return join(folderOfAgents(), name);
}

/** The path of the marker file whose presence pauses the agent. */
export const pauseFileOf = (folder: string) => join(folder, 'paused');
/** The path of the copy of the agent file from its last run, for `ampmesh agent export`. */
export const lastFileOf = (folder: string) => join(folder, 'agent.yaml');

/** @throws AmpError AMP-2106 when the agent runs already */
export function openAgentHome(name: string): AgentHome {
  const folder = folderOfAgent(name);
  try {
    return {
      name,
      folder,
      store: deferWhenFull(
        openSqliteStore({ file: join(folder, 'agent.db'), survivesFullDisk: true }),
        ({ bucket }) => cacheBuckets.includes(bucket),
      ),
    };
  } catch (error) {
    if (!isErrorNamed(error, 'store-in-use')) throw error;
    const where = error.facts.pid === undefined ? '' : `, as process ${error.facts.pid}`;
    throw new AmpError('AMP-2106', `The agent ${name} is already running${where}.`, error.facts, error);
  }
}

export function isRunningElsewhere(error: unknown): error is AmpError {
  return isErrorNamed(error, 'agent-runs');
}

/** An agent keeps its key, and with it its reputation, from one run to the next. */
export async function keepKey(home: AgentHome): Promise<AgentKey> {
  const file = join(home.folder, 'key');
  if (existsSync(file)) return readAgentKey(readFileSync(file, 'utf8'));
  const key = await createAgentKey();
  await writeKey(home, key);
  return key;
}

export async function writeKey({ folder }: AgentHome, key: AgentKey): Promise<void> {
  writePrivateFile(join(folder, 'key'), `${await key.export()}\n`);
}
