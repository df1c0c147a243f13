/**
 * A replicated agent bids through two instances on different machines. The second is its *stand-in*, which gets work only
 * if the first does not bid, fails or is lost. `python/ampmesh/calls.py` does the same.
 */
import type { Did } from '../../protocol/brand.ts';
import type { AskerCandidate } from '../../protocol/coalition/index.ts';
import { type Agent, listServing, type MissingAgent, type Peer } from '../connection/index.ts';

/** For each stand-in, the instance that it stands in for. */
export type StandIns = ReadonlyMap<Did, Did>;

/** Just enough to put a stand-in behind its first instance. */
const standInWorth = 0.999;

export async function findStandIns(agent: Agent, bidders: readonly Peer[]): Promise<StandIns> {
  const replicated = new Map(
    bidders.flatMap(({ did, instanceOf }) => (instanceOf ? [[instanceOf, did] as const] : [])),
  );
  const listed = replicated.size === 0 ? [] : await agent.listAgents([...replicated.keys()]);
  const byIdentity = Map.groupBy(listed, ({ identity }) => identity);
  const standIns = new Map<Did, Did>();

  for (const [identity, first] of replicated) {
    const instances = byIdentity.get(identity) ?? [];
    const home = instances.find(({ did }) => did === first)?.node;
    const other = listServing(instances).find(
      ({ did, node, verdict }) => node !== home && did !== agent.did && verdict === undefined,
    );
    if (other !== undefined) standIns.set(other.did, first);
  }
  return standIns;
}

/** Lowers the offers of the stand-ins whose first instance has bid too, and returns those as `reserves`. */
export function holdBackStandIns(offered: readonly AskerCandidate[], standIns: StandIns = new Map()) {
  const bidders = new Set(offered.map(({ agent }) => agent));
  const reserves = new Set(standIns.keys().filter((did) => bidders.has(standIns.get(did)!)));

  const candidates = offered.map((one) => {
    if (!reserves.has(one.agent)) return one;
    const qualities = Object.entries(one.qualities).map(
      ([skill, quality]) => [skill, quality * standInWorth] as const,
    );
    return { ...one, qualities: Object.fromEntries(qualities), bonus: 0 };
  });
  return { candidates, reserves };
}

/** An agent is missing only if neither of its instances has replied. */
export function listMissingAgents(missing: readonly MissingAgent[], standIns: StandIns = new Map()) {
  const silent = new Set(missing.map(({ agent }) => agent));
  const covered = new Set(standIns.entries().flatMap(([did, first]) => (silent.has(did) ? [] : [first])));
  return missing.filter(({ agent }) => !standIns.has(agent) && !covered.has(agent));
}
