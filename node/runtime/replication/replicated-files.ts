/** Fetches the files that replicated rows refer to, a few at a time. Rescans the rows after a failure or restart. */
import type { Did } from '../../../protocol/brand.ts';
import {
  fileRowPrefix,
  keeperBuckets,
  keyBeyond,
  type StoreReader,
  type WorkStore,
} from '../../../protocol/raft/index.ts';

/** Ensures that a file is stored on this node. Calls `done` asynchronously, with a reason if the fetch failed. */
export type FetchReplicatedFile = (
  sha256: string,
  from: Did | undefined,
  done: (problem?: string) => void,
) => void;

const fetchesMax = 4;
const wantedMax = 10_000;
const againMs = 60_000;

/** Extends `fetch` for a log in a work store: a file that no neighbour has is downloaded, and the leader uploads. */
export function withWorkStore(
  fetch: FetchReplicatedFile,
  findLog: () => { readonly store: WorkStore | undefined; readonly mustUpload: boolean } | undefined,
): FetchReplicatedFile {
  return (file, from, done) =>
    fetch(file, from, (problem) => {
      const log = findLog();
      if (log === undefined) return done(problem);
      async function sync(store: WorkStore | undefined, mustUpload: boolean): Promise<string | undefined> {
        if (problem !== undefined) return (await store?.getFile(file)) === true ? undefined : problem;
        return !mustUpload || (await store?.putFile(file)) ? undefined : 'The file is not in the work store.';
      }
      void sync(log.store, log.mustUpload).then(done, (error: Error) => done(error.message));
    });
}

export class ReplicatedFiles {
  readonly #store: StoreReader;
  readonly #fetch: FetchReplicatedFile;
  readonly #wanted = new Map<
    string,
    { from?: Did | undefined; tell?: ((problem?: string) => void) | undefined }
  >();
  readonly #running = new Set<string>();
  readonly #onFetched = new Map<string, () => void>();
  /** Cursor of the current scan over all rows. */
  #walkKey: string | undefined;
  #walkAtMs = 0;
  #mayLack = true;

  constructor(store: StoreReader, fetch: FetchReplicatedFile) {
    this.#store = store;
    this.#fetch = fetch;
  }

  want(file: string, from?: Did, tell?: (problem?: string) => void): void {
    if (this.#wanted.size >= wantedMax) this.#mayLack = true;
    else if (tell !== undefined || !this.#wanted.has(file)) this.#wanted.set(file, { from, tell });
    this.#startSome();
  }

  /** Runs `action` now, or after the pending fetch of the file, which would otherwise bring it back. */
  whenSettled(file: string, action: () => void): void {
    if (this.#wanted.has(file)) this.#onFetched.set(file, action);
    else action();
  }

  tick(atMs: number): void {
    if (this.#walkKey === undefined && this.#mayLack && atMs >= this.#walkAtMs) {
      this.#mayLack = false;
      this.#walkAtMs = atMs + againMs;
      this.#walkKey = fileRowPrefix;
    }
    if (this.#walkKey === undefined || this.#wanted.size > 0) return;
    const rows = this.#store.scan(keeperBuckets.rows, this.#walkKey, keyBeyond(fileRowPrefix), 64);
    const files = rows.map(({ key }) => key.split('/')[1]!);
    this.#walkKey = files.length === 0 ? undefined : keyBeyond(`${fileRowPrefix}${files.at(-1)}`);
    for (const file of files) this.want(file);
  }

  #startSome(): void {
    for (const [file, { from }] of this.#wanted) {
      if (this.#running.size >= fetchesMax) return;
      if (this.#running.has(file)) continue;
      this.#running.add(file);
      this.#fetch(file, from, (problem) => {
        this.#wanted.get(file)?.tell?.(problem);
        this.#wanted.delete(file);
        this.#running.delete(file);
        this.#onFetched.get(file)?.();
        this.#onFetched.delete(file);
        this.#mayLack ||= problem !== undefined;
        this.#startSome();
      });
    }
  }
}
