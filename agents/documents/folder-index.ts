/** Keeps the index of a folder current: reads what changed, embeds it in the background, and watches for edits. */
import { constants, type FSWatcher, watch } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../client/connection/index.ts';
import type { ScoredExcerpt } from '../../client/documents/index.ts';
import { type Extracted, tooLargeReason, type UnreadFile } from '../../client/documents/index.ts';
import { quantizeDense } from '../../discovery/embed/index.ts';
import { extractDocument } from './extract/extract-document.ts';
import { extractionLimits, extractionVersion } from './extract/extracted.ts';
import { type ListedFile, listFolder } from './list-folder.ts';
import type { PassageIndex } from './passage-index.ts';
import { scoreInSpace } from './score-passage.ts';

export interface PassageEmbedder {
  readonly space: string;
  readonly dimensions: number;
  embedAll(texts: readonly string[]): Promise<readonly Float32Array[]>;
}

export interface FolderIndexInit {
  readonly folder: string;
  readonly index: PassageIndex;
  /** Without it, and until it resolves, search works by words. It is tried again after a failure. */
  readonly openEmbedder?: ((signal: AbortSignal) => Promise<PassageEmbedder>) | undefined;
  /** The index has caught up with the folder's text, or with its embeddings. */
  readonly onChange: () => void;
  readonly onProgress: (task: 'reading' | 'embedding', done: number, total: number) => void;
  readonly onProblem: (problem: string) => void;
}

/** Lets an editor finish saving before the folder is listed. */
const settleMs = 200;
/** Network file systems send no change events, so the folder is also polled; more often when watching failed. */
const pollMs = { watched: 60_000, unwatched: 3_000 };
const embedderRetryMs = 60_000;
/** A search waits this long for its query's embedding, and then uses words alone. */
const queryMs = 3_000;
const batchSize = 32;

export class FolderIndex {
  readonly #init: FolderIndexInit;
  readonly #stopped = new AbortController();
  readonly #watchers = new Map<string, FSWatcher>();
  readonly #running: Promise<unknown>;
  readonly #reported = new Set<string>();
  readonly #firstRead = Promise.withResolvers<void>();
  #wakeReader = Promise.withResolvers<void>();
  #wakeEmbedder = Promise.withResolvers<void>();
  #embedder: PassageEmbedder | undefined;
  #hasRead = false;
  /** True once the embedding model has failed to open or to answer. */
  hasEmbedderFailed = false;
  /** The files that the last scan could not read. */
  unread: readonly UnreadFile[] = [];

  constructor(init: FolderIndexInit) {
    this.#init = init;
    this.#running = Promise.all([this.#keepReading(), this.#keepEmbedding()]);
  }

  /** The embedding space, once nearly every passage has a vector in it: an edit does not take it away. */
  get space(): string | undefined {
    const { index } = this.#init;
    return index.embeddedCount >= 0.95 * index.size ? this.#embedder?.space : undefined;
  }

