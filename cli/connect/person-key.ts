/** The local user's key, which owns their jobs. Copy it to another machine to access the jobs there. */

import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type AgentKey, createAgentKey, readAgentKey } from '../../client/connection/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { AmpError } from '../../protocol/errors.ts';

/** Made at its first use. @throws AmpError AMP-1502 for a file that holds no key. */
export async function openPersonKey(name = 'key'): Promise<AgentKey> {
  const file = homeFolder(name);
  if (!existsSync(file)) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    const draft = `${file}.${crypto.randomUUID()}`;
    writeFileSync(draft, `${await (await createAgentKey()).export()}\n`, { mode: 0o600, flush: true });
    try {
      // Linking is atomic: if two commands start at once, the first key wins and no partial file is visible.
      linkSync(draft, file);
    } catch (error) {
      if (!existsSync(file)) throw error;
    } finally {
      rmSync(draft);
    }
  }
  return readAgentKey(readFileSync(file, 'utf8')).catch((cause: unknown) => {
    const what = `${file} does not contain a key. Copy it again from the machine where you created it, or remove it to get a new key.`;
    throw new AmpError('AMP-1524', what, { file }, cause);
  });
}
