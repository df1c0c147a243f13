/** The message and byte budget of one DHT query, which determines how many records each holder is asked for. */
import { builtinDimensions } from '../embed/index.ts';
import type { VectorSource } from '../vector-source.ts';
import type { DhtSettings } from './dht-settings.ts';
import { type DhtQuery, poolMax, poolSize, type Skill } from './query-state.ts';

/** Typical encoded sizes of a record with its attachment record, and of an annex with the embedding model's vector. */
const usualBytes = { record: 1_600, annex: 1_200 } as const;
/** Byte budget of a query for up to ten agents, excluding liveness probes. Larger queries get proportionally more. */
const ceilingBytes = 122 * 1_024;

/**
 * Estimates a lookup's cost. A lookup queries about four more nodes than it returns, and each reply lists 20
 * (README.md).
 */
function estimateLookup(ring: number, ringSize: number) {
  const count = ringSize * (ring + 1) + 4;
  return { messages: 2 * count, bytes: 1_700 * count };
}

/** Estimates a query's total cost after one more ring of holders, with `openCount` searches still running. */
export function estimateCost(ask: DhtQuery, ring: number, ringSize: number, openCount: number) {
  const lookup = estimateLookup(ring, ringSize);
  // Measured with the first embedding layer. Further layers are sent to each holder and returned with the records.
  const ringBytes = 6 * 1_024 + 8 * Math.max(0, (ask.skills[0]?.vector.length ?? 0) - builtinDimensions);
  return {
    messages: ask.messageCount + lookup.messages + 2 * ringSize * (openCount + 1),
    bytes: ask.byteCount + lookup.bytes + ringBytes * (openCount + 1),
  };
}

/** Returns how many more messages the query may cause. */
export function countMessagesLeft(ask: DhtQuery, { messagesMax }: DhtSettings): number {
  return ask.census === undefined ? messagesMax - ask.messageCount : Number.POSITIVE_INFINITY;
}

/** Returns how many candidates the skill needs, and how many records to request from each of these holders. */
export function planHolderRequests(
  ask: DhtQuery,
  skill: Skill,
  holderCount: number,
  { settings, vectors }: { readonly settings: DhtSettings; readonly vectors: VectorSource },
) {
  if (ask.census !== undefined) return { enoughCount: ask.limit, wantedCount: poolMax };

  const { ringSize, bytesMax } = settings;
  const hasModel = skill.vector.length > vectors.dimensions;
  // The embedding model's vector doubles a record's size, so fetch only one spare.
  const enoughCount = Math.min(poolSize(ask), hasModel ? ask.limit + 1 : Infinity);
  // Asking every node of a small mesh is one search.
  const isRationed =
    vectors.common !== undefined && holderCount <= (skill.searches.length > 1 ? ringSize : ringSize - 1);
  const shareCount = isRationed
    ? countAffordable(ask, skill, { holderCount, ringSize, hasModel })
    : Math.ceil(bytesMax / usualBytes.record / holderCount);
  return {
    enoughCount,
    wantedCount: Math.min(enoughCount, shareCount, Math.ceil(bytesMax / usualBytes.record)),
  };
}

interface Asking {
  readonly holderCount: number;
  readonly ringSize: number;
  readonly hasModel: boolean;
}

/**
 * Returns how many records to request from each of these holders. It reserves budget for pending replies, running
 * lookups and one record from each holder not yet asked.
 */
function countAffordable(
  ask: DhtQuery,
  { vector }: Skill,
  { holderCount, ringSize, hasModel }: Asking,
): number {
  const recordBytes = usualBytes.record + (hasModel ? usualBytes.annex : 0);
  const queryBytes = 400 + (4 * vector.length) / 3;
  let leftBytes = ceilingBytes * Math.max(1, (ask.limit * ask.skills.length) / 10) - ask.byteCount;
  for (const { state, ring, next, waiting, wantedCount } of ask.skills.flatMap(({ searches }) => searches)) {
    if (state === 'looking') {
      leftBytes -= estimateLookup(ring, ringSize).bytes + ringSize * (queryBytes + recordBytes);
    } else {
      leftBytes -= waiting.size * wantedCount * recordBytes + next.length * (queryBytes + recordBytes);
    }
  }
  const affordable = Math.floor((leftBytes / holderCount - queryBytes) / recordBytes);
  return Math.max(1, affordable);
}
