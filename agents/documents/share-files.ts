/** An indexed folder as whole files, which other agents list, read and query. */
import { join } from 'node:path';
import { type DocumentSource, type ListedDocument, matchesFilter } from '../../client/documents/index.ts';
import type { FolderIndex } from './folder-index.ts';
import { queryFile } from './tables/query-file.ts';

/** `version` changes with the index. Only indexed files can be reached, so the folder's ignore rules apply. */
export function shareFiles(
  folder: string,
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
  };
}
