/** Finds the bid that an award follows. */
import type { DeliveredOf } from '../connection/index.ts';
import { readCallFacts } from './task-types.ts';

/** The calls for bids that a worker remembers. An award follows its call within seconds. */
export const bidsMax = 4_096;

export const keyOfCall = (requester: string, task: string) => `${requester} ${task}`;

/** A part has another id than the call for bids. Without `bid`, its coalition is the first call. */
export function keyOfAwardedCall(award: DeliveredOf<'award'>): string {
  const { bid, coalition } = readCallFacts(award);
  return keyOfCall(award.from, bid ?? coalition ?? award.task);
}
