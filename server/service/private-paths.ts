/** Where this machine keeps what deployed code must not read: ampmesh's keys and tokens, and the secrets of its parts. */
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { homeFolder, sharedFolder } from '../../node/local/home-folder.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { readSmallFile } from './part-secrets.ts';
import { readServiceState, resolveStatePath } from './service-file.ts';

export function listPrivatePaths(): string[] {
  const ofNodes = listLocalNodes().flatMap(({ tokenFile, config }) => [
    dirname(tokenFile),
    ...(config === undefined ? [] : [config, join(dirname(config), 'ampmesh-recovery.key')]),
  ]);
  return [join(homedir(), '.ampmesh'), sharedFolder(), homeFolder(), ...ofNodes, ...listPartKeyFiles()];
}

/** The files that an agent file names as `file:PATH`. */
export function listKeyFiles(agentFile: string): string[] {
  // Finds each `file:PATH`, in double quotes, in single quotes or bare.
  const named =
    readSmallFile(agentFile).match(/(?<=")file:[^"\n]+|(?<=')file:[^'\n]+|(?<=\s)file:[^\s,}\]]+/g) ?? [];
  return named.map((place) => resolve(dirname(agentFile), place.slice('file:'.length)));
}

/** The service follows its last valid state file. */
function listPartKeyFiles(): string[] {
  const text = readSmallFile(homeFolder('service', 'last-valid.yaml'));
  const entries = text === '' ? [] : Object.values(readServiceState(text).parts);

  return entries.flatMap((entry) => [
    ...(JSON.stringify(entry).match(/(?<="file:)[^"]+/g) ?? []).map(resolveStatePath),
    ...(typeof entry.agent === 'string' ? listKeyFiles(resolveStatePath(entry.agent)) : []),
  ]);
}
