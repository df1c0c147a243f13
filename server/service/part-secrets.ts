/** Which variables of `service.env` a part gets: the plain settings, and the secrets that it names. */

import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute } from 'node:path';
import { isResourceVariable } from '../../apps/host/resource-variable.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { type PartEntry, readServiceVariables, resolveStatePath } from './service-file.ts';

const settingVariable =
  /^(PATH|LANG|LC_ALL|TZ|NO_PROXY|(AMPMESH|HF|NODE|SSL|OTEL)_(?!\w*(KEY|TOKEN|HEADERS)$)\w+)$/i;

/** Whether a saved variable is a setting. Parts mask the values of all others in their errors. */
export const isPlainVariable = (name: string) => settingVariable.test(name) || isResourceVariable(name);

/** The variables that a node reads. Other variables may change without a restart of the node. */
export const nodeVariable = /^(AMPMESH_|HF_|NODE_|SSL_)|_PROXY$/i;

/** Among a part's `secrets`, it stands for the machine's state key. */
export const stateKeyVariable = 'AMPMESH_STATE_KEY';

const scannedBytesMax = 2 ** 20;

/** Every part needs the proxy and the collector of spans, although their settings may hold a password. */
export function isSecret(name: string): boolean {
  return !isPlainVariable(name) && !/_PROXY$|^OTEL_/i.test(name);
}

export function listSecrets(entry: PartEntry | undefined): readonly string[] {
  return [entry?.secrets ?? []].flat().map(String);
}

/** The secrets that a part gets, sorted: those that its entry lists, and each `env:NAME` of its settings or its agent file. */
export function listGrantedSecrets(entry: PartEntry): readonly string[] {
  const file = typeof entry.agent === 'string' ? readSmallFile(resolveStatePath(entry.agent)) : '';
  const named = `${JSON.stringify(entry)} ${file}`.match(/(?<=\benv:)\w+/g) ?? [];
  if (entry.embeddings !== undefined) {
    return listOnce([...listSecrets(entry), ...named, 'AMPMESH_EMBEDDER_KEY']);
  }
  return listOnce([...listSecrets(entry), ...named]);
}

/** The saved secrets whose names occur in a part's settings, or in the file that it runs. */
export async function findNamedSecrets(entry: PartEntry): Promise<readonly string[]> {
  const texts = [JSON.stringify({ ...entry, secrets: undefined })];

  for (const word of [entry.run ?? []].flat().map(String)) {
    texts.push(readSmallFile(resolveStatePath(isAbsolute(word) ? word : `${entry.cwd ?? '~'}/${word}`)));
  }

  if (typeof entry.agent === 'string') {
    const { readAgentFile } = await import('../../apps/llm/agent-file/read-agent-file.ts');
    texts.push(JSON.stringify(readAgentFile(resolveStatePath(entry.agent))));
  }

  const words = new Set(texts.join(' ').match(/\w+/g));
  return Object.keys(readServiceVariables()).filter((name) => isSecret(name) && words.has(name));
}

const listOnce = (names: readonly string[]) => [...new Set(names)].sort();

export function readSmallFile(path: string): string {
  const isSmall = existsSync(path) && statSync(path).isFile() && statSync(path).size <= scannedBytesMax;
  return isSmall ? readFileSync(path, 'utf8') : '';
}

/**
 * The state key of the project in a folder of this name, which is the same under every launcher. In an environment, it is made at
 * first use. Outside one, a project without such a file uses the machine's key.
 */
export function readProjectStateKey(folder: string, environment = ''): string | undefined {
  const file = homeFolder('agents', `state-${environment || 'default'}.${basename(folder)}.key`);

  if (!existsSync(file)) {
    if (environment === '') return undefined;
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    const secret = privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64url');
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writePrivateFile(file, `${publicKey.export({ format: 'jwk' }).x}.${secret}`);
  }
  return readFileSync(file, 'utf8').trim();
}
