/** `ampmesh add ollama`, `add openai`, `add URL`, `add --serve` and `add --mcp`. */

import { existsSync } from 'node:fs';
import { describeProviderShare } from '../../apps/llm/sharing/describe-share.ts';
import type { ModelShareSettings, ToolShareSettings } from '../../apps/llm/sharing/share-settings.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ModelFacts } from '../../protocol/models/shared-models.ts';
import { toPartName } from '../../server/service/index.ts';
import { describeEntry, openPart } from '../../server/service/part-kinds.ts';
import { askService, serviceFile } from '../../server/service/service-client.ts';
import {
  type PartEntry,
  readServiceState,
  readServiceVariables,
  resolveStatePath,
} from '../../server/service/service-file.ts';
import { type RuleFlags, readDailyFlag } from '../access/rule-flags.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { readModelShare, readServedShare, readToolShare, type ShareFlags } from '../flags/share-flags.ts';
import { note } from '../terminal/screen.ts';
import { checkPools } from './check-pool.ts';

const commonFlags = ['name', 'with', 'key', 'only', 'env', 'json'];
const modelFlags = ['concurrency', 'budget', 'personBudget', 'per', 'price', 'window', 'local'];
const serveFlags = ['serve', 'gpus'];
const toolFlags = ['mcp', 'approve', 'reads', 'timeout'];
const toFlag = (name: string) => `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;

type ServerFlags = ShareFlags &
  RuleFlags & {
    readonly name?: string;
    readonly mcp?: string;
    readonly serve?: string;
    readonly force?: boolean | undefined;
    readonly json?: boolean | undefined;
  };

export function listGiven(flags: object): string[] {
  return Object.entries(flags).flatMap(([name, value]) => ([value ?? []].flat().length > 0 ? name : []));
}

/** An ignored budget or audience would share more than the user means to. */
export function refuseFlag(name: string | undefined, what: string): void {
  if (name !== undefined) throw new AmpError('AMP-1502', `${toFlag(name)} does not apply to ${what}.`);
}

export function refuseServerFlags(flags: object): void {
  const ofServers = ['key', 'only', ...modelFlags, ...serveFlags, ...toolFlags];
  refuseFlag(
    listGiven(flags).find((name) => ofServers.includes(name)),
    'a folder or an agent file. To change a shared server, repeat its --mcp or its URL',
  );
}

/**
 * Returns the part's name and entry. Adding a server again changes the given options, and keeps the others. The server is
 * tried first, so that a mistake is reported at once.
 */
export async function readServerPart(target: string | undefined, flags: ServerFlags) {
  const allowedFlags = [...commonFlags, ...(flags.mcp === undefined ? modelFlags : [...toolFlags, 'daily'])];
  if (flags.mcp === undefined) allowedFlags.push(...(flags.serve === undefined ? ['force'] : serveFlags));
  if (flags.mcp === undefined && flags.daily !== undefined) {
    refuseFlag('daily', 'a model server. Use --person-budget with --per day');
  }
  refuseFlag(
    listGiven(flags).find((name) => !allowedFlags.includes(name)),
    'this kind of server',
  );
  if ((flags.mcp ?? flags.serve) !== undefined && target !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `Put the whole command after ${flags.mcp ? '--mcp' : '--serve'} in quotes.`,
    );
  }
  const { usual, given } = await readGiven(target, flags);
  const [name, earlier] = findEarlier(given, flags.name) ?? [flags.name ?? usual];
  // A provider's usual variable must not replace a key that was named earlier.
  const keptKey = flags.key === undefined && earlier?.key !== undefined && { key: earlier.key };
  const entry = earlier === undefined ? given : keepOptions(name, earlier, { ...given, ...keptKey });
  if (flags.serve === undefined) await tryServer(name, entry, flags);
  const kept = Object.keys(earlier ?? {}).filter(
    (field) => allowedFlags.includes(field) && !(field in given),
  );
  if (kept.length > 0 && flags.json !== true) {
    note(
      `${name} keeps its ${kept.map(toFlag).join(', ')}. To drop an option, run "ampmesh remove ${name}" and add it again.`,
    );
  }
  return { name, entry };
}

async function readGiven(
  target: string | undefined,
  flags: ServerFlags,
): Promise<{ usual: string; given: PartEntry }> {
  if (flags.mcp !== undefined) {
    const { name, settings } = await readToolShare(flags.mcp, flags);
    return {
      usual: toPartName(name),
      given: {
        ...settings,
        ...(flags.daily !== undefined && { daily: readDailyFlag(flags.daily) }),
        cwd: process.cwd(),
      },
    };
  }
  if (flags.serve !== undefined) {
    const settings = await readServedShare(flags.serve, flags);
    return { usual: 'models', given: { ...settings, cwd: process.cwd(), env: await readServerVariables() } };
  }
  const { name, settings } = await readModelShare(target!, flags);
  const { url, ...options } = settings;
  return { usual: toPartName(name), given: { models: url, ...options } };
}

/** A server may need what this shell has activated, such as a virtual environment. A proxy's address may hold a password. */
async function readServerVariables(): Promise<NodeJS.ProcessEnv> {
  const { isServerVariable } = await import('../../apps/llm/sharing/serving/open-servers.ts');
  const saved = readServiceVariables();
  const isWanted = (name: string) =>
    isServerVariable(name) && !/^(HOME|USER|LOGNAME|TMPDIR)$|_PROXY$/i.test(name);
  return Object.fromEntries(
    Object.entries(process.env).filter(([name, value]) => isWanted(name) && value !== saved[name]),
  );
}

/** Finds the part that already shares this server. With a new `--name`, the server is shared a second time. */
function findEarlier(given: PartEntry, wanted: string | undefined) {
  const keyOf = (entry: PartEntry) => Object.values(describeEntry(entry)).join(' ').replace(/\/+$/, '');
  const parts = existsSync(serviceFile()) ? readServiceState().parts : {};
  const same = Object.entries(parts).filter(([, entry]) => keyOf(entry) === keyOf(given));
  if (wanted !== undefined) return same.find(([name]) => name.toLowerCase() === wanted.toLowerCase());
  if (same.length < 2) return same[0];
  const names = same.map(([name]) => name).join(', ');
  throw new AmpError('AMP-1502', `This server is shared as ${names}. Choose one with --name.`);
}

function keepOptions(name: string, earlier: PartEntry, { cwd, ...given }: PartEntry): PartEntry {
  const folder = resolveStatePath(String(earlier.cwd ?? '.'));
  // The same command may mean other files in another folder.
  if (cwd !== undefined && cwd !== folder && !/^https?:\/\//.test(String(given.mcp))) {
    const todo = 'To change it, run this command there. To share it a second time, give a new --name.';
    throw new AmpError('AMP-1502', `${name} already runs this command in ${folder}.`, {}, undefined, todo);
  }
  const env = { ...(earlier.env as object), ...(given.env as object) };
  return { ...earlier, ...given, ...('env' in given && { env }) };
}

async function tryServer(name: string, entry: PartEntry, { force }: ServerFlags): Promise<void> {
  // A key that was given earlier may be known only to the service.
  for (const [variable, value] of Object.entries(readServiceVariables())) {
    if (JSON.stringify(entry).includes(`"env:${variable}"`)) process.env[variable] ??= value;
  }
  const { openSecrets } = await import('../../apps/llm/agent-file/read-agent-file.ts');
  const secrets = openSecrets('The command');
  const { models, daily: _, cwd = '.', ...options } = (await openPart(entry)).settings as PartEntry;
  if (models !== undefined) {
    const { readModelServer } = await import('../../apps/llm/sharing/model-share.ts');
    const server = await readModelServer(name, { url: models, ...options } as ModelShareSettings, secrets);
    await checkPoolsOfPart(name, server.models, force);
    if (options.provider !== undefined) note(...describeProviderShare(server));
    return;
  }
  const { openToolShareKind } = await import('../../apps/llm/sharing/tool-share.ts');
  const init = { folder: resolveStatePath(String(cwd)), secrets, warn: note };
  await (await openToolShareKind(name, options as ToolShareSettings, init)).close?.();
}

/** While the node is down, its pools are unknown. `ampmesh models` then warns of a mixed one later. */
async function checkPoolsOfPart(name: string, models: readonly ModelFacts[], force: boolean | undefined) {
  const service = await askService();
  if (service?.node.httpUrl === undefined) return;

  const node = findNodes({ node: service.node.httpUrl }, 'agent')[0]!;
  const ownAgents = service.parts.find((part) => part.name === name)?.agents?.map(({ did }) => did);
  await checkPools(node, models, { ownAgents, force });
}
