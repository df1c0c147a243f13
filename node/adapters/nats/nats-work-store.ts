/**
 * The work store on NATS JetStream. A log is a stream with one message per entry: the head as JSON, a newline, and
 * the entry. An entry's index is its sequence number, and `Nats-Expected-Last-Sequence` makes the append conditional.
 * An entry above `max_payload` is cut into pieces, and its padding holds all but the last.
 */
import {
  AckPolicy,
  type Consumer,
  DeliverPolicy,
  DiscardPolicy,
  JetStreamApiCodes,
  type JetStreamManager,
  StorageType,
  type StreamInfo,
} from '@nats-io/jetstream';
import { nanos } from '@nats-io/transport-node';
import * as z from 'zod';
import {
  isEntry,
  logHeadSchema,
  type Padding,
  readLine,
  type StoredEntry,
  type StoreStatus,
  type WorkStore,
  writeEntry,
} from '../../../protocol/raft/index.ts';
import type { BlobStore } from '../../blobs/blob-store.ts';
import { hasCode, type NatsSession, SharedConnection } from './nats-connection.ts';
import { NatsFiles } from './nats-files.ts';
import type { NatsTarget } from './nats-settings.ts';
import {
  type AccountLimits,
  checkLogStream,
  createFirstStream,
  createLike,
  findStream,
  orInfinity,
  readAccountLimits,
  reserveStorage,
} from './nats-streams.ts';

/** A read aims at this size, judging by the previous one. Applying it blocks the node for about 100 ms. */
const readBytes = 2_000_000;
const entriesPerRead = { least: 12, most: 64 } as const;
/** The server removes a consumer after this time without a read. */
const readerIdleMs = 10_000;
/** NATS calls a server offline only after minutes. A stream's leader hears from each replica every second. */
const silentNanos = 4e9;
/** The share of a message that an entry may fill. NATS returns single messages in base64, which adds a third. */
const payloadShare = 0.7;
const headBytes = 4_096;
/** A log is quiet if its size has changed by less than this for this long. */
const quietBytes = 256 * 1024;
const quietMs = 4_000;

/** Begins each stored message of a log with partitions or padding. */
const formatMark = '2';
const messageHeadSchema = logHeadSchema.extend({
  isPadding: z.literal(true).optional(),
  paddingCount: z.int().min(1).optional(),
});

interface Parent {
  readonly store: NatsWorkStore;
  readonly queue: string;
}

export class NatsWorkStore implements WorkStore {
  readonly #blobs: BlobStore;
  readonly #target: NatsTarget;
  readonly #parent: Parent | undefined;
  readonly #connection: SharedConnection;
  readonly #stream: string;
  readonly #subject: string;
  readonly #files: NatsFiles;
  #reader:
    | { readonly session: NatsSession; readonly consumer: Consumer; next: number; atMs: number }
    | undefined;
  #readCount: number = entriesPerRead.least;
  #limits: AccountLimits | undefined;
  #quiet = { bytes: 0, sinceMs: Date.now() };
  /** Set while the stream has settings under which nothing may be appended. */
  #isRejected = false;

  /** `parent` is the store of the shared log, if this is a partition. */
  constructor(blobs: BlobStore, target: NatsTarget, parent?: Parent) {
    this.#blobs = blobs;
    this.#target = target;
    this.#parent = parent;
    this.#connection = parent === undefined ? new SharedConnection(target) : parent.store.#connection;
    this.#stream = target.stream;
    this.#subject = `ampmesh.log.${this.#stream}`;
    this.#files = new NatsFiles(blobs, this.#stream);
  }

  openLog(name: string, queue: string): NatsWorkStore {
    const target = { ...this.#target, stream: `${this.#stream}_${name}` };
    return new NatsWorkStore(this.#blobs, target, { store: this, queue });
  }

  destroy(): Promise<void> {
    return this.#connection.use(async ({ manager }) => {
      for (const stream of [this.#files.stream, this.#stream]) {
        if ((await findStream(manager, stream)) !== undefined) await manager.streams.delete(stream);
      }
    });
  }

  peek() {
    return this.#connection.use(async (session) => {
      const info = await this.#describe(session.manager);
      const status = this.#statusOf(session, info);
      if (info === undefined || info.state.messages === 0) return { ...status, last: undefined };
      const last = await this.#getMessage(session, status.lastIndex);
      return { ...status, last: await this.#decode(session, status.lastIndex, last) };
    });
  }

