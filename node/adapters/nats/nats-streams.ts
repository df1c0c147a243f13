/**
 * Creates streams and manages their size. If storage is limited, each stream reserves its share with `max_bytes`, so
 * that NATS itself keeps the streams from taking each other's storage.
 */
import {
  DiscardPolicy,
  JetStreamApiCodes,
  type JetStreamManager,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
  type StreamInfo,
} from '@nats-io/jetstream';
import { hasCode } from './nats-connection.ts';

const mebibyte = 1024 * 1024;
/** What a log reserves beyond its data, which absorbs writes between compactions. */
const spareBytes = { least: 2 * mebibyte, usual: 4 * mebibyte, most: 64 * mebibyte } as const;
/**
 * NATS does not tell clients a server's `max_file_store`. A server that cannot reserve this many bytes counts as
 * limited.
 */
const probeBytes = 1024 * mebibyte;
/** Error codes of the server, from its `errors.json`. */
const replicasNotSupported = 10_074;
const outOfStorageCodes = [10_002, 10_023, 10_047, 10_122];
const noSuitablePeers = 10_005;
const storeFailed = 10_077;

export interface AccountLimits {
  /** Whether streams must or should have `max_bytes`. */
  readonly isLimited: boolean;
  /** The account's storage and its unused part, both for all replicas together. */
  readonly bytesMax: number;
  readonly freeBytes: number;
  readonly streamBytesMax: number;
}

export async function readAccountLimits(manager: JetStreamManager): Promise<AccountLimits> {
  const account = await manager.getAccountInfo().catch((error: Error) => {
    // An account may lack the permission to read its own limits.
    if (!/permissions violation/i.test(error.message)) throw error;
  });
  const tier = account?.tiers?.R3 ?? account?.tiers?.R1;
  const {
    max_storage = 0,
    storage_max_stream_bytes = 0,
    max_bytes_required,
  } = (tier ?? account)?.limits ?? {};
  const bytesMax = orInfinity(max_storage);
  const streamBytesMax = orInfinity(storage_max_stream_bytes);
  return {
    isLimited: Boolean(max_bytes_required) || Number.isFinite(Math.min(bytesMax, streamBytesMax)),
    bytesMax,
    // Server versions differ in how they count replicas against a tier, so there only the reservations count.
    freeBytes: tier === undefined ? bytesMax - (account?.storage ?? 0) : Number.POSITIVE_INFINITY,
    streamBytesMax,
  };
}

