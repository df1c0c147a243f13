/** Keeps an index that an earlier release wrote searchable while its files are read again. */
import { existsSync, rmSync } from 'node:fs';
import type { ListedFile } from '../../apps/documents/host/list-folder.ts';
import type { PassageIndex } from '../../apps/documents/host/passage-index.ts';
import { Database, isDamage, sqliteCodeOf } from '../../apps/documents/host/search/database.ts';

interface EarlierRow {
  readonly file: string;
  readonly page: number | null;
  readonly heading: string | null;
  readonly line: number | null;
  readonly text: string;
  readonly vector: Uint8Array | null;
}

/**
 * Whether the stored passages of a file may be served: the file is unchanged, and its reader skipped hidden content.
 * A stored stamp starts with a version. Version 1 and stamps without a version include hidden content.
 */
export function isStillValid(stored: string | undefined, listed: ListedFile | undefined): boolean {
  const [, version, stamp] = /^(\S+) (.*)/.exec(stored ?? '') ?? [];
  return listed !== undefined && stamp === listed.stamp && version !== '1';
}

/**
 * Copies the valid files of `documents-1.db` into `index`, and yields their names. Their vectors become provisional.
 * It then deletes that database, which would otherwise keep the text of deleted files. An interrupted import resumes.
 */
export function* importEarlierIndex(
  path: string,
  index: PassageIndex,
  listed: ReadonlyMap<string, ListedFile>,
): Generator<string> {
  if (!existsSync(path)) return;
  const remove = () => {
    for (const ending of ['', '-wal', '-shm']) rmSync(`${path}${ending}`, { force: true });
  };
  try {
    yield* copyFiles(new Database(path, ''), index, listed);
  } catch (error) {
    // Up to SQLITE_ERROR, the content is at fault. After a full disk, the next start resumes the import.
    if (isDamage(error) || sqliteCodeOf(error) <= 1) remove();
    throw error;
  }
  remove();
}

function* copyFiles(
  earlier: Database,
  index: PassageIndex,
  listed: ReadonlyMap<string, ListedFile>,
): Generator<string> {
  try {
    const [space] = earlier.column<string>("SELECT value FROM settings WHERE name = 'space'");
    if (space !== undefined && index.vectors.space === undefined) index.vectors.setSpace(space);
    const known = index.stamps();
    for (const { source, stamp, unread } of earlier.all<Record<'source' | 'stamp' | 'unread', string>>(
      'SELECT * FROM files',
    )) {
      if (known.has(source) || !isStillValid(stamp, listed.get(source))) continue;
      const rows = earlier.all<EarlierRow>('SELECT * FROM passages WHERE source = ? ORDER BY id', source);
      const excerpts = rows.map(({ file, page, heading, line, text }) => ({
        file,
        page: page ?? undefined,
        heading: heading ?? undefined,
        line: line ?? undefined,
        text,
      }));
      const provisional = rows.map(({ vector }) => (index.vectors.space === space ? vector : null));
      index.put(
        source,
        stamp,
        { excerpts, unread: JSON.parse(unread) },
        { ...listed.get(source), provisional },
      );
      yield source;
    }
  } finally {
    earlier.close();
  }
}
