/** Decides which files of a folder are read in place, and which of them need their owner's consent. */

import { basename } from 'node:path';
import { fileBytesMax } from '../../documents/client/attachment-reader.ts';
import { isTranscript } from '../../documents/host/extract/read-transcript.ts';
import { hasLogName, withoutRotation } from '../../host/release/rotations.ts';
import { openText } from '../kinds/log/open-text.ts';
import { sampleLines } from '../kinds/log/read-log.ts';
import { chooseTimeFormat } from '../kinds/log/timestamps.ts';
import { readTableLayout } from '../kinds/table/read-table.ts';
import type { RecordFile } from '../scan/scan.ts';
import type { Inclusion } from './inclusions.ts';

export interface ClassifiedFile extends RecordFile {
  readonly bytes: number;
  /** It is also a document, and so can be found by meaning. */
  readonly isIndexed: boolean;
  /** Set if release 0.6.0 could not read it, so that an upgrade does not share it unasked. */
  readonly needs: Inclusion | undefined;
}

type Listed = Pick<ClassifiedFile, 'file' | 'path' | 'bytes' | 'modifiedAtMs'>;

/** `untimed` has the name of a log and no times, so it may be prose. */
type Kind = RecordFile['kind'] | 'untimed';

const logName = /[._-]log$|^syslog$/i;
/** Such a file is a log if its lines have times. */
const possibleLogName = /^[^.]*$|\.(out|err|jsonl|ndjson|txt)$/i;
const databaseName = /^[^.]*$|\.(db3?|sqlite3?|s3db)$/i;
const timedShareMin = 0.5;
/** A chat or an export of this size is cheap to index again at each change. */
const indexedBytesMax = { text: 4 * 2 ** 20, other: 256 * 1024 } as const;
/** The kind of a larger file does not change while it grows. */
const settledBytes = 32 * 1024;

/** The returned function remembers each file's kind until the next listing. */
export function createClassifier(): (files: readonly Listed[]) => ClassifiedFile[] {
  let known = new Map<string, Kind | undefined>();

  return (files) => {
    const earlier = known;
    known = new Map();
    return files.flatMap(({ file, path, bytes, modifiedAtMs }) => {
      const listed = { file, path, bytes, modifiedAtMs };
      const isGrowing = bytes >= settledBytes && !/\.[ct]sv$/i.test(file);
      const key = `${isGrowing ? '' : `${bytes} ${modifiedAtMs}`} ${path}`;
      // Opening a database again would drop the lock of a scan that is reading it.
      const kind = earlier.get(path) ?? (earlier.has(key) ? earlier.get(key) : readKind(listed));
      known.set(kind === 'database' ? path : key, kind);
      if (kind === undefined) return [];
      return { ...listed, kind: kind === 'untimed' ? 'log' : kind, ...judge(listed, kind) };
    });
  };
}

function readKind({ file, path, modifiedAtMs }: Listed): Kind | undefined {
  const name = withoutRotation(basename(file));
  const isTable = /\.[ct]sv$/i.test(name);
  if (!isTable && ![logName, possibleLogName, databaseName].some((one) => one.test(name))) return undefined;

  try {
    const { head, canSeek, close } = openText(path);
    close();
    if (head.startsWith('SQLite format 3\0')) return canSeek ? 'database' : undefined;
    if (isTable) return readTableLayout(head, modifiedAtMs) && 'table';
    // Rotation by truncation can leave zeros at the start of a log.
    if (head.replace(/^\0+/, '').includes('\0')) return undefined;
    // Its lines have times, but they also have the output of tools.
    if (isTranscript(head)) return undefined;
    const format = chooseTimeFormat(sampleLines(head), modifiedAtMs);
    if (logName.test(name)) return format === undefined && /[^\s\0]/.test(head) ? 'untimed' : 'log';
    return (format?.share ?? 0) >= timedShareMin ? 'log' : undefined;
  } catch {
    // It stays a document, and the index reports why that cannot be read.
    return undefined;
  }
}

function judge({ file, bytes }: Listed, kind: Kind): Pick<ClassifiedFile, 'isIndexed' | 'needs'> {
  if (kind === 'database') return { isIndexed: false, needs: 'databases' };
  if (bytes > fileBytesMax || /\.gz$/i.test(file)) return { isIndexed: false, needs: 'logs' };
  if (kind === 'untimed') return { isIndexed: bytes <= indexedBytesMax.text, needs: undefined };
  const isSmall = bytes <= indexedBytesMax[/\.txt$/i.test(file) ? 'text' : 'other'];
  const isIndexed = kind === 'table' || (isSmall && !hasLogName(file));
  return { isIndexed, needs: undefined };
}
