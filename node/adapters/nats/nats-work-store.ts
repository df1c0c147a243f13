/**
 * The work store on NATS JetStream. The log is a stream with one message per entry: the head as JSON, a newline, and
 * the entry. An entry's index is its sequence number, and `Nats-Expected-Last-Sequence` makes the append conditional.
 */
import { Readable } from 'node:stream';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import {
  AckPolicy,
  type Consumer,
  DeliverPolicy,
  DiscardPolicy,
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamClient,
  type JetStreamManager,
  jetstream,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
  type StreamInfo,
} from '@nats-io/jetstream';
import { type ObjectStore, Objm } from '@nats-io/obj';
import { connect, credsAuthenticator, type NatsConnection, nanos } from '@nats-io/transport-node';
import {
  isEntry,
  logHeadSchema,
  readLine,
  type StoredEntry,
  type StoreStatus,
  type WorkStore,
} from '../../../protocol/raft/index.ts';
import type { BlobStore } from '../../blobs/blob-store.ts';
import type { NatsTarget } from './nats-settings.ts';

interface Session {
  readonly connection: NatsConnection;
  readonly client: JetStreamClient;
  readonly manager: JetStreamManager;
}

/** A request to a server that has just died is never answered. Every request is safe to repeat. */
const requestTimeoutMs = 2_000;
const fileTimeoutMs = 30_000;
/** At most 25 MB of full entries. */
const entriesPerRead = 64;
/** A file may be stored this long before a row refers to it. */
const fileGraceMs = 3_600_000;

export class NatsWorkStore implements WorkStore {
  readonly #blobs: BlobStore;
  readonly #target: NatsTarget;
  readonly #subject: string;
  #session: Promise<Session> | undefined;
  #files: ObjectStore | undefined;
  #reader: { readonly consumer: Consumer; next: number } | undefined;
  /** When each file was last needed by {@link putFile}, oldest first. */
  readonly #putAtMs = new Map<string, number>();
  #isClosed = false;

  constructor(blobs: BlobStore, target: NatsTarget) {
    this.#blobs = blobs;
    this.#target = target;
    this.#subject = `ampmesh.log.${target.stream}`;
  }

