/** `ampmesh add ollama`, `add URL` and `add --mcp`. */

import { AmpError } from '../../protocol/errors.ts';
import { toPartName } from '../../server/service/index.ts';
import { note } from '../screen.ts';
import { readModelShare, readToolShare, type ShareFlags } from '../share-flags.ts';

const commonFlags = ['name', 'with', 'key', 'only', 'env', 'json'];
const modelFlags = ['concurrency', 'budget', 'personBudget', 'per', 'price', 'window'];
const toolFlags = ['mcp', 'approve', 'reads', 'timeout'];
const toFlag = (name: string) => `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;

type ServerFlags = ShareFlags & { readonly name?: string; readonly mcp?: string };

function listGiven(flags: object): string[] {
  return Object.entries(flags).flatMap(([name, value]) => ([value ?? []].flat().length > 0 ? name : []));
}

/** An ignored budget or audience would share more than the user means to. */
function refuseFlag(name: string | undefined, what: string): void {
  if (name !== undefined) throw new AmpError('AMP-1502', `${toFlag(name)} does not apply to ${what}.`);
}

export function refuseServerFlags(flags: object): void {
  const ofServers = ['key', 'only', ...modelFlags, ...toolFlags];
  refuseFlag(
    listGiven(flags).find((name) => ofServers.includes(name)),
    'a folder or an agent file',
  );
}

/** Returns the part's name and entry. The server is tried first, so that a mistake is reported at once. */
export async function readServerPart(target: string | undefined, flags: ServerFlags) {
  const own = [...commonFlags, ...(flags.mcp === undefined ? modelFlags : toolFlags)];
  refuseFlag(
    listGiven(flags).find((name) => !own.includes(name)),
    'this kind of server',
  );
  const { openSecrets } = await import('../../agents/yaml/read-agent-file.ts');
  const secrets = openSecrets('The command');
  if (flags.mcp !== undefined) {
    if (target !== undefined) throw new AmpError('AMP-1502', 'Put the whole command after --mcp in quotes.');
    const { name, settings } = await readToolShare(flags.mcp, flags);
    const { openToolShareKind } = await import('../../agents/sharing/tool-share.ts');
    await (await openToolShareKind(name, settings, { folder: process.cwd(), secrets, warn: note })).close?.();
    return { name: flags.name ?? toPartName(name), entry: { ...settings, cwd: process.cwd() } };
  }
  const { name, settings } = await readModelShare(target!, flags);
  const { readModelServer } = await import('../../agents/sharing/model-share.ts');
  await readModelServer(name, settings, secrets);
  const { url, ...options } = settings;
  return { name: flags.name ?? toPartName(name), entry: { models: url, ...options } };
}
