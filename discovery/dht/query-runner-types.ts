/** The dependencies and effects of the component that runs DHT queries. */
import type { NodeId } from '../../protocol/brand.ts';
import type { SendIndexMessage } from '../gossip/anti-entropy.ts';
import type { OpenedEntry } from '../index-messages.ts';
import type { SearchQuery } from '../query.ts';
import type { VectorSource } from '../vector-source.ts';
import type { FindClosest } from './announcer.ts';
import type { BucketKeys } from './bucket-keys.ts';
import type { DhtSettings } from './dht-settings.ts';
import type { OwnLoads } from './live-candidates.ts';
import type { BucketFacts, DhtFound } from './query-state.ts';

export interface QueryRunnerComponents extends OwnLoads {
  readonly settings: DhtSettings;
  readonly vectors: VectorSource;
  readonly buckets: BucketKeys;
  keyOf(bucket: string): Uint8Array;
  nextRequest(): string;
  /** The travel time to a node, or without one to any unconnected node, in ms. */
  travelMs(node?: NodeId): number;
  /** Returns the matching records that this node stores itself, including the records of its own agents. */
  ownRecords(bucket: string, vector: Int8Array, query: SearchQuery, nowMs: number): readonly OpenedEntry[];
  readonly self: NodeId;
  /** Whether the mesh uses the common bucket. */
  readonly isSparse: boolean;
  /** In a mesh small enough to query every node: all other nodes, and the bucket of their own records. */
  everybody(skillCount: number): { readonly bucket: string; readonly nodes: readonly NodeId[] } | undefined;
  /** What this node would reply as a holder of the bucket, apart from its records. */
  describeBucket(bucket: string, nowMs: number): BucketFacts;
}

export type QueryRunnerEffect = FindClosest | SendIndexMessage | DhtFound;
