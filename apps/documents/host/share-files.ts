/** An indexed folder as whole files, which other agents list, read and query. */
import { open, realpath } from 'node:fs/promises';
import { join, sep } from 'node:path';
import {
  chunkBytes,
  type DocumentSource,
  type DownloadRequest,
  type FileChunk,
  type ListedDocument,
  matchesFilter,
  originalBytesMax,
} from '../client/index.ts';
import type { FolderIndex } from './folder-index.ts';
import { queryFile } from './tables/query-file.ts';

/** `version` changes with the index. Only indexed files can be reached, so the folder's ignore rules apply. */
export function shareFiles(
  { folder, share }: { readonly folder: string; readonly share: string },
  folderIndex: FolderIndex,
  version: () => string,
): NonNullable<DocumentSource['files']> {
  let known: { readonly version: string; readonly files: ReadonlyMap<string, ListedDocument> } | undefined;
  function listAll(): ReadonlyMap<string, ListedDocument> {
    const { index } = folderIndex;
    const now = `${version()} ${index.size}`;
    if (known?.version !== now)
      known = { version: now, files: new Map(index.list().map((one) => [one.file, one])) };
    return known.files;
  }
  return {
    list: (filter) => [...listAll().values()].filter((file) => matchesFilter(file, filter)),
    count: (file) => listAll().get(file)?.passageCount,
    version: (file) => folderIndex.index.versionOf(file),
    read: (file) => folderIndex.index.read(file),
    query: (request) => queryFile(join(folder, request.file), request),
    download: share === 'files' ? (request) => readChunk(folder, request) : undefined,
  };
}

async function readChunk(folder: string, { file, offset }: DownloadRequest): Promise<FileChunk> {
  const [root, path] = await Promise.all([realpath(folder), realpath(join(folder, file)).catch(() => '')]);
  // A link may have changed since the folder was indexed.
  if (!path.startsWith(join(root, sep))) throw new Error('it was removed, or is a part of another file');
  const handle = await open(path);
  try {
    const { size: bytes, mtimeMs } = await handle.stat();
    if (bytes > originalBytesMax) throw new Error('it is larger than 32 MiB');
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(chunkBytes), 0, chunkBytes, offset);
    return { file, bytes, version: `${bytes} ${mtimeMs}`, base64: buffer.toString('base64', 0, bytesRead) };
  } finally {
    await handle.close();
  }
}
