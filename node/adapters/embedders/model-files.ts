/** Finds the files of an embedding model: in a folder that the user names, in the cache, on the Hugging Face hub or at a peer. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AmpError } from '../../../protocol/errors.ts';
import { renameFlushed } from '../../local/private-file.ts';
import { fetchPublic } from '../proxy-fetch.ts';
import type { SentenceModel } from './sentence-model.ts';

export interface ModelFilesInit {
  /** The cache is `model/` in this folder. */
  readonly home: string;
  /** Holds the model's files, directly or under its name. With it the hub is never contacted. */
  readonly modelsFolder?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Used if the hub fails. It must verify the hash. */
  readonly fetchFromPeer?: ((sha256: string) => AsyncIterable<Uint8Array>) | undefined;
  /** Called at each tenth of the download of the weights. */
  readonly onProgress?: ((progress: DownloadProgress) => void) | undefined;
}

export interface DownloadProgress {
  readonly model: string;
  readonly bytes: number;
  readonly totalBytes: number;
}

/** A download fails if it receives no data for this long. */
const idleMs = 60_000;

/** The folder with all files of the model, if there is one already. */
export function findModelFiles(model: SentenceModel, init: ModelFilesInit): string | undefined {
  const { modelsFolder } = init;
  const folders =
    modelsFolder === undefined
      ? [cacheOf(model, init)]
      : [resolve(modelsFolder, model.name), resolve(modelsFolder)];
  return folders.find((folder) => filesOf(model).every((file) => existsSync(join(folder, file))));
}

/**
 * The folder with all files of the model; downloads what is missing.
 * @throws AmpError AMP-1690
 */
export async function fetchModelFiles(model: SentenceModel, init: ModelFilesInit): Promise<string> {
  const found = findModelFiles(model, init);
  if (found !== undefined) return found;
  if (init.modelsFolder !== undefined) {
    throw new AmpError(
      'AMP-1690',
      `${init.modelsFolder} must contain these files of the model ${model.name}: ${filesOf(model).join(', ')}.`,
    );
  }
  async function fetchAll(read: (file: string) => AsyncIterable<Uint8Array>): Promise<string> {
    for (const file of filesOf(model)) {
      await fetchOnce(join(cacheOf(model, init), file), () => read(file), init);
    }
    return cacheOf(model, init);
  }
  try {
    if (/^(1|true|on|yes)$/i.test(process.env.HF_HUB_OFFLINE ?? '')) throw new Error('HF_HUB_OFFLINE is set');
    return await fetchAll((file) => download(model, file, init));
  } catch (error) {
    const fromPeer =
      init.fetchFromPeer &&
      (await fetchAll((file) => init.fetchFromPeer!(hashesOf(model)[file]!)).catch(() => undefined));
    if (fromPeer !== undefined) return fromPeer;
    const { message, cause } = error as Error;
    const reason = cause instanceof Error ? cause.message : message;
    throw new AmpError(
      'AMP-1690',
      `Cannot download the embedding model ${model.name}: ${reason}.${init.fetchFromPeer ? ' No connected node has sent it either.' : ''}`,
      {},
      error,
    );
  }
}

export const hashesOf = ({
  otherSha256,
  weights,
  weightsSha256,
}: SentenceModel): Readonly<Record<string, string>> => ({ ...otherSha256, [weights]: weightsSha256 });
const filesOf = (model: SentenceModel) => Object.keys(hashesOf(model));
const cacheOf = ({ name, revision }: SentenceModel, { home }: ModelFilesInit) =>
  resolve(home, 'model', name, revision.slice(0, 12));

/** Processes that start together share one download: the partial file is the lock, for as long as it grows. */
async function fetchOnce(
  path: string,
  read: () => AsyncIterable<Uint8Array>,
  init: ModelFilesInit,
): Promise<void> {
  const partial = `${path}.part`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  while (!existsSync(path)) {
    const handle = await open(partial, 'wx').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error;
    });
    if (handle === undefined) {
      const changedAtMs = statSync(partial, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
      if (Date.now() - changedAtMs > idleMs) rmSync(partial, { force: true });
      await sleep(250, undefined, { signal: init.signal });
      continue;
    }
    try {
      // Another download may have ended while the lock was being taken.
      if (existsSync(path)) return await handle.close();
      await handle
        .writeFile(read())
        .then(() => handle.sync())
        .finally(() => handle.close());
      renameFlushed(partial, path);
    } finally {
      rmSync(partial, { force: true });
    }
  }
}

async function* download(
  model: SentenceModel,
  file: string,
  init: ModelFilesInit,
): AsyncGenerator<Uint8Array> {
  const hub = (process.env.HF_ENDPOINT ?? 'https://huggingface.co').replace(/\/+$/, '');
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(new Error(`${hub} sent nothing for a minute`)), idleMs);
  try {
    const signal = AbortSignal.any([stalled.signal, ...(init.signal === undefined ? [] : [init.signal])]);
    const response = await fetchPublic(`${hub}/${model.name}/resolve/${model.revision}/${file}`, { signal });
    if (!response.ok || response.body === null) {
      throw new Error(`${hub} answered ${response.status} for ${file}`);
    }
    const totalBytes = Number(response.headers.get('content-length'));
    const hash = createHash('sha256');
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    let reportAt = 0;
    for await (const chunk of response.body) {
      timer.refresh();
      bytes += chunk.length;
      hash.update(chunk);
      yield chunk;
      if (file !== model.weights) chunks.push(chunk);
      else if (totalBytes > 0 && bytes >= Math.min(reportAt, totalBytes)) {
        init.onProgress?.({ model: model.name, bytes, totalBytes });
        reportAt += totalBytes / 10;
      }
    }
    // A captive portal answers every request with its own page, which must not stay in the cache.
    if (file !== model.weights) JSON.parse(Buffer.concat(chunks).toString());
    else if (hash.digest('hex') !== model.weightsSha256) throw new Error(`${file} has a wrong checksum`);
  } finally {
    clearTimeout(timer);
  }
}