  read(from: number) {
    return this.#connection.use(async (session) => {
      const status = this.#statusOf(session, await this.#describe(session.manager));
      const count = Math.min(this.#readCount, status.lastIndex - from + 1);
      const entries: StoredEntry[] = [];
      if (count <= 0) return { ...status, entries };
      const consumer = await this.#takeReader(session, from);
      for await (const message of await consumer.fetch({ max_messages: count, expires: 1_000 })) {
        entries.push(await this.#decode(session, message.seq, message.data));
      }
      const length = entries.reduce((sum, { entry }) => sum + entry.length, 1);
      const fitting = Math.floor((entries.length * readBytes) / length);
      this.#readCount = Math.max(entriesPerRead.least, Math.min(entriesPerRead.most, fitting));
      // A consumer that skipped or withheld entries is not used again. The server removes it when it is idle.
      if (entries.length === count) {
        this.#reader = { session, consumer, next: from + count, atMs: Date.now() };
      }
      if (entries.some(({ index }, at) => index !== from + at)) this.#reader = undefined;
      return { ...status, entries };
    });
  }

  append({ index, head, entry }: StoredEntry, padding: Padding = { count: 0, head }) {
    return this.#connection.use(async (session) => {
      const first = index - padding.count;
      const mayBeMissing = first === 1 || this.#isRejected;
      const isMissing = mayBeMissing && !(await this.#describe(session.manager));
      if (isMissing && first === 1) await this.#create(session.manager);
      const mark = head.hasPartitions ? formatMark : '';
      if (padding.count === 0) {
        return this.#publish(session, index, Buffer.from(`${mark}${JSON.stringify(head)}\n${entry}`));
      }
      const bytes = Buffer.from(entry);
      const pieceBytes = Math.ceil(bytes.length / (padding.count + 1));
      for (let at = 0; at <= padding.count; at++) {
        const own = at < padding.count ? { ...padding.head, isPadding: true } : { ...head, paddingCount: at };
        const piece = bytes.subarray(at * pieceBytes, (at + 1) * pieceBytes);
        const message = Buffer.concat([Buffer.from(`${formatMark}${JSON.stringify(own)}\n`), piece]);
        if (!(await this.#publish(session, first + at, message))) return false;
      }
      return true;
    });
  }

  trim(index: number) {
    return this.#connection.use(async ({ manager }) => {
      if (index > 1) await manager.streams.purge(this.#stream, { seq: index });
    });
  }

