/** A node that joined by a link remembers its mesh, its port for other nodes and its flags, in `mesh.json` of its data folder. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { readSavedText } from '../apps/host/settings-file.ts';
import { isCopiedFolder } from '../node/local/host-binding.ts';
import { writePrivateFile } from '../node/local/private-file.ts';
import { AmpError } from '../protocol/errors.ts';
import { isLoopbackAddress, type JoinFacts, readJoinLink } from './join-link.ts';
import {
  type ResolvedSettings,
  resolveSettings,
  type SettingName,
  type SettingSources,
  settingNames,
  settings,
} from './settings.ts';

/** The same default port as in `ampmesh init`, so that one firewall rule fits all machines. */
const usualPort = 4001;

const joinedSchema = z.object({
  format: z.literal(1),
  name: z.string(),
  mesh: z.string(),
  bootstrap: z.array(z.string()).readonly(),
  swarmKey: z.string().optional(),
  operators: z.array(z.string()).readonly().optional(),
  embedder: z.string().optional(),
  open: z.boolean().optional(),
  listen: z.array(z.string()).readonly(),
  flags: z.record(z.string(), z.unknown()).optional(),
});
type Joined = z.infer<typeof joinedSchema>;

export interface SettledNode extends ResolvedSettings {
  /** Flags of a joined node that hold for this start only. */
  readonly passing: readonly SettingName[];
  /** The flags among `passing` that hold a secret, which `--remember` never saves. */
  readonly secrets: readonly SettingName[];
  /** Saves the settings. Call this once the node runs, so that a failed start changes nothing. */
  remember(bootstrap?: readonly string[]): void;
}

/** The link itself, a file that holds it, or `-` for standard input. */
export function readJoinArgument(given: string): JoinFacts {
  const isFile = given === '-' || (!given.startsWith('ampmesh:') && existsSync(given));
  const text = isFile ? readSavedText(given) : given;
  if (isFile && text.trim() === '') {
    throw new AmpError(
      'AMP-1504',
      `${given === '-' ? 'Standard input' : `The file ${given}`} is empty. Run "ampmesh link" while the node is running to get a link.`,
    );
  }
  return readJoinLink(/ampmesh:join#[\w-]*/.exec(text)?.[0] ?? given);
}

/** A link's fields that serve only the first connection, and are not saved. */
const factsOfOneJoin = { invitation: undefined, fallbacks: undefined };

/** The settings that a node starts with: the given settings, then the remembered settings, then the defaults. */
export async function settleNode(sources: SettingSources, link?: JoinFacts): Promise<SettledNode> {
  const given = { ...sources, flags: { ...link, ...sources.flags } };
  const { values, origins } = resolveSettings(given);
  const file = join(values.data, 'mesh.json');
  const before = readJoined(file);
  const isNewMachine = link?.invitation !== undefined && isCopiedFolder(values.data);
  const earlierName = isNewMachine ? undefined : (before?.flags?.name ?? before?.name);
  const joined: Joined | undefined =
    link === undefined
      ? before
      : {
          ...link,
          ...factsOfOneJoin,
          format: 1,
          name: origins.name === 'default' ? String(earlierName ?? hostname()) : values.name,
          // A mesh without a key that other machines can reach was opened by its creator.
          ...(!link.swarmKey && !link.bootstrap.every(isLoopbackAddress) && { open: true }),
          listen:
            origins.listen === 'default'
              ? await chooseListen(link, values.open, before?.listen)
              : values.listen,
        };
  // If the user names a different mesh, the saved settings and key of this one do not apply.
  const isMeant =
    joined !== undefined && (link !== undefined || origins.mesh === 'default' || values.mesh === joined.mesh);
  const isToKeep = link !== undefined || sources.flags.remember === true;
  if (isToKeep && !isMeant) {
    const what =
      '--remember works only on a node that joined with a link. Other nodes keep their settings in a file (--config).';
    throw new AmpError('AMP-1501', what, { name: 'remember' });
  }
  const named = settingNames.filter(
    (name) => isMeant && name !== 'data' && sources.flags[name] !== undefined,
  );
  const secrets = named.filter((name) => holdsSecret(name, String(sources.flags[name])));
  const kept = named.filter((name) => isToKeep && name !== 'mesh' && !secrets.includes(name));
  const flags = { ...joined?.flags };
  for (const name of kept) {
    flags[name] =
      settings[name].isPath === true && values[name] !== ''
        ? resolve(String(values[name]))
        : sources.flags[name];
  }
  const remembered = isMeant ? { file, values: { ...joined, ...flags } } : undefined;
  const settled = resolveSettings({ ...given, remembered });
  const isReached = settled.values.listen.some(
    (address) => !/^\/ip(4\/127\.|6\/::1\/)|p2p-circuit/.test(address),
  );
  return {
    origins: settled.origins,
    values: {
      ...settled.values,
      relay: settled.origins.relay === 'default' ? isReached : settled.values.relay,
    },
    passing: named.filter((name) => !kept.includes(name)),
    secrets,
    remember(bootstrap = joined?.bootstrap) {
      if (isToKeep) writePrivateFile(file, `${JSON.stringify({ ...joined, bootstrap, flags }, null, 2)}\n`);
    },
  };
}

/** A NATS URL is a secret only if it has a password or a token, which come before an "@". */
function holdsSecret(name: SettingName, value: string): boolean {
  return name === 'workStore' ? value.includes('@') : settings[name].isSecret === true;
}

function readJoined(file: string): Joined | undefined {
  if (!existsSync(file)) return undefined;
  const text = readSavedText(file);
  try {
    return joinedSchema.parse(JSON.parse(text));
  } catch (cause) {
    const what = `${file} is damaged or was written by a newer release. Remove it, and start the node once with --join.`;
    throw new AmpError('AMP-1501', what, { file }, cause);
  }
}

/**
 * Chooses listen addresses that other nodes can reach, with the same port after each restart. The agent port stays on
 * loopback, and so does a mesh without a key that was there.
 */
async function chooseListen(
  { bootstrap, swarmKey }: JoinFacts,
  isOpen: boolean,
  before: readonly string[] = [],
): Promise<readonly string[]> {
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  // The usual port of this machine belongs to the node that is joined, also while that one is down.
  const isBeside = bootstrap.some((candidate) =>
    own.some(({ address }) => candidate.includes(`/${address}/`)),
  );
  const wanted = Number(/\/tcp\/(\d+)/.exec(before.join())?.[1] ?? (isBeside ? 0 : usualPort));
  const port = await tryPort(wanted).catch(() => tryPort(0));
  if (!swarmKey && !isOpen && bootstrap.every(isLoopbackAddress)) return [`/ip4/127.0.0.1/tcp/${port}`];

  const hasIp6 = own.some(({ family, internal, scopeid }) => family === 'IPv6' && !internal && scopeid === 0);
  const isIp6 = hasIp6 || (isBeside && bootstrap.some((address) => address.startsWith('/ip6/')));
  return [`/ip4/0.0.0.0/tcp/${port}`, ...(isIp6 ? [`/ip6/::/tcp/${port}`] : [])];
}

/** Returns the port if it is free, or a free one for 0. */
export async function tryPort(wanted: number): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(wanted);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
