/** The stored rows of the gossip index: its records, with the model's vector and the sequence number of each. */
import type { Persist } from '../../protocol/machine.ts';

export const recordBucket = 'discovery/capability';
export const annexBucket = 'discovery/annex';
export const sequenceBucket = 'discovery/sequence';

export function annexGone(key: string): Persist {
  return { type: 'persist', bucket: annexBucket, key, value: null };
}

export function rowGone(key: string): Persist {
  return { type: 'persist', bucket: recordBucket, key, value: null };
}
