/** What an asker of the directory needs, and what it answers with. */
import type { NodeId } from '../../protocol/brand.ts';
import type { SendIndexMessage } from '../gossip/anti-entropy.ts';
import type { OpenedEntry } from '../index-messages.ts';
import type { SearchQuery } from '../query.ts';
import type { VectorSource } from '../vector-source.ts';
import type { FindClosest } from './announcer.ts';
import type { DhtFound } from './ask-state.ts';
import type { BucketKeys } from './bucket-keys.ts';
import type { DhtSettings } from './dht-settings.ts';
import type { OwnLoads } from './live-candidates.ts';

export interface AskerComponents extends OwnLoads {
  readonly settings: DhtSettings;
  readonly vectors: VectorSource;
  readonly buckets: BucketKeys;
  keyOf(bucket: string): Uint8Array;
  nextRequest(): string;
  /** What this node itself holds of a bucket, and which agents are attached to it. */
  ownRecords(bucket: string, vector: Int8Array, query: SearchQuery, nowMs: number): readonly OpenedEntry[];
  readonly self: NodeId;
  /** All other nodes, and the bucket of their own records, in a mesh that is small enough to ask them all. */
  everybody(skillCount: number): { readonly bucket: string; readonly nodes: readonly NodeId[] } | undefined;
  /** Whether this node turns away records of the bucket. */
  isFullHere(bucket: string): boolean;
}

export type DhtAskerEffect = FindClosest | SendIndexMessage | DhtFound;