  peek() {
    return this.#use(async ({ manager }) => {
      const info = await this.#describe(manager);
      const status = statusOf(info);
      if (info === undefined || info.state.messages === 0) return { ...status, last: undefined };
      const last = await manager.streams.getMessage(this.#target.stream, { seq: status.lastIndex });
      if (last === null) throw new Error('the last entry is not readable yet');
      return { ...status, last: decode(last.seq, last.string()) };
    });
  }

  read(from: number) {
    return this.#use(async (session) => {
      const status = statusOf(await this.#describe(session.manager));
      const count = Math.min(entriesPerRead, status.lastIndex - from + 1);
      const entries: StoredEntry[] = [];
      if (count <= 0) return { ...status, entries };
      const consumer = await this.#takeReader(session, from);
      for await (const message of await consumer.fetch({ max_messages: count, expires: 1_000 }))
        entries.push(decode(message.seq, message.string()));
      // A consumer that skipped or withheld entries is not used again. The server removes it when it is idle.
      if (entries.length === count) this.#reader = { consumer, next: from + count };
      if (entries.some(({ index }, at) => index !== from + at)) this.#reader = undefined;
      return { ...status, entries };
    });
  }

  append({ index, head, entry }: StoredEntry) {
    return this.#use(async ({ connection, client, manager }) => {
      const { stream } = this.#target;
      const text = `${JSON.stringify(head)}\n${entry}`;
      if (index === 1 && (await this.#describe(manager)) === undefined)
        await manager.streams.add({
          name: stream,
          description: 'ampmesh jobs, queues and workflow runs',
          subjects: [this.#subject],
          storage: StorageType.File,
          discard: DiscardPolicy.New,
          num_replicas: connection.info?.cluster === undefined ? 1 : 3,
        });
      try {
        // Some servers ignore an expected sequence of 0, so the index is checked in the reply too.
        const expect = { lastSequence: index - 1, ...(index === 1 && { lastSubjectSequence: 0 }) };
        return (await client.publish(this.#subject, text, { expect, retries: 1 })).seq === index;
      } catch (error) {
        if (!hasCode(error, JetStreamApiCodes.StreamWrongLastSequence)) throw error;
        return (await manager.streams.getMessage(stream, { seq: index }))?.string() === text;
      }
    });
  }

  trim(index: number) {
    return this.#use(async ({ manager }) => {
      if (index > 1) await manager.streams.purge(this.#target.stream, { seq: index });
    });
  }

  putFile(sha256: string) {
    return this.#use(async (session) => {
      this.#putAtMs.delete(sha256);
      this.#putAtMs.set(sha256, Date.now());
      const files = await this.#openFiles(session);
      if ((await files.info(sha256))?.deleted === false) return true;
      if (this.#blobs.size(sha256) === undefined) return false;
      await files.put(
        { name: sha256 },
        Readable.toWeb(this.#blobs.read(sha256)) as ReadableStream<Uint8Array>,
      );
      return true;
    });
  }

  getFile(sha256: string) {
    return this.#use(async (session) => {
      if (this.#blobs.size(sha256) !== undefined) return true;
      const found = await (await this.#openFiles(session)).get(sha256);
      if (found === null) return false;
      // The blob store checks the hash.
      await Promise.all([this.#blobs.write(sha256, 0, found.data), found.error]);
      return true;
    });
  }

  dropFiles(isNeeded: (sha256: string) => boolean) {
    return this.#use(async (session) => {
      const oldMs = Date.now() - fileGraceMs;
      for (const [sha256, atMs] of this.#putAtMs) if (atMs < oldMs) this.#putAtMs.delete(sha256);
      const files = await this.#openFiles(session);
      for (const { name, mtime } of await files.list())
        if (Date.parse(mtime) < oldMs && !this.#putAtMs.has(name) && !isNeeded(name))
          await files.delete(name);
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // A connection that failed needs no closing.
    await this.#session?.then(
      ({ connection }) => connection.close(),
      () => undefined,
    );
  }

  /** Runs `work` on the connection, and words its errors for an operator. */
  async #use<Result>(work: (session: Session) => Promise<Result>): Promise<Result> {
    const { servers } = this.#target;
    this.#session ??= this.#connect();
    const opening = this.#session;
    let session: Session | undefined;
    try {
      session = await opening;
      return await work(session);
    } catch (error) {
      if (this.#session === opening && session?.connection.isClosed() !== false)
        this.#session = this.#files = this.#reader = undefined;
      const { name, message } = error as Error;
      // The client library reports every request that nobody receives under this name.
      const reason = name === 'JetStreamNotEnabled' ? 'JetStream or the stream is unavailable' : message;
      throw new Error(`NATS at ${servers.join(', ')}: ${reason}.`, { cause: error });
    }
  }

  async #connect(): Promise<Session> {
    if (this.#isClosed) throw new Error('the node is stopping');
    const { servers, login, creds, isTls } = this.#target;
    const connection = await connect({
      servers,
      name: 'ampmesh',
      ...login,
      ...(creds && { authenticator: credsAuthenticator(creds) }),
      ...(isTls && { tls: createTlsOptions(servers) }),
      timeout: requestTimeoutMs,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 250,
      pingInterval: 2 * requestTimeoutMs,
      noAsyncTraces: true,
    });
    const options = { timeout: requestTimeoutMs, checkAPI: false };
    const manager = await jetstreamManager(connection, options);
    return { connection, manager, client: jetstream(connection, options) };
  }

  /** Returns `undefined` if the stream does not exist. Rejects a stream that could drop entries by itself. */
  async #describe(manager: JetStreamManager): Promise<StreamInfo | undefined> {
    const { stream } = this.#target;
    const info = await manager.streams.info(stream).catch((error: unknown) => {
      if (!hasCode(error, JetStreamApiCodes.StreamNotFound)) throw error;
    });
    if (info === undefined) return undefined;
    const { storage, retention, discard, max_age, max_msgs_per_subject, subjects } = info.config;
    const isLossless =
      storage === StorageType.File &&
      retention === RetentionPolicy.Limits &&
      discard === DiscardPolicy.New &&
      max_age === 0 &&
      max_msgs_per_subject <= 0;
    if (!isLossless || subjects?.join() !== this.#subject)
      throw new Error(
        `the stream ${stream} needs the subject ${this.#subject}, file storage, limits retention, "discard new" and no maximum age`,
      );
    if (info.config.num_replicas > 1 && !info.cluster?.leader) throw new Error('the stream has no leader');
    return info;
  }

  async #takeReader({ manager, client }: Session, from: number): Promise<Consumer> {
    const reader = this.#reader;
    this.#reader = undefined;
    if (reader?.next === from) return reader.consumer;
    const info = await manager.consumers.add(this.#target.stream, {
      name: crypto.randomUUID(),
      deliver_policy: DeliverPolicy.StartSequence,
      opt_start_seq: from,
      ack_policy: AckPolicy.None,
      inactive_threshold: nanos(10_000),
      mem_storage: true,
      num_replicas: 1,
    });
    return client.consumers.getConsumerFromInfo(info);
  }

  async #openFiles({ connection }: Session): Promise<ObjectStore> {
    this.#files ??= await new Objm(jetstream(connection, { timeout: fileTimeoutMs })).create(
      this.#target.stream,
      {
        description: 'files of ampmesh jobs and tasks',
        storage: StorageType.File,
        replicas: connection.info?.cluster === undefined ? 1 : 3,
      },
    );
    return this.#files;
  }
}

/**
 * The client library gives Node.js no name for a server that it reaches by IP address, so the certificate would be
 * checked against `localhost`. This checks it against the configured hosts instead.
 */
function createTlsOptions(servers: readonly string[]): object {
  const hosts = servers.map((server) => server.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1'));
  return {
    checkServerIdentity(name, certificate) {
      const names = hosts.includes(name) ? [name] : hosts;
      const errors = names.map((one) => checkServerIdentity(one, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  } satisfies ConnectionOptions;
}

/** NATS calls a server offline only after minutes. A stream's leader hears from each replica every second. */
const silentNanos = 4e9;

function statusOf(info: StreamInfo | undefined): StoreStatus {
  return {
    lastIndex: info?.state.last_seq ?? 0,
    replicaCount: info?.config.num_replicas ?? 0,
    offlineCount:
      info?.cluster?.replicas?.filter(({ offline, active }) => offline || active > silentNanos).length ?? 0,
  };
}

function decode(index: number, text: string): StoredEntry {
  const end = text.indexOf('\n');
  const [head, entry] = [readLine(logHeadSchema, text.slice(0, end)), text.slice(end + 1)];
  if (head === undefined || !isEntry(entry))
    throw new Error(`message ${index} is not a log entry of this release`);
  return { index, head, entry };
}

function hasCode(error: unknown, code: number): boolean {
  return error instanceof JetStreamApiError && error.code === code;
}
