/** The files of one log, in a JetStream object store that is named like the log's stream. */
import { Readable } from 'node:stream';
import type { StreamInfo } from '@nats-io/jetstream';
import { type ObjectStore, Objm } from '@nats-io/obj';
import { noStorageForFile } from '../../../protocol/raft/index.ts';
import type { BlobStore } from '../../blobs/blob-store.ts';
import type { NatsSession } from './nats-connection.ts';
import {
  createLike,
  findStream,
  isOutOfStorage,
  orInfinity,
  readAccountLimits,
  reserveStorage,
} from './nats-streams.ts';

/** A file may be stored this long before a row refers to it. A request waits at most 8 s for its files. */
const graceMs = 600_000;
const chunkBytesMax = 128 * 1024;
/** Storage for a file's metadata and for deletion markers. */
const overheadBytes = 64 * 1024;

export class NatsFiles {
  readonly #blobs: BlobStore;
  readonly #name: string;
  /** When each file was last needed by {@link put}, oldest first. */
  readonly #putAtMs = new Map<string, number>();
  /** The size of the uploads that are running. */
  #uploadingBytes = 0;
  #creating: Promise<ObjectStore> | undefined;
  readonly stream: string;

  constructor(blobs: BlobStore, name: string) {
    this.#blobs = blobs;
    this.#name = name;
    this.stream = `OBJ_${name}`;
  }

  /** `findLog` returns the stream whose replicas and placement a new object store gets. */
  async put(session: NatsSession, sha256: string, findLog: () => Promise<StreamInfo>): Promise<boolean> {
    this.#putAtMs.delete(sha256);
    this.#putAtMs.set(sha256, Date.now());
    const known = await this.#open(session);
    if ((await known?.files.info(sha256))?.deleted === false) return true;
    const size = this.#blobs.size(sha256);
    if (size === undefined) return false;
    const bytes = size * 1.02 + overheadBytes;
    this.#uploadingBytes += bytes;
    try {
      const { config, state } = (known && (await this.#reserve(session, known.info))) ?? {};
      if ((state?.bytes ?? 0) + bytes > orInfinity(config?.max_bytes)) throw new Error(noStorageForFile);
      const files = known?.files ?? (await this.#createOnce(session, findLog));
      // Half of the limit leaves a margin for the protocol's overhead on leaf connections.
      const max_chunk_size = Math.min(chunkBytesMax, session.connection.info!.max_payload >> 1);
      const content = Readable.toWeb(this.#blobs.read(sha256)) as ReadableStream<Uint8Array>;
      await files.put({ name: sha256, options: { max_chunk_size } }, content);
      return true;
    } catch (error) {
      throw isOutOfStorage(error) ? new Error(noStorageForFile, { cause: error }) : error;
    } finally {
      this.#uploadingBytes -= bytes;
    }
  }

  async get(session: NatsSession, sha256: string): Promise<boolean> {
    if (this.#blobs.size(sha256) !== undefined) return true;
    const found = await (await this.#open(session))?.files.get(sha256);
    if (!found) return false;
    // The blob store checks the hash.
    await Promise.all([this.#blobs.write(sha256, 0, found.data), found.error]);
    return true;
  }

  async delete(session: NatsSession, sha256: string): Promise<void> {
    this.#putAtMs.delete(sha256);
    await (await this.#open(session))?.files.delete(sha256);
  }

  async drop(session: NatsSession, isNeeded: (sha256: string) => boolean): Promise<void> {
    const oldMs = Date.now() - graceMs;
    for (const [sha256, atMs] of this.#putAtMs) if (atMs < oldMs) this.#putAtMs.delete(sha256);
    const known = await this.#open(session);
    if (known === undefined) return;
    for (const { name, mtime } of await known.files.list()) {
      if (Date.parse(mtime) < oldMs && !this.#putAtMs.has(name) && !isNeeded(name)) {
        await known.files.delete(name);
      }
    }
    await this.#reserve(session, await session.manager.streams.info(this.stream));
  }

  async #open({ manager, fileClient }: NatsSession) {
    const info = await findStream(manager, this.stream);
    // A cluster lists a new stream before it has a leader, and until then drops requests to it.
    await this.#creating;
    return info && { info, files: await new Objm(fileClient).open(this.#name, false) };
  }

  #createOnce(session: NatsSession, findLog: () => Promise<StreamInfo>): Promise<ObjectStore> {
    this.#creating ??= findLog()
      .then((log) => this.#create(session, log))
      .finally(() => {
        this.#creating = undefined;
      });
    return this.#creating;
  }

  #create({ manager, fileClient }: NatsSession, log: StreamInfo): Promise<ObjectStore> {
    const first = { description: 'files of ampmesh jobs and tasks', bytes: this.#uploadingBytes };
    return createLike(manager, log, first, ({ num_replicas: replicas = 1, ...config }) =>
      new Objm(fileClient).create(this.#name, { ...(config as object), storage: 'file', replicas }),
    );
  }

  async #reserve({ manager }: NatsSession, info: StreamInfo): Promise<StreamInfo> {
    const neededBytes = info.state.bytes + this.#uploadingBytes + overheadBytes;
    return reserveStorage(manager, info, await readAccountLimits(manager), { neededBytes, hasSpare: false });
  }
}
