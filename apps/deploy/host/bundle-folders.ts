/** The installed bundles of one deployer on this host, each in a folder with the name of its hash. */
import { existsSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writePrivateFile } from '../../../node/internal.ts';
import { unpackBundle } from '../bundle/archive.ts';
import { type Confine, installDependencies } from '../bundle/install.ts';
import type { Release } from '../plan/plan.ts';

/** Written last. A bundle has no hidden file with this name, and a folder without it is installed again. */
const doneMark = '.installed';

export class BundleFolders {
  readonly #root: string;
  readonly #fetch: (bundle: Release['bundle']) => Promise<Uint8Array>;
  readonly #confine: ((bundle: string) => Confine) | undefined;
  /** The running installation or deletion of each bundle. */
  readonly #busy = new Map<string, { readonly done: Promise<unknown>; readonly stop: AbortController }>();

  constructor(
    root: string,
    fetch: (bundle: Release['bundle']) => Promise<Uint8Array>,
    confine?: (bundle: string) => Confine,
  ) {
    this.#confine = confine;
    this.#root = root;
    this.#fetch = fetch;
  }

  /** Returns the bundle's folder, after fetching and installing it if necessary. @throws AmpError AMP-1334, AMP-2801, AMP-2802 */
  async open(bundle: Release['bundle'], log: (line: string) => void): Promise<string> {
    const { sha256 } = bundle;
    const folder = join(this.#root, sha256);
    while (this.#busy.has(sha256)) await this.#busy.get(sha256)!.done;
    if (existsSync(join(folder, doneMark))) return folder;
    await this.#run(sha256, async (signal) => {
      await rm(folder, { recursive: true, force: true });
      const packed = await this.#fetch(bundle);
      signal.throwIfAborted();
      await unpackBundle(packed, sha256, folder);
      await installDependencies(folder, signal, log, this.#confine?.(folder));
      writePrivateFile(join(folder, doneMark), '');
    });
    return folder;
  }

  /** Ends the installation of all other bundles, and deletes them. */
  async keepOnly(wanted: ReadonlySet<string>): Promise<void> {
    for (const [sha256, { stop }] of this.#busy) if (!wanted.has(sha256)) stop.abort();
    const present = existsSync(this.#root) ? readdirSync(this.#root) : [];
    await Promise.all(
      present
        .filter((name) => !wanted.has(name) && !this.#busy.has(name))
        .map((name) =>
          this.#run(name, async () => {
            await rm(join(this.#root, name, doneMark), { force: true });
            await rm(join(this.#root, name), { recursive: true, force: true });
          }),
        ),
    );
  }

  async close(): Promise<void> {
    for (const { stop } of this.#busy.values()) stop.abort();
    await Promise.allSettled([...this.#busy.values()].map(({ done }) => done));
  }

  #run(sha256: string, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const stop = new AbortController();
    const done = work(stop.signal).finally(() => this.#busy.delete(sha256));
    this.#busy.set(sha256, { done, stop });
    return done;
  }
}