/** NATS writes "no limit" as 0 or -1. */
export function orInfinity(limit: number | undefined): number {
  return limit !== undefined && limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

/** Returns `undefined` if the stream does not exist. */
export function findStream(manager: JetStreamManager, name: string): Promise<StreamInfo | undefined> {
  return manager.streams.info(name).catch((error: unknown) => {
    if (!hasCode(error, JetStreamApiCodes.StreamNotFound)) throw error;
    return undefined;
  });
}

/** Rejects a stream that could drop entries, or stop accepting them while storage is free. */
export function checkLogStream({ config, cluster }: StreamInfo, subject: string): void {
  const wrong = Object.entries({
    [`the subject ${subject}`]: config.subjects?.join() !== subject,
    'file storage': config.storage !== StorageType.File,
    'limits retention': config.retention !== RetentionPolicy.Limits,
    '"discard new"': config.discard !== DiscardPolicy.New,
    'no max_age': config.max_age !== 0,
    'no max_msgs': config.max_msgs > 0,
    'no max_msgs_per_subject': config.max_msgs_per_subject > 0,
  }).flatMap(([what, isWrong]) => (isWrong ? what : []));
  if (wrong.length > 0) throw new Error(`the stream ${config.name} must have ${wrong.join(' and ')}`);
  if (config.num_replicas > 1 && !cluster?.leader) throw new Error('the stream has no leader');
}

/** Creates the first stream of a mesh: with three replicas in a cluster, and without a limit if storage has none. */
export async function createFirstStream(
  manager: JetStreamManager,
  config: Partial<StreamConfig> & { readonly name: string },
): Promise<void> {
  const limits = await readAccountLimits(manager);
  async function create(num_replicas: number): Promise<void> {
    const add = (size: Partial<StreamConfig>) => manager.streams.add({ ...config, num_replicas, ...size });
    const probe = limits.isLimited ? [] : [probeBytes];
    const sizes = [...probe, ...listFirstSizes(limits, num_replicas)];
    const { config: made } = await trySizes(sizes, (bytes) => add(withReservation(config, bytes)));
    if (made.max_bytes === probeBytes) {
      await manager.streams.update(config.name, { ...config, max_bytes: -1 });
    }
  }
  // A leaf server reports a cluster even if JetStream runs on a single server, and none if only its hub is a cluster.
  await create(3).catch((error: unknown) =>
    hasCode(error, replicasNotSupported) ? create(1) : Promise.reject(error),
  );
}

/** Creates another stream with the replicas and the placement of the first. `bytes` is its first reservation, if any. */
export async function createLike<Made>(
  manager: JetStreamManager,
  { config: first }: StreamInfo,
  { description, bytes }: { readonly description: string; readonly bytes?: number },
  create: (config: Partial<StreamConfig>) => Promise<Made>,
): Promise<Made> {
  const limits = await readAccountLimits(manager);
  const { num_replicas, placement } = first;
  const like = { description, num_replicas, ...(placement && { placement }) };
  if (!limits.isLimited && !isReserved(first)) return create(like);
  const sizes = bytes === undefined ? listFirstSizes(limits, num_replicas) : [bytes];
  return trySizes(sizes, (size) => create({ ...like, ...withReservation(like, size) }));
}

/**
 * Grows or shrinks a stream's reservation to suit `neededBytes`, as far as NATS allows. A `max_bytes` that an operator
 * has set stays as it is. A stream that `isQuiet` returns its surplus sooner, so that the others can have it.
 */
export async function reserveStorage(
  manager: JetStreamManager,
  info: StreamInfo,
  limits: AccountLimits,
  {
    neededBytes,
    hasSpare,
    isQuiet,
  }: { readonly neededBytes: number; readonly hasSpare: boolean; readonly isQuiet?: boolean },
): Promise<StreamInfo> {
  const { config, state } = info;
  const isUnlimited = config.max_bytes <= 0;
  const isAsWanted = isUnlimited ? !limits.isLimited : !isReserved(config);
  if (isAsWanted) return info;
  const spare = hasSpare ? findSpareBytes(limits, config.num_replicas) : 0;
  const wanted = Math.min(limits.streamBytesMax, Math.max(2 * neededBytes + spare, 1.25 * state.bytes));
  const headroom = hasSpare ? 1.3 : 1;
  const bytesMin = Math.min(wanted, headroom * neededBytes + spare / 2);
  const isShort = config.max_bytes < bytesMin;
  if (!isShort && config.max_bytes <= (isQuiet ? 1.25 : 4) * wanted) return info;
  // NATS deletes messages to meet a lower limit, so the limit stays above the stream with the writes in flight.
  const least = isShort && !isUnlimited ? config.max_bytes : state.bytes + spareBytes.least;
  if (!isShort && least >= config.max_bytes) return info;
  const steps = isShort && wanted > least ? [1, 2, 4, 8, 16] : [1];
  const sizes = steps.map((part) => least + Math.max(0, wanted - least) / part);
  const update = (bytes: number) => manager.streams.update(config.name, withReservation(config, bytes));
  return trySizes(sizes, update).catch((error: unknown) =>
    isOutOfStorage(error) ? info : Promise.reject(error),
  );
}

function findSpareBytes(
  { isLimited, bytesMax, streamBytesMax }: AccountLimits,
  replicaCount: number,
): number {
  const share = isLimited ? bytesMax / replicaCount / 32 : 0;
  return Math.min(streamBytesMax, spareBytes.most, Math.max(spareBytes.usual, share));
}

function listFirstSizes(limits: AccountLimits, replicaCount: number): readonly number[] {
  return [findSpareBytes(limits, replicaCount), spareBytes.least];
}

/** The description repeats the limit. If the two differ, an operator has changed the limit. */
function withReservation({ description = '' }: Partial<StreamConfig>, bytes: number) {
  const max_bytes = Math.ceil(bytes);
  return { max_bytes, description: `${description.split(';')[0]}; ampmesh reserved ${max_bytes} bytes` };
}

function isReserved({ description = '', max_bytes }: StreamConfig): boolean {
  return description.endsWith(`; ampmesh reserved ${max_bytes} bytes`);
}

/** Returns the result for the first size that NATS has storage for. */
async function trySizes<Result>(
  [bytes, ...rest]: readonly number[],
  use: (bytes: number) => Promise<Result>,
): Promise<Result> {
  return use(bytes!).catch((error: unknown) =>
    rest.length > 0 && isOutOfStorage(error) ? trySizes(rest, use) : Promise.reject(error),
  );
}

export function isOutOfStorage(error: unknown): boolean {
  return (
    hasCode(error, ...outOfStorageCodes) ||
    (hasCode(error, noSuitablePeers, storeFailed) && /storage|bytes exceeded/.test(String(error)))
  );
}
