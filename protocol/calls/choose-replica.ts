/** Load balancing: the fewest open requests win, as with Envoy's "least request", and distance counts as load. */

export interface BalancedReplica {
  /** Requests that it has not answered, from all callers as far as they are known. */
  readonly openCount: number;
  /** The round trip without the work, if it was measured. */
  readonly roundTripMs?: number | undefined;
  /** The replica is attached to the caller's node. */
  readonly isHere?: boolean | undefined;
  /** The replica is silent or offline, so it is only the last choice. */
  readonly isSuspect?: boolean | undefined;
  /** One request to the replica weighs as this many to another. @default 1 */
  readonly slowdown?: number | undefined;
  /** Orders the replica's latest use among the others'. */
  readonly usedAt?: number | undefined;
}

/** A round trip that is longer by this much weighs as one open request. Heuristic: more than the jitter of a busy LAN. */
const requestMs = 50;
/** So that a distant replica still takes its share of a burst. */
const distanceMax = 4;

/** Among equals, the one that was used least recently wins, and then the first. */
export function chooseReplica<Replica>(
  replicas: readonly Replica[],
  describe: (replica: Replica) => BalancedReplica,
): Replica | undefined {
  if (replicas.length < 2) return replicas[0];
  const known = replicas.map(describe);
  const nearestMs = Math.min(...known.map(({ roundTripMs = Infinity }) => roundTripMs));
  const costs = known.map(({ openCount, roundTripMs, isHere, isSuspect, slowdown = 1 }) => {
    const distance = roundTripMs === undefined ? 0 : Math.floor((roundTripMs - nearestMs) / requestMs);
    const loadCost = (openCount + 1) * slowdown;
    const remoteCost = isHere ? 0 : 0.5;
    const suspectCost = isSuspect ? 1e9 : 0;
    return loadCost + Math.min(distanceMax, distance) + remoteCost + suspectCost;
  });
  const order = (a: number, b: number) =>
    costs[a]! - costs[b]! || (known[a]!.usedAt ?? 0) - (known[b]!.usedAt ?? 0);
  return replicas[[...replicas.keys()].reduce((best, at) => (order(at, best) < 0 ? at : best))];
}
