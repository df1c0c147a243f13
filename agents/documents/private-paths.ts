/** The places of this machine's private folders, so that a share of an enclosing folder leaves them out. */
import { existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { folderOfAgent } from '../host/agent-home.ts';
import { listSharedFolders } from './access-log.ts';
import { readAudienceFile } from './audience-file.ts';

const fileOf = (agentFolder: string) => join(agentFolder, 'shared-path');

export function rememberPath(agentFolder: string, folder: string): void {
  writeFileSync(fileOf(agentFolder), resolve(folder), { mode: 0o600 });
}

/** The share's name by real path. A share that is stopped or removed keeps its rule, and so does a damaged one. */
export function listPrivatePaths(): ReadonlyMap<string, string> {
  const entries = listSharedFolders().flatMap((name) => {
    const file = fileOf(folderOfAgent(name));
    const path = existsSync(file) && isPrivate(name) ? readFileSync(file, 'utf8') : '';
    return existsSync(path) ? [[realpathSync(path), name] as const] : [];
  });
  return new Map(entries);
}

function isPrivate(name: string): boolean {
  try {
    return readAudienceFile(folderOfAgent(name))?.rule.audience !== undefined;
  } catch {
    return true;
  }
}
