/** Keeps the index of a folder current: reads what changed, embeds it in the background, and watches for edits. */
import { constants, existsSync, type FSWatcher, watch } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep, setImmediate as yieldTurn } from 'node:timers/promises';
import { reasonOf } from '../../../client/internal.ts';
import { quantizeDense } from '../../../discovery/internal.ts';
import { importEarlierIndex, isStillValid } from '../../../migrations/apps/documents-index.ts';
import { folderOfAgents } from '../../host/agent-home.ts';
import { readNamedPaths } from '../../masking/withheld.ts';
import {
  type Extracted,
  type ScoredExcerpt,
  type SourceSearchInit,
  tooLargeReason,
  type UnreadFile,
} from '../client/index.ts';
import { isMaskingCurrent, needsMasking, recordMasking } from './check-masking.ts';
import { describeWithheld } from './describe-withheld.ts';
import { extractDocument, readerStamp } from './extract/extract-document.ts';
import { type Converters, extractionLimits } from './extract/extracted.ts';
import { findAbsence } from './folder-presence.ts';
import { type ListedFile, type Listing, listFolder } from './list-folder.ts';
import type { PassageIndex } from './passage-index.ts';
import { RecentSearches } from './search/recent-searches.ts';
import { type Scored, searchPassages } from './search/search-passages.ts';

export interface PassageEmbedder {
  readonly space: string;
  readonly dimensions: number;
  embedAll(texts: readonly string[]): Promise<readonly Float32Array[]>;
  /** The same for a long backlog: it uses idle cores, and lets queries go first. */
  embedInBackground(texts: readonly string[]): Promise<readonly Float32Array[]>;
}

export interface InPlaceFiles {
  /** Leaves out the files that wait for their owner's consent. */
  screen(listing: Listing): Promise<Listing>;
  /** Whether an edit has made one of the other files wait since. */
  isWaiting(file: string): Promise<boolean>;
  /** Returns the files that the index should read. */
  divide(listing: Listing): readonly ListedFile[];
  listNames(): readonly string[];
  isInPlace(path: string): boolean;
}

export interface FolderIndexInit {
  readonly folder: string;
  readonly include?: readonly string[] | undefined;
  readonly isFile?: boolean | undefined;
  readonly index: PassageIndex;
  /** The file of an index to import and delete, if it exists. */
  readonly earlierIndex?: string;
  /** @default extractDocument */
  readonly extract?: typeof extractDocument | undefined;
  readonly converters?: Converters | undefined;
  readonly encoding?: string | undefined;
  readonly exclude?: readonly string[] | undefined;
  readonly unmask?: readonly string[] | undefined;
  /** Opens the embedder, and is called again after a failure. While there is no embedder, search works by words. */
  readonly openEmbedder?: ((signal: AbortSignal) => Promise<PassageEmbedder>) | undefined;
  /** The index has caught up with the folder's text, or with its embeddings. */
  readonly onChange: () => void;
  readonly onProgress: (task: 'reading' | 'embedding', done: number, total: number) => void;
  readonly onProblem: (problem: string) => void;
  /** The share's entry in the machine's registry of protected files. */
  readonly agentFolder?: string;
  /** Takes the logs and databases, which are read in place. */
  readonly records?: InPlaceFiles | undefined;
  /** With this, a folder that is missing or not mounted keeps its index, and is not searched until it returns. */
  readonly presence?: { readonly markFile: string; onAbsence(problem: string | undefined): void };
}

/** Lets an editor finish saving before the folder is listed. */
const settleMs = 200;
/** Network file systems send no change events, so the folder is also polled; more often when watching failed. */
const pollMs = { watched: 60_000, unwatched: 3_000 };
const embedderRetryMs = 60_000;
/** A search waits this long for its query's embedding, and then uses words alone. */
const queryMs = 3_000;
const batchSize = 64;
/** Fewer passages are not worth starting further processes. */
const backlogMin = 256;
/** Part of each file's stamp. Increase it when the index must derive its tables again. */
const indexVersion = 2;

