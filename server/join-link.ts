/** `ampmesh:join#…`: mesh name, addresses to start from, its operators, and for a closed mesh its swarm key, in one text. */
import { fromBase64Url, readUtf8 } from '../protocol/bytes.ts';
import { AmpError } from '../protocol/errors.ts';

export interface JoinFacts {
  readonly mesh: string;
  readonly bootstrap: readonly string[];
  readonly swarmKey?: string;
  /** DIDs of nodes whose tokens are good in the whole mesh. */
  readonly operators?: readonly string[];
  /** Only `multilingual` travels in a link, since that embedder must be the same on every node. */
  readonly embedder?: 'multilingual';
  /** The secret of an invitation, which the node of the first address has issued. */
  readonly invitation?: string;
  /** Further addresses at which to present the invitation. */
  readonly fallbacks?: readonly string[] | undefined;
}

const prefix = 'ampmesh:join#';

export function writeJoinLink(facts: JoinFacts): string {
  return prefix + Buffer.from(JSON.stringify(facts)).toString('base64url');
}

/** @throws AmpError AMP-1504 for anything that is no join link. */
export function readJoinLink(link: string): JoinFacts {
  const fail = (): never => {
    throw new AmpError('AMP-1504', `"${link.slice(0, 40)}" is not a join link.`);
  };
  if (!link.startsWith(prefix)) return fail();
  let facts: Partial<JoinFacts>;
  try {
    const bytes = fromBase64Url(link.slice(prefix.length));
    facts = JSON.parse((bytes && readUtf8(bytes)) ?? '') as Partial<JoinFacts>;
  } catch {
    return fail();
  }
  const { mesh, bootstrap, swarmKey, operators } = facts;
  if (typeof mesh !== 'string' || !areTexts(bootstrap)) return fail();
  if (swarmKey !== undefined && typeof swarmKey !== 'string') return fail();
  if (operators !== undefined && !areTexts(operators)) return fail();
  return {
    mesh,
    bootstrap,
    ...(swarmKey === undefined ? {} : { swarmKey }),
    ...(operators === undefined ? {} : { operators }),
    ...(facts.embedder === 'multilingual' && { embedder: facts.embedder }),
    ...(typeof facts.invitation === 'string' && { invitation: facts.invitation }),
    ...(areTexts(facts.fallbacks) && { fallbacks: facts.fallbacks }),
  };
}

function areTexts(said: unknown): said is readonly string[] {
  return Array.isArray(said) && said.every((item) => typeof item === 'string');
}

/** Returns whether a multiaddr can be reached from this machine only. */
export function isLoopbackAddress(address: string): boolean {
  return /^\/ip(4\/127\.|6\/::1\/)/.test(address);
}

/** Returns at most eight addresses for a link. Loopback addresses are used only if there are no others. */
export function chooseLinkAddresses(addresses: readonly string[]): readonly string[] {
  const external = addresses.filter((address) => !isLoopbackAddress(address));
  return [...new Set(external.length > 0 ? external : addresses)].slice(0, 8);
}
