/** The current rules of private sources, and the identities of the hosts that may get their data. */
import type { Agent } from '../../../client/connection/index.ts';
import { identify, identifyByNodes, readRequesterIdentity } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import {
  type Delegation,
  type Identity,
  type RuledSource,
  readAudienceTags,
} from '../../../protocol/privacy/index.ts';
import { askToAdmit } from './owner-protocol.ts';
import { type ListedSource, readDirectory } from './read-directory.ts';

export interface KnownSource extends RuledSource {
  readonly name: string;
  /** Absent if the source has not admitted the requester just now. */
  readonly epoch?: number;
  readonly isCode?: boolean;
}

interface Fresh<Value> {
  untilMs: number;
  readonly value: Promise<Value>;
}

/** One round of requests shares its look-ups. A changed rule or group applies after this time. */
export const freshMs = 1_000;
const rememberedMax = 4_096;

const caches = new WeakMap<object, ReturnType<typeof createCache>>();

function createCache() {
  return {
    sources: new Map<string, Fresh<KnownSource>>(),
    hosts: new Map<string, Fresh<Identity>>(),
    code: new Map<'all', Fresh<ReadonlyMap<string, ListedSource>>>(),
    batch: undefined as { dids: string[]; found: Promise<readonly Identity[]> } | undefined,
  };
}

function cacheOf(key: Agent | Delegation) {
  return caches.get(key) ?? caches.set(key, createCache()).get(key)!;
}

function readFresh<Value>(map: Map<string, Fresh<Value>>, key: string): Promise<Value> | undefined {
  const known = map.get(key);
  return known !== undefined && Date.now() < known.untilMs ? known.value : undefined;
}

function remember<Value>(map: Map<string, Fresh<Value>>, key: string, value: Promise<Value>): Promise<Value> {
  const entry = { untilMs: Infinity, value };
  map.delete(key);
  map.set(key, entry);
  evictOldest(map, rememberedMax);
  value.then(
    () => {
      entry.untilMs = Date.now() + freshMs;
    },
    () => map.delete(key),
  );
  return value;
}

/** Keeps the rule that came with a reply. */
export function noteRule(agent: Agent, source: KnownSource, delegation?: Delegation): void {
  void remember(cacheOf(delegation ?? agent).sources, source.agent, Promise.resolve(source));
}

export function readSource(agent: Agent, did: string, delegation?: Delegation): Promise<KnownSource> {
  return readFresh(cacheOf(delegation ?? agent).sources, did) ?? refreshSource(agent, did, delegation);
}

/** Asks the source now. An offline source keeps its last known rule. */
export function refreshSource(agent: Agent, did: string, delegation?: Delegation): Promise<KnownSource> {
  const { sources } = cacheOf(delegation ?? agent);
  const known = sources.get(did);

  async function lookUp(): Promise<KnownSource> {
    const last = await known?.value;
    const code = last === undefined || last.isCode ? await readCodeSource(agent, did) : undefined;
    if (code !== undefined) return code;

    const reply = await askToAdmit(agent, did as Did, [], delegation);
    if (typeof reply === 'string') {
      return {
        agent: did,
        name: last?.name ?? 'a source that does not answer',
        rule: last?.rule,
        ...(last?.isCode && { isCode: true }),
      };
    }
    const { name, rule, epoch = 0, isRefused, isRestricted } = reply;
    if (isRefused) return { agent: did, name, rule: undefined };
    return { agent: did, name, epoch, rule: isRestricted === false ? { owner: {} } : rule };
  }
  return remember(sources, did, lookUp());
}

/** The node of a source in code announces its audience, and enforces it. */
async function readCodeSource(agent: Agent, did: string): Promise<KnownSource | undefined> {
  const { code } = cacheOf(agent);
  const list = async () =>
    new Map(
      (await readDirectory(agent)).sources.flatMap((source) =>
        source.isCode ? [[source.agent, source]] : [],
      ),
    );
  const listed = (await (readFresh(code, 'all') ?? remember(code, 'all', list()))).get(did);
  const { audience } = readAudienceTags(listed?.tags);
  if (listed === undefined || audience === undefined) return undefined;

  const { signer, person } = await identifyHost(agent, did);
  return {
    agent: did,
    name: listed.placement.name,
    epoch: 0,
    isCode: true,
    rule: { audience, admitsTeam: true, owner: { signer, person } },
  };
}

/**
 * Identifies who runs an agent. If no node vouches for that, as for a guest's request, the identity has no signer,
 * and nothing admits it.
 */
export function identifyHost(agent: Agent, did: string): Promise<Identity> {
  const cache = cacheOf(agent);
  const known = readFresh(cache.hosts, did);
  if (known !== undefined) return known;

  if (cache.batch === undefined) {
    const dids: string[] = [];
    const found = Promise.resolve().then(() => {
      cache.batch = undefined;
      return identifyByNodes(agent, dids);
    });
    cache.batch = { dids, found };
  }
  const at = cache.batch.dids.length;
  cache.batch.dids.push(did);
  const unproven: Identity = { agent: did, groups: [] };
  return remember(
    cache.hosts,
    did,
    cache.batch.found.then(
      (all) => all[at] ?? unproven,
      () => unproven,
    ),
  );
}

/** The person for whom the agent works, with their current groups. */
export async function identifyRequester(agent: Agent, delegation?: Delegation): Promise<Identity> {
  const own = delegation ? undefined : await readRequesterIdentity(agent);
  if (own?.identity.limits !== undefined) return own.identity;
  const credential = delegation?.requester ?? own?.credential;
  if (credential === undefined) return { agent: agent.did, groups: [] };
  return (await identify(agent, [{ agent: credential.agent, credential }]))[0]!;
}