export class FolderIndex {
  readonly #init: FolderIndexInit;
  readonly #stopped = new AbortController();
  readonly #watchers = new Map<string, FSWatcher>();
  readonly #running: Promise<unknown>;
  readonly #recent = new RecentSearches<readonly Scored[]>();
  readonly #reported = new Set<string>();
  readonly #firstRead = Promise.withResolvers<void>();
  readonly #startMs = performance.now();
  #wakeReader = Promise.withResolvers<void>();
  #wakeEmbedder = Promise.withResolvers<void>();
  #embedder: PassageEmbedder | undefined;
  #hasRead = false;
  #hasDocuments = false;
  #isReading = true;
  /** False while the index may hold text that must not be served any more. */
  #isChecked = false;
  #absence: string | undefined;
  /** New and edited files whose text is not searchable yet. */
  pendingCount = 0;
  /** True once the embedding model has failed to open or to answer. */
  hasEmbedderFailed = false;
  /** The files that the last scan could not read. */
  unread: readonly UnreadFile[] = [];
  /** The paths that the last scan withheld. */
  leftOut: readonly string[] = [];

  constructor(init: FolderIndexInit) {
    this.#init = init;
    this.#running = Promise.all([this.#keepReading(), this.#keepEmbedding()]);
  }

  /** The embedding space, once nearly every passage has a vector in it: an edit does not take it away. */
  get space(): string | undefined {
    const { usable, total } = this.#init.index.vectors.count();
    return usable >= 0.95 * total ? this.#embedder?.space : undefined;
  }

