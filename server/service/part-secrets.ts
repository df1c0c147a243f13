/** Which variables of `service.env` a part gets. With `secrets: own` in the state file, those that its entry lists. */
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute } from 'node:path';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { hasService } from './service-client.ts';
import { type PartEntry, readServiceState, readServiceVariables, resolveStatePath } from './service-file.ts';

/** Saved variables that are settings. Parts mask the values of all others in their errors. */
export const plainVariable = /^(PATH|LANG|LC_ALL|NO_PROXY|(AMPMESH|HF|NODE|SSL)_(?!\w*(KEY|TOKEN)$)\w+)$/i;

/** Among a part's `secrets`, it stands for the machine's common state key. */
export const stateKeyVariable = 'AMPMESH_STATE_KEY';

const scannedBytesMax = 2 ** 20;

/** Every part needs the proxy, although its URL may hold a password. */
export function isSecret(name: string): boolean {
  return !plainVariable.test(name) && !/_PROXY$/i.test(name);
}

export function listSecrets(entry: PartEntry | undefined): readonly string[] {
  return [entry?.secrets ?? []].flat().map(String);
}

export function hasOwnSecrets(): boolean {
  return hasService() && readServiceState().hasOwnSecrets;
}

/** The saved secrets whose names occur in a part's settings, or in the file that it runs. */
export async function findNamedSecrets(entry: PartEntry): Promise<readonly string[]> {
  const texts = [JSON.stringify(entry)];

  for (const word of [entry.run ?? []].flat().map(String)) {
    const path = resolveStatePath(isAbsolute(word) ? word : `${entry.cwd ?? '~'}/${word}`);
    if (existsSync(path) && statSync(path).isFile() && statSync(path).size <= scannedBytesMax)
      texts.push(readFileSync(path, 'utf8'));
  }

  if (typeof entry.agent === 'string') {
    const { readAgentFile } = await import('../../apps/llm/agent-file/read-agent-file.ts');
    texts.push(JSON.stringify(readAgentFile(resolveStatePath(entry.agent))));
  }
  if (entry.embeddings !== undefined) texts.push('AMPMESH_EMBEDDER_KEY');

  const words = new Set(texts.join(' ').match(/\w+/g));
  return Object.keys(readServiceVariables()).filter((name) => isSecret(name) && words.has(name));
}

/** The state key of the project in a folder of this name, which is the same under every launcher. It is made at first use. */
export function readProjectStateKey(folder: string, environment = ''): string {
  const file = homeFolder('agents', `state-${environment || 'default'}.${basename(folder)}.key`);

  if (!existsSync(file)) {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    const secret = privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64url');
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writePrivateFile(file, `${publicKey.export({ format: 'jwk' }).x}.${secret}`);
  }
  return readFileSync(file, 'utf8').trim();
}
