/** Fetches the files that replicated rows refer to, a few at a time. Rescans the rows after a failure or restart. */
import type { Did } from '../../../protocol/brand.ts';
import type { Store } from '../../../protocol/ports.ts';
import { fileRowPrefix, keeperBuckets, keyBeyond } from '../../../protocol/raft/index.ts';

/** Ensures that a file is stored on this node. Calls `done` asynchronously, with a reason if the fetch failed. */
export type FetchReplicatedFile = (
  sha256: string,
  from: Did | undefined,
  done: (problem?: string) => void,
) => void;

const fetchesMax = 4;
const wantedMax = 10_000;
const againMs = 60_000;

export class ReplicatedFiles {
  readonly #store: Store;
  readonly #fetch: FetchReplicatedFile;
  readonly #wanted = new Map<
    string,
    { from?: Did | undefined; tell?: ((problem?: string) => void) | undefined }
  >();
  readonly #running = new Set<string>();
  /** Cursor of the current scan over all rows. */
  #walkKey: string | undefined;
  #walkAtMs = 0;
  #mayLack = true;

  constructor(store: Store, fetch: FetchReplicatedFile) {
    this.#store = store;
    this.#fetch = fetch;
  }

  want(file: string, from?: Did, tell?: (problem?: string) => void): void {
    if (this.#wanted.size >= wantedMax) this.#mayLack = true;
    else if (tell !== undefined || !this.#wanted.has(file)) this.#wanted.set(file, { from, tell });
    this.#startSome();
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
        this.#mayLack ||= problem !== undefined;
        this.#startSome();
      });
    }
  }
}