  /** Whether some passages can be found only by keywords for now. False without a model, because waiting would not help. */
  get isEmbedding(): boolean {
    const { index, openEmbedder } = this.#init;
    if (this.#embedder !== undefined) return index.unembedded(1).length > 0;
    return openEmbedder !== undefined && !this.hasEmbedderFailed && index.size > 0;
  }

  /** While a large folder is read for the first time, it searches the files that are done. See `pendingCount`. */
  async search(query: string, init: SourceSearchInit = {}): Promise<readonly ScoredExcerpt[]> {
    await this.untilSearchable();
    if (this.#init.index.size === 0) return [];
    const embed = async (text: string) => {
      const embedded = this.#embedder
        ?.embedAll([text])
        .catch((error: unknown) => this.#reportEmbedder(error));
      const [vector] =
        (embedded && (await Promise.race([embedded, sleep(queryMs, undefined, { ref: false })]))) ?? [];
      return vector && quantizeDense(vector);
    };
    return searchPassages(this.#init.index, query, init, embed, this.isEmbedding ? undefined : this.#recent);
  }

  /** Gives the first read a moment. @throws Error if the folder is absent, or has not been listed yet */
  async untilSearchable(): Promise<void> {
    const hasWorkLeft = () => !this.#isChecked || this.pendingCount > 0;
    if (
      !this.#hasRead &&
      this.#absence === undefined &&
      hasWorkLeft() &&
      performance.now() < this.#startMs + queryMs
    ) {
      await Promise.race([this.#firstRead.promise, sleep(queryMs, undefined, { ref: false })]);
    }
    this.#assertChecked();
  }

  /** The index, for reading. It throws until files that were deleted or changed since the last run are removed. */
  get index(): PassageIndex {
    this.#assertChecked();
    return this.#init.index;
  }

  /** Afterwards the caller may close the index. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#wakeReader.resolve();
    this.#wakeEmbedder.resolve();
    await this.#running;
    for (const watcher of this.#watchers.values()) watcher.close();
  }

  #assertChecked(): void {
    if (this.#absence !== undefined) throw new Error('its folder is not available');
    if (!this.#isChecked) throw new Error('it is still reading its documents');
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
    const { index, onProgress, onChange } = this.#init;
    // The constructor's caller must have this object before any callback runs.
    await Promise.resolve();
    const listing = this.#list();
    if (this.#isAbsent(listing)) return this.#watch([]);
    const { folders, unread, withheld } = listing;
    const { records } = this.#init;
    const recordsBefore = records?.listNames().join('\n');
    const files = records?.divide(await records.screen(listing)) ?? listing.files;
    const hasSameRecords = recordsBefore === records?.listNames().join('\n');
    // A change of the registry shows in the folder of all agents.
    const isWatched = this.#watch([
      ...folders,
      ...(this.#init.agentFolder === undefined ? [] : [folderOfAgents()]).filter(existsSync),
    ]);
    this.leftOut = withheld.map(({ path }) => path);
    if (listing.excluded.length > 0) {
      this.#report(
        `leaves out recycle bins, conflict copies and libraries: ${listing.excluded.slice(0, 5).join(', ')}${listing.excluded.length > 5 ? ' and more' : ''}. --exclude '!NAME' shares one.`,
      );
    }
    this.#hasDocuments = files.length > 0;
    if (this.#embedder === undefined) this.#wakeEmbedder.resolve();
    if (!this.#isChecked) await this.#checkStored(files);
    if (this.#stopped.signal.aborted) return false;
    const { converters, encoding, extract = extractDocument } = this.#init;
    const version = `${indexVersion}.${readerStamp(converters, encoding)}`;
    const isNamed = readNamedPaths(this.#init.exclude);
    const stampOf = ({ file, stamp }: ListedFile) => `${version}${isNamed(file) ? '-unmasked' : ''} ${stamp}`;
    const stamps = index.stamps();
    const present = new Set(files.map(({ file }) => file));
    const removed = [...stamps.keys()].filter((file) => !present.has(file));
    // New and edited files come before files that only need a newer reader, and recent files before old files.
    const isUpgrade = (listed: ListedFile) => Number(isStillValid(stamps.get(listed.file), listed));
    const changed = files
      .filter((listed) => stamps.get(listed.file) !== stampOf(listed))
      .sort(
        (a, b) => isUpgrade(a) - isUpgrade(b) || isImage(a) - isImage(b) || b.modifiedAtMs - a.modifiedAtMs,
      );
    for (const file of removed) index.remove(file);
    this.pendingCount = changed.filter((listed) => !isUpgrade(listed)).length;
    this.#isReading = changed.length > 0;
    const read = (listed: ListedFile | undefined) =>
      listed &&
      extractListed(listed, (file, content) =>
        extract(file, content, {
          skipsHidden: true,
          masksCredentials: !isNamed(file),
          unmask: this.#init.unmask,
          converters,
          encoding,
          signal: this.#stopped.signal,
        }),
      );
    // Two files are read at once, and stored in order.
    let next = read(changed[0]);
    for (const [at, listed] of changed.entries()) {
      const current = next!;
      next = read(changed[at + 1]);
      const extracted = await current;
      if (this.#stopped.signal.aborted) return false;
      // A file that has vanished, perhaps with its drive, is left to the next scan.
      if (extracted.excerpts.length === 0 && !existsSync(listed.path)) return false;
      if (await records?.isWaiting(listed.file)) return false;
      index.put(listed.file, stampOf(listed), extracted, listed);
      if (!isUpgrade(listed)) this.pendingCount -= 1;
      onProgress('reading', at + 1, changed.length);
      if (at < changed.length - 1) this.#wakeEmbedder.resolve();
    }
    this.#isReading = false;
    const notices = [...unread, ...index.unread()];
    // Only the owner learns that a file has hidden content.
    this.unread = notices.filter((notice) => !('isHidden' in notice));
    for (const { file, reason } of notices) this.#report(`${file} ${reason}.`);
    if (this.#hasRead && hasSameRecords && removed.length + changed.length === 0) return isWatched;
    index.vectors.prune();
    recordMasking(index, this.#init);
    this.#hasRead = true;
    this.#firstRead.resolve();
    this.#wakeEmbedder.resolve();
    onChange();
    return isWatched;
  }

  /** Lists what the share may serve, and reports the rest. */
  #list(): Listing {
    const { folder, exclude, agentFolder, isFile, include } = this.#init;
    const listing = listFolder(folder, undefined, { exclude, agentFolder, isFile, include });
    for (const line of describeWithheld(listing.withheld)) this.#report(line);
    return listing;
  }

  #isAbsent(listing: Listing): boolean {
    const { folder, presence } = this.#init;
    const absence = presence && findAbsence(folder, listing, presence.markFile);
    if (absence !== this.#absence) presence?.onAbsence(absence);
    this.#absence = absence;
    if (absence !== undefined) this.#isChecked = false;
    return absence !== undefined;
  }

  /** The stored index may hold files that were deleted, changed or ignored since the last run. */
  async #checkStored(files: readonly ListedFile[]): Promise<void> {
    const { index, earlierIndex } = this.#init;
    const listed = new Map(files.map((file) => [file.file, file]));
    const isMasked = isMaskingCurrent(index, this.#init);
    for (const [file, stamp] of index.stamps()) {
      if (!isStillValid(stamp, listed.get(file))) index.remove(file);
      else if (!isMasked || stamp.includes('-unmasked')) await this.#checkMasking(file);
      if (this.#stopped.signal.aborted) return;
    }
    this.#isChecked = true;
    this.pendingCount = files.length - index.stamps().size;
    try {
      for (const file of earlierIndex === undefined ? [] : importEarlierIndex(earlierIndex, index, listed)) {
        this.pendingCount -= 1;
        await this.#checkMasking(file);
        if (this.#stopped.signal.aborted) return;
      }
    } catch (error) {
      this.#report(
        `cannot use the index of its earlier release, and reads all files again: ${reasonOf(error)}`,
      );
    }
  }

  async #checkMasking(file: string): Promise<void> {
    const { index, exclude } = this.#init;
    if (!readNamedPaths(exclude)(file) && (await needsMasking(index, file, this.#init))) index.remove(file);
    await yieldTurn();
  }

  /** Whether every listed file has been read at least once. */
  get hasRead(): boolean {
    return this.#hasRead;
  }

  #watch(folders: readonly string[]): boolean {
    // A folder that was replaced keeps its name and loses its watcher, so all are opened again.
    const before = [...this.#watchers.values()];
    const isExtended = folders.some((folder) => !this.#watchers.has(folder));
    const wake = () => this.#wakeReader.resolve();
    this.#watchers.clear();
    try {
      for (const folder of folders) {
        const onEvent = (event: string, name: string | null) => {
          const isAppend = event === 'change' && this.#init.records?.isInPlace(join(folder, name ?? ''));
          if (!isAppend && (!name?.startsWith('.') || name === '.gitignore')) wake();
        };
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
        // A folder of logs has no passages, and needs no model.
        if (this.#embedder === undefined && (this.#hasDocuments || index.size > 0)) {
          const opened = await openEmbedder(signal);
          index.vectors.setSpace(opened.space);
          index.vectors.load(opened.dimensions);
          this.#embedder = opened;
          if (this.#hasRead && this.space !== undefined) this.#init.onChange();
        }
        if (this.#isChecked && this.#embedder !== undefined) await this.#embedMissing(this.#embedder);
        await this.#wakeEmbedder.promise;
      } catch (error) {
        this.#reportEmbedder(error);
        const isNews = !this.hasEmbedderFailed && this.#hasRead;
        this.hasEmbedderFailed = true;
        if (isNews) this.#init.onChange();
        // The node may be fetching the model from a peer just now.
        await this.#pause(Math.min(embedderRetryMs, Math.max(5_000, performance.now() / 2)));
      }
    }
  }

  async #embedMissing(embedder: PassageEmbedder): Promise<void> {
    const { index, onProgress, onChange } = this.#init;
    let { waiting, total } = index.vectors.count();
    if (waiting === 0) return;
    let isBacklog = false;
    for (let batch = index.unembedded(batchSize); batch.length > 0; batch = index.unembedded(batchSize)) {
      // While a large folder is read, the backlog arrives one file at a time.
      isBacklog ||= (this.pendingCount > 0 ? total : waiting) >= backlogMin;
      const texts = batch.map(({ text }) => text);
      const vectors = await (isBacklog ? embedder.embedInBackground(texts) : embedder.embedAll(texts));
      if (this.#stopped.signal.aborted) return;
      index.vectors.set(batch.map(({ id }, at) => [id, quantizeDense(vectors[at]!)]));
      ({ waiting, total } = index.vectors.count());
      if (!this.#isReading) onProgress('embedding', total - waiting, total);
    }
    if (this.#hasRead && !this.#isReading) onChange();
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

/** OCR is slow, so images are read last. */
const isImage = ({ file }: ListedFile) => Number(/\.(png|jpe?g|tiff?|webp|gif|bmp)$/i.test(file));

async function extractListed(
  { file, path, bytes }: ListedFile,
  extract: typeof extractDocument,
): Promise<Extracted> {
  const unreadable = (reason: string) => ({ excerpts: [], unread: [{ file, reason }] });
  if (bytes > extractionLimits.fileBytesMax) return unreadable(tooLargeReason);
  // The file may have been replaced by a link or a pipe since it was listed.
  return readFile(path, { flag: constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK }).then(
    (content) => extract(file, content),
    (error: NodeJS.ErrnoException) => unreadable(`cannot be read (${error.code})`),
  );
}