  async search(query: string, limit: number): Promise<readonly ScoredExcerpt[]> {
    // The stored index may hold files that were deleted or ignored since, or hidden content that an older version read.
    if (!this.#hasRead)
      await Promise.race([this.#firstRead.promise, sleep(queryMs, undefined, { ref: false })]);
    if (!this.#hasRead) throw new Error('it is still reading its documents');
    const embedded = this.#embedder?.embedAll([query]).catch((error: unknown) => this.#reportEmbedder(error));
    const [vector] =
      (embedded && (await Promise.race([embedded, sleep(queryMs, undefined, { ref: false })]))) ?? [];
    return this.#init.index.search(
      query,
      vector && quantizeDense(vector),
      limit,
      scoreInSpace(this.#embedder?.space),
    );
  }

  /** Afterwards the caller may close the index. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#wakeReader.resolve();
    this.#wakeEmbedder.resolve();
    await this.#running;
    for (const watcher of this.#watchers.values()) watcher.close();
  }

  async #keepReading(): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      this.#wakeReader = Promise.withResolvers();
      const isWatched = await this.#scan().catch((error: unknown) =>
        this.#report(`cannot update its index: ${reasonOf(error)}`),
      );
      const poll = setTimeout(this.#wakeReader.resolve, isWatched ? pollMs.watched : pollMs.unwatched);
      await this.#wakeReader.promise;
      clearTimeout(poll);
      await this.#pause(settleMs);
    }
  }

  /** Returns whether every folder is watched. */
  async #scan(): Promise<boolean> {
    const { folder, index, onProgress, onChange } = this.#init;
    // The constructor's caller must have this object before any callback runs.
    await Promise.resolve();
    const { files, folders, unread } = listFolder(folder);
    const isWatched = this.#watch(folders);
    const stamps = index.stamps();
    const present = new Set(files.map(({ file }) => file));
    const removed = [...stamps.keys()].filter((file) => !present.has(file));
    const changed = files
      .map((listed) => ({ ...listed, stamp: `${extractionVersion} ${listed.stamp}` }))
      .filter(({ file, stamp }) => stamps.get(file) !== stamp);
    for (const file of removed) index.remove(file);
    for (const [at, listed] of changed.entries()) {
      if (this.#stopped.signal.aborted) return false;
      index.put(listed.file, listed.stamp, await extractListed(listed));
      onProgress('reading', at + 1, changed.length);
    }
    const notices = [...unread, ...index.unread()];
    // Only the owner learns that a file has hidden content.
    this.unread = notices.filter((notice) => !('isHidden' in notice));
    for (const { file, reason } of notices) this.#report(`${file} ${reason}.`);
    if (this.#hasRead && removed.length + changed.length === 0) return isWatched;
    this.#hasRead = true;
    this.#firstRead.resolve();
    this.#wakeEmbedder.resolve();
    onChange();
    return isWatched;
  }

  #watch(folders: readonly string[]): boolean {
    // A folder that was replaced keeps its name and loses its watcher, so all are opened again.
    const before = [...this.#watchers.values()];
    const isExtended = folders.some((folder) => !this.#watchers.has(folder));
    const wake = () => this.#wakeReader.resolve();
    this.#watchers.clear();
    try {
      for (const folder of folders) {
        const onEvent = (_: unknown, name: string | null) =>
          (!name?.startsWith('.') || name === '.gitignore') && wake();
        this.#watchers.set(folder, watch(folder, onEvent).on('error', wake));
      }
      // A file that appeared between listing a new folder and watching it sends no event.
      if (isExtended) wake();
      return folders.length > 0;
    } catch (error) {
      this.#report(`cannot watch for changes (${(error as NodeJS.ErrnoException).code}), and polls instead.`);
      return false;
    } finally {
      for (const watcher of before) watcher.close();
    }
  }

  async #keepEmbedding(): Promise<void> {
    const { index, openEmbedder } = this.#init;
    const { signal } = this.#stopped;
    while (openEmbedder !== undefined && !signal.aborted) {
      this.#wakeEmbedder = Promise.withResolvers();
      try {
        if (this.#embedder === undefined) {
          const opened = await openEmbedder(signal);
          index.useSpace(opened.space, opened.dimensions);
          this.#embedder = opened;
          if (this.#hasRead && this.space !== undefined) this.#init.onChange();
        }
        if (this.#hasRead) await this.#embedMissing(this.#embedder);
        await this.#wakeEmbedder.promise;
      } catch (error) {
        this.#reportEmbedder(error);
        const isNews = !this.hasEmbedderFailed && this.#hasRead;
        this.hasEmbedderFailed = true;
        if (isNews) this.#init.onChange();
        await this.#pause(embedderRetryMs);
      }
    }
  }

  async #embedMissing(embedder: PassageEmbedder): Promise<void> {
    const { index, onProgress, onChange } = this.#init;
    if (index.unembedded(1).length === 0) return;
    for (let batch = index.unembedded(batchSize); batch.length > 0; batch = index.unembedded(batchSize)) {
      const vectors = await embedder.embedAll(batch.map(({ text }) => text));
      if (this.#stopped.signal.aborted) return;
      index.setVectors(batch.map(({ id }, at) => [id, quantizeDense(vectors[at]!)]));
      onProgress('embedding', index.embeddedCount, index.size);
    }
    onChange();
  }

  #reportEmbedder(error: unknown): undefined {
    return this.#report(`uses only keyword search until its embedder works: ${reasonOf(error)}`);
  }

  #report(problem: string): undefined {
    if (!this.#reported.has(problem) && !this.#stopped.signal.aborted) this.#init.onProblem(problem);
    this.#reported.add(problem);
  }

  /** Ends early when the index is stopped. */
  async #pause(ms: number): Promise<void> {
    await Promise.allSettled([sleep(ms, undefined, { signal: this.#stopped.signal })]);
  }
}

async function extractListed({ file, path, bytes }: ListedFile): Promise<Extracted> {
  const unreadable = (reason: string) => ({ excerpts: [], unread: [{ file, reason }] });
  if (bytes > extractionLimits.fileBytesMax) return unreadable(tooLargeReason);
  // The file may have been replaced by a link or a pipe since it was listed.
  return readFile(path, { flag: constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK }).then(
    (content) => extractDocument(file, content, { skipsHidden: true }),
    (error: NodeJS.ErrnoException) => unreadable(`cannot be read (${error.code})`),
  );
}
