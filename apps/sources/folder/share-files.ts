/** An indexed folder as whole files, which other agents list, read and query. */
import { lstat, open, realpath } from 'node:fs/promises';
import { join, sep } from 'node:path';
import {
  chunkBytes,
  type DocumentSource,
  type DownloadRequest,
  type FileChunk,
  type ListedDocument,
  matchesFilter,
  originalBytesMax,
} from '../../documents/client/index.ts';
import type { FolderIndex } from '../../documents/host/folder-index.ts';
import type { MaskInit } from '../../masking/credentials.ts';
import { checkContent } from '../../masking/release-files.ts';
import { readNamedPaths } from '../../masking/withheld.ts';
import { openText } from '../kinds/log/open-text.ts';
import { queryFile } from '../sql/query-file.ts';
import type { FolderRecords } from './folder-records.ts';
import { numberLines } from './number-lines.ts';

interface SharedFolder extends MaskInit {
  readonly folder: string;
  readonly share: string;
  readonly exclude?: readonly string[] | undefined;
  readonly encoding?: string | undefined;
}

const onlyPassages = 'it contains credentials, so only its masked passages are shared';

/** `version` changes with the index. Only indexed files can be reached, so the folder's ignore rules apply. */
export function shareFiles(
  { folder, share, exclude, unmask, encoding }: SharedFolder,
  folderIndex: FolderIndex,
  version: () => string,
  records?: FolderRecords,
): NonNullable<DocumentSource['files']> {
  let known: { readonly version: string; readonly files: ReadonlyMap<string, ListedDocument> } | undefined;
  function listAll(): ReadonlyMap<string, ListedDocument> {
    const { index } = folderIndex;
    const now = `${version()} ${index.size}`;
    if (known?.version !== now) {
      known = { version: now, files: new Map(index.list().map((file) => [file.file, file])) };
    }
    return known.files;
  }
  function hasCredentials(file: string): boolean {
    const notices = folderIndex.index.unread();
    return notices.some((notice) => 'hasCredentials' in notice && `${notice.file}/`.startsWith(`${file}/`));
  }
  /** An edit that the index has not read yet may have added a credential. */
  async function isUnchecked(file: string): Promise<boolean> {
    if (readNamedPaths(exclude)(file)) return false;
    // The reader reports a file that is missing.
    const info = await lstat(join(folder, file)).catch(() => undefined);
    const [stamp] = folderIndex.index.db.column<string>('SELECT stamp FROM files WHERE source = ?', file);
    return !stamp?.endsWith(` ${info?.size} ${info?.ctimeMs}`);
  }
  async function download(request: DownloadRequest): Promise<FileChunk> {
    if (hasCredentials(request.file)) throw new Error(onlyPassages);
    const chunk = await readChunk(folder, request);
    await records?.checkConsent(request.file);
    if (!listAll().has(request.file) || (await isUnchecked(request.file))) await checkLog(chunk);
    return chunk;
  }

  let checkedLog = '';
  /** The index has not seen a log or a fresh edit, so each version that leaves whole is scanned. */
  async function checkLog({ file, version: stamp }: FileChunk): Promise<void> {
    if (checkedLog === `${stamp} ${file}`) return;
    const { isPacked, close } = openText(join(folder, file));
    close();
    if (isPacked) throw new Error('a compressed log can only be searched and read');
    if ((await checkContent(join(folder, file), { unmask })) !== undefined) throw new Error(onlyPassages);
    checkedLog = `${stamp} ${file}`;
  }

  return {
    list: (filter) =>
      [...listAll().values(), ...(records?.listLogs() ?? [])].filter((file) => matchesFilter(file, filter)),
    count: (file) => listAll().get(file)?.passageCount,
    version: (file) => folderIndex.index.versionOf(file),
    readInPlace: (request, limit) => records?.read(request, limit),
    read: (file) => folderIndex.index.read(file),
    numberLines: (file, passages) => numberLines(records?.findInput(file), passages, { unmask }),
    async query(request) {
      if (!listAll().has(request.file)) throw new Error('it is a log, and no table');
      const path = join(folder, request.file);
      const needsMask = hasCredentials(request.file) || (await isUnchecked(request.file));
      const result = queryFile(path, { ...request, encoding, mask: needsMask ? { unmask } : undefined });
      // An error may quote a cell too.
      return result.finally(() => records?.checkConsent(request.file));
    },
    download: share === 'files' ? download : undefined,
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