  reserve(neededBytes: number) {
    return this.#connection.use(async (session) => {
      const { manager } = session;
      const [info, limits] = await Promise.all([this.#describe(manager), readAccountLimits(manager)]);
      this.#limits = limits;
      const atMs = Date.now();
      const bytes = info?.state.bytes ?? 0;
      if (Math.abs(bytes - this.#quiet.bytes) > quietBytes) this.#quiet = { bytes, sinceMs: atMs };
      const need = { neededBytes, hasSpare: true, isQuiet: atMs - this.#quiet.sinceMs > quietMs };
      const reserved = info && (await reserveStorage(manager, info, limits, need));
      return this.#statusOf(session, info && { ...info, config: reserved!.config });
    });
  }

  putFile(sha256: string) {
    return this.#connection.use((session) =>
      this.#files.put(session, sha256, async () => {
        // A migration stores the files of the first entry before the entry.
        if (!this.#parent && !(await this.#describe(session.manager))) await this.#create(session.manager);
        return session.manager.streams.info(this.#stream);
      }),
    );
  }

  getFile(sha256: string) {
    return this.#connection.use((session) => this.#files.get(session, sha256));
  }

  dropFiles(isNeeded: (sha256: string) => boolean) {
    return this.#connection.use((session) => this.#files.drop(session, isNeeded));
  }

  deleteFile(sha256: string) {
    return this.#connection.use((session) => this.#files.delete(session, sha256));
  }

  close(): Promise<void> {
    return this.#connection.close();
  }

  async #create(manager: JetStreamManager): Promise<void> {
    const config = {
      name: this.#stream,
      subjects: [this.#subject],
      storage: StorageType.File,
      discard: DiscardPolicy.New,
    };
    if (this.#parent === undefined) {
      return createFirstStream(manager, { ...config, description: 'ampmesh jobs, queues and workflow runs' });
    }
    const { store, queue } = this.#parent;
    const description = `a partition of the ampmesh queue ${queue}`;
    await createLike(manager, await manager.streams.info(store.#stream), { description }, (like) =>
      manager.streams.add({ ...like, ...config }),
    );
  }

  /** Returns `undefined` if the stream does not exist. */
  async #describe(manager: JetStreamManager): Promise<StreamInfo | undefined> {
    const info = await findStream(manager, this.#stream);
    this.#isRejected = true;
    if (info !== undefined) checkLogStream(info, this.#subject);
    this.#isRejected = false;
    return info;
  }

  #statusOf({ connection }: NatsSession, info: StreamInfo | undefined): StoreStatus {
    const { config, state, cluster } = info ?? {};
    const bytes = state?.bytes ?? 0;
    const replicaCount = config?.num_replicas ?? 0;
    const freeBytes = (this.#limits?.freeBytes ?? Number.POSITIVE_INFINITY) / Math.max(1, replicaCount);
    const messageBytes = Math.min(orInfinity(connection.info?.max_payload), orInfinity(config?.max_msg_size));
    return {
      firstIndex: state?.first_seq ?? 0,
      lastIndex: state?.last_seq ?? 0,
      replicaCount,
      serverVersion: connection.info?.version,
      offlineCount:
        cluster?.replicas?.filter(({ offline, active }) => offline || active > silentNanos).length ?? 0,
      bytes,
      // Other users of the account can take storage that a stream has reserved.
      bytesMax: Math.min(orInfinity(config?.max_bytes), bytes + freeBytes),
      entryBytesMax: Math.max(messageBytes / 4, messageBytes * payloadShare - headBytes),
    };
  }

  async #publish(session: NatsSession, index: number, message: Buffer): Promise<boolean> {
    try {
      // Some servers ignore an expected sequence of 0, so the index is checked in the reply too.
      const expect = { lastSequence: index - 1, ...(index === 1 && { lastSubjectSequence: 0 }) };
      return (await session.client.publish(this.#subject, message, { expect, retries: 1 })).seq === index;
    } catch (error) {
      if (!hasCode(error, JetStreamApiCodes.StreamWrongLastSequence)) throw error;
      const stored = await session.manager.streams.getMessage(this.#stream, { seq: index });
      return stored !== null && message.equals(stored.data);
    }
  }

  async #getMessage({ manager }: NatsSession, seq: number): Promise<Uint8Array> {
    const message = await manager.streams.getMessage(this.#stream, { seq });
    if (message === null) throw new Error(`message ${seq} is not readable`);
    return message.data;
  }

  async #decode(session: NatsSession, index: number, message: Uint8Array): Promise<StoredEntry> {
    const unreadable = () => new Error(`message ${index} is not a log entry of this release`);
    const { text, piece } = splitMessage(message);
    const read = readLine(messageHeadSchema, text.startsWith(formatMark) ? text.slice(1) : text);
    if (read === undefined) throw unreadable();
    const { isPadding, paddingCount = 0, ...head } = read;
    if (isPadding) return { index, head, entry: writeEntry(head.previousTerm, []), isPadding };
    const pieces: Buffer[] = [];
    for (let seq = index - paddingCount; seq < index; seq++) {
      pieces.push(splitMessage(await this.#getMessage(session, seq)).piece);
    }
    const entry = (paddingCount === 0 ? piece : Buffer.concat([...pieces, piece])).toString();
    if (!isEntry(entry)) throw unreadable();
    return { index, head, entry };
  }

  async #takeReader(session: NatsSession, from: number): Promise<Consumer> {
    const reader = this.#reader;
    this.#reader = undefined;
    const isAlive = reader?.session === session && Date.now() - reader.atMs < readerIdleMs / 2;
    if (isAlive && reader.next === from) return reader.consumer;
    const info = await session.manager.consumers.add(this.#stream, {
      name: crypto.randomUUID(),
      deliver_policy: DeliverPolicy.StartSequence,
      opt_start_seq: from,
      ack_policy: AckPolicy.None,
      inactive_threshold: nanos(readerIdleMs),
      mem_storage: true,
      num_replicas: 1,
    });
    return session.client.consumers.getConsumerFromInfo(info);
  }
}

function splitMessage({ buffer, byteOffset, length }: Uint8Array): { text: string; piece: Buffer } {
  const message = Buffer.from(buffer, byteOffset, length);
  const end = message.indexOf('\n');
  return { text: message.toString('utf8', 0, end), piece: message.subarray(end + 1) };
}
