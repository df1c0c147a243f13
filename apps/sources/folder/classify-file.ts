/** Decides which files of a folder are read in place, and which of them need their owner's consent. */

import { basename, extname } from 'node:path';
import { fileBytesMax } from '../../documents/client/attachment-reader.ts';
import { isPlainText } from '../../documents/host/extract/is-plain-text.ts';
import { isTranscript } from '../../documents/host/extract/read-transcript.ts';
import { hasLogName, packedName, withoutRotation } from '../../masking/rotations.ts';
import type { Input } from '../kinds/index.ts';
import { type OpenText, openText } from '../kinds/log/open-text.ts';
import { chooseLogFormat, timedShareMin } from '../kinds/log/read-log.ts';
import type { TimeSettings } from '../kinds/log/timestamps.ts';
import { readTableLayout } from '../kinds/table/read-table.ts';
import type { FileInput } from '../source.ts';
import type { Inclusion } from './inclusions.ts';

type RecordFile = FileInput<Extract<Input, FileInput>['kind']>;

export interface ClassifiedFile extends RecordFile {
  readonly bytes: number;
  /** The file is also a document, and so can be found by meaning. */
  readonly isIndexed: boolean;
  /** Set if the stored settings of a share of 0.6.0 do not cover it, so that an upgrade does not share it unasked. */
  readonly needs: Inclusion | undefined;
}

type Listed = Pick<ClassifiedFile, 'file' | 'path' | 'bytes' | 'modifiedAtMs' | 'times'>;

export interface ClassifierInit {
  readonly converters?: object | undefined;
  readonly zone?: string | undefined;
  readonly timeFormats?: TimeSettings['formats'];
  readonly logFormats?: readonly string[] | undefined;
  readonly encoding?: string | undefined;
}

/** `untimed` has the name of a log and no times, so it may be prose. */
type Kind = RecordFile['kind'] | 'untimed';

/** Slurm and PBS name a job's output after its number. */
const jobName = /\d{5}(?:_\d+)?\.(?:out|err)$|\.[oe]\d{5,}$/;
/** Prose, code, settings and media are not opened. */
const otherName =
  /\.(?:mdx?|markdown|rst|org|adoc|tex|rtf|ipynb|[cm]?[jt]sx?|map|s?css|pyc?|go|rs|rb|php|java|class|kt|cs|[cho]|[ch]pp|sh|sql|ya?ml|toml|xml|svg|webp|heic|tiff?|mp[34]|mov|tar|tgz|msg|parquet)$/i;
/** PostgreSQL's csvlog has no header. */
const csvLogStart = /^\d{4}-\d\d-\d\d [\d:.]{12} [\w+-]+,/;
/** Other names need several lines with times. */
const possibleLogName = /^[^.]*$|\.(out|err|jsonl|ndjson|txt)$/i;
export const sidecar = /-(wal|shm|journal)$/;
const databaseName = /^[^.]*$|\.(db3?|sqlite3?|s3db)$/i;
/** A chat or an export of this size is cheap to index again at each change. */
const indexedBytesMax = { text: 4 * 2 ** 20, other: 256 * 1024 } as const;
/** The kind of a larger file does not change while it grows. */
const settledBytes = 32 * 1024;

/** The returned function remembers each file's kind until the next listing. */
export function createClassifier({
  converters = {},
  zone,
  timeFormats: formats,
  logFormats,
  encoding,
}: ClassifierInit = {}): (files: readonly Listed[]) => ClassifiedFile[] {
  const times = { ...(zone && { zone }), ...(formats && { formats }) };
  let known = new Map<string, Kind | undefined>();

  return (files) => {
    const earlier = known;
    known = new Map();
    return files.flatMap(({ file, path, bytes, modifiedAtMs }) => {
      const listed = { file, path, bytes, modifiedAtMs, times };
      const isGrowing = bytes >= settledBytes && !/\.[ct]sv$/i.test(file);
      const key = `${isGrowing ? '' : `${bytes} ${modifiedAtMs}`} ${path}`;
      // Opening a database again would drop the lock of a scan that is reading it.
      const kind = earlier.get(path) ?? (earlier.has(key) ? earlier.get(key) : readKind(listed, converters));
      // An unreadable file is not remembered, because a change of permissions may make it readable.
      if (kind === 'unreadable') return [];
      known.set(kind === 'database' ? path : key, kind);
      if (kind === undefined) return [];
      return {
        ...listed,
        ...(logFormats && { logFormats }),
        ...(encoding && { encoding }),
        kind: kind === 'untimed' ? 'log' : kind,
        ...judge(listed, kind),
      };
    });
  };
}

function readKind(listed: Listed, converters: object): Kind | 'unreadable' | undefined {
  const name = withoutRotation(basename(listed.file));
  const isUsual =
    hasLogName(name) || [/\.[ct]sv$/i, possibleLogName, databaseName].some((pattern) => pattern.test(name));
  const isConverted = Object.hasOwn(converters, extname(listed.file).slice(1).toLowerCase());
  // Closing a database's journal would drop this process's locks on it.
  const isOther = otherName.test(name) || sidecar.test(name) || !isPlainText(name);
  if (!isUsual && (isConverted || isOther)) return undefined;

  let text: OpenText | undefined;
  try {
    text = openText(listed.path);
    if (isUsual || jobName.test(name) || name.endsWith('.journal')) return judgeContent(name, text, listed);
    const isText = isPlainText(name, Buffer.from(text.head)) && text.head.trim().includes('\n');
    return isText ? judgeContent(name, text, listed) : undefined;
  } catch {
    // The file stays a document. The index and `findUnread` report why it cannot be read.
    return 'unreadable';
  } finally {
    text?.close();
  }
}

function judgeContent(name: string, text: OpenText, listed: Listed): Kind | undefined {
  const { head } = text;
  if (head.startsWith('SQLite format 3\0')) return text.canSeek ? 'database' : undefined;
  if (/\.[ct]sv$/i.test(name) && !csvLogStart.test(head)) return readTableLayout(head, listed) && 'table';
  // A transcript's lines have times, but they also have the output of tools.
  if (head.replace(/^\0+/, '').includes('\0') || isTranscript(head)) return undefined;
  if (name.endsWith('.journal')) return text.isPacked ? 'log' : undefined;

  const format = chooseLogFormat(text, listed);
  if (hasLogName(name) || jobName.test(name)) {
    return !format?.share && /[^\s\0]/.test(head) ? 'untimed' : 'log';
  }
  return (format?.share ?? 0) >= timedShareMin ? 'log' : undefined;
}

function judge({ file, bytes }: Listed, kind: Kind): Pick<ClassifiedFile, 'isIndexed' | 'needs'> {
  if (kind === 'database') return { isIndexed: false, needs: 'databases' };
  if (withoutRotation(file).endsWith('.journal')) return { isIndexed: false, needs: 'journal' };
  if (bytes > fileBytesMax || packedName.test(file)) return { isIndexed: false, needs: 'logs' };
  if (kind === 'untimed') return { isIndexed: bytes <= indexedBytesMax.text, needs: undefined };
  const mayBeDocument = /\.txt$/i.test(file) || !possibleLogName.test(withoutRotation(basename(file)));
  const isSmall = bytes <= indexedBytesMax[mayBeDocument ? 'text' : 'other'];
  const isIndexed = kind === 'table' || (isSmall && !hasLogName(file));
  return { isIndexed, needs: undefined };
}
