/** Early releases ignored `AMPMESH_HOME` for a node's data. Such a node must not start again with a new identity. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { hostFolder } from '../../node/local/home-folder.ts';

export function findDefaultData(home: string | undefined): string {
  const usual = join(homedir(), '.ampmesh', 'node');
  if (existsSync(hostFolder())) return join(hostFolder(), 'node');
  if (!home) return usual;
  return existsSync(usual) && !existsSync(join(home, 'node')) ? usual : join(home, 'node');
}
