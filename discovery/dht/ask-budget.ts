/** What one query through the DHT may cost, and so how much each holder is asked for. */
import { builtinDimensions } from '../embed/index.ts';
import type { VectorSource } from '../vector-source.ts';
import { type Ask, poolSize, type Skill } from './ask-state.ts';
import type { DhtSettings } from './dht-settings.ts';

/** A record with the attachment of a session key, as base64url; and the annex with the model's vector. */
const usualBytes = { record: 1_600, annex: 1_200 } as const;
/** Of a query for up to ten agents, less what probing them takes. One for more gets more. */
const ceilingBytes = 122 * 1_024;

/** A lookup asks about four nodes more than it finds, and an answer names 20 nodes (README.md). */
function estimateLookup(ring: number, ringSize: number) {
  const count = ringSize * (ring + 1) + 4;
  return { messages: 2 * count, bytes: 1_700 * count };
}

/** What a query will have cost after one more ring, while `openCount` searches are still under way. */
export function estimateCost(ask: Ask, ring: number, ringSize: number, openCount: number) {
  const lookup = estimateLookup(ring, ringSize);
  // Measured with the first layer; further ones travel to each holder, and back with records.
  const ringBytes = 6 * 1_024 + 8 * Math.max(0, (ask.skills[0]?.vector.length ?? 0) - builtinDimensions);
  return {
    messages: ask.messageCount + lookup.messages + 2 * ringSize * (openCount + 1),
    bytes: ask.byteCount + lookup.bytes + ringBytes * (openCount + 1),
  };
}

/** How many candidates are enough for the skill, and how many records each of some holders is asked for now. */
export function planAsking(
  ask: Ask,
  skill: Skill,
  holderCount: number,
  { settings, vectors }: { readonly settings: DhtSettings; readonly vectors: VectorSource },
) {
  const { ringSize, bytesMax } = settings;
  const hasModel = skill.vector.length > vectors.dimensions;
  // With the model's vector a record is twice as long: only one to spare is fetched.
  const enoughCount = Math.min(poolSize(ask), hasModel ? ask.limit + 1 : Infinity);
  const isRationed = vectors.common !== undefined && holderCount < ringSize;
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
 * Records to ask each of some holders for. Room is kept for the answers that are on their way, for lookups that run,
 * and for one record from each holder that is still to be asked.
 */
function countAffordable(ask: Ask, { vector }: Skill, { holderCount, ringSize, hasModel }: Asking): number {
  const recordBytes = usualBytes.record + (hasModel ? usualBytes.annex : 0);
  const queryBytes = 400 + (4 * vector.length) / 3;
  let leftBytes = ceilingBytes * Math.max(1, (ask.limit * ask.skills.length) / 10) - ask.byteCount;
  for (const { state, ring, next, waiting, wantedCount } of ask.skills.flatMap(({ searches }) => searches)) {
    if (state === 'looking')
      leftBytes -= estimateLookup(ring, ringSize).bytes + ringSize * (queryBytes + recordBytes);
    else leftBytes -= waiting.size * wantedCount * recordBytes + next.length * (queryBytes + recordBytes);
  }
  const affordable = Math.floor((leftBytes / holderCount - queryBytes) / recordBytes);
  return Math.max(1, affordable);
}
