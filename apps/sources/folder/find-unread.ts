/** The files of a share that may have lines or rows, and that no reader gets. Each gap names its remedy. */
import { accessSync, constants } from 'node:fs';
import { basename } from 'node:path';
import ignore from 'ignore';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Gap } from '../../../protocol/sources/index.ts';
import { matchesFilter, type UnreadFile } from '../../documents/client/index.ts';
import { type ListedFile, type Listing, unlistedReasons } from '../../documents/host/list-folder.ts';
import { hasLogName, packedName, toCurrentLog } from '../../masking/rotations.ts';
import { listNames } from '../client/describe-coverage.ts';
import { openText } from '../kinds/log/open-text.ts';
import type { ClassifiedFile } from './classify-file.ts';
import type { Inclusion } from './inclusions.ts';

export interface GapRules {
  readonly include: readonly Inclusion[];
  /** Patterns as in `.gitignore`. The gaps of these files are only a notice. */
  readonly accept?: readonly string[] | undefined;
}

type Unread = UnreadFile & { readonly remedy?: string };

const filesNamedMax = 3;
const remedies: Readonly<Record<string, string>> = {
  'cannot be read (EACCES)': "add the service's user to that file's group",
  [unlistedReasons.outerLink]: 'use --include links for a log',
};
/** Binary records of logins, which have no lines. */
const loginRecords = /^(?:[bw]tmp|lastlog|faillog|tallylog)\b/;
/** An archive of logs may hold files that the owner has excluded, so it is not unpacked. */
const logArchive = /(?:^|[._-]|sys)logs?(?:[._-].*)?\.(?:zip|7z|rar|t[gx]z|tar(?:\.\w+)?|Z|br|lzo|lzma)$/;
const otherTable = /^([^.]+)\.(?:[ct]sv\.(?:gz|xz|zst|bz2|lz4|zip)|orc|avro|arrow|feather)$/i;

export function createAcceptance(accept: readonly string[] = []): (file: string) => boolean {
  const rules = ignore({ allowRelativePaths: true }).add(accept);
  return (file) =>
    accept.length > 0 && [file, `${file}/`, toCurrentLog(file)].some((path) => rules.ignores(path));
}

export function findUnread(
  listing: Listing,
  found: readonly ClassifiedFile[],
  { include, accept }: GapRules,
) {
  const paths = new Set(found.map(({ path }) => path));
  const others = listing.files.filter(({ path }) => !paths.has(path));
  const isAccepted = createAcceptance(accept);

  // A socket or a pipe stores nothing.
  const unlisted = listing.unread.filter(({ reason }) => reason !== unlistedReasons.special);
  const unknown = others.flatMap(judgeUnknown);
  const journals = found
    .filter(({ needs }) => needs === 'journal' && !include.includes('journal'))
    .map(({ file }) => ({ file, reason: 'is not shared', remedy: 'use --include journal' }));
  const withheld = include.includes('logs') ? [] : found.filter(({ needs }) => needs === 'logs');

  function describe(all: readonly Unread[], severity: Gap['severity'] = 'unread'): Gap[] {
    const { accepted, open = [] } = Object.groupBy(all, ({ file }) =>
      isAccepted(file) ? 'accepted' : 'open',
    );
    const gaps = [...Map.groupBy(open, ({ reason }) => reason)].map(([reason, own]): Gap => {
      const remedy = own[0]!.remedy ?? remedies[reason] ?? 'repair or exclude it';
      return {
        severity,
        text: `${nameFiles(own)} ${reason}. Its owner can ${remedy}, or use --accept.`,
      };
    });
    if (accepted) {
      gaps.push({
        severity: 'assumed',
        text: `Not read, as its owner has accepted: ${nameFiles(accepted)}.`,
      });
    }
    return gaps;
  }

  /** What the lines under `path` lack. The files that `include` leaves out get `severity`. */
  function listGaps(path: string | undefined, severity: Gap['severity'] = 'unread'): Gap[] {
    const isChosen = (unread: { readonly file: string }) => matchesFilter(unread, { path });
    // A folder that could not be listed may have the chosen file.
    const mayBeChosen = (file: UnreadFile) =>
      isChosen(file) || /^\*/.test(path!) || path!.startsWith(`${file.file}/`);
    const { accepted = [], open } = Object.groupBy(withheld.filter(isChosen), ({ file }) =>
      isAccepted(file) ? 'accepted' : 'open',
    );

    const gaps = describe([
      ...unlisted.filter(mayBeChosen),
      ...unknown.filter(isChosen),
      ...accepted.map(({ file }) => ({ file, reason: 'is not shared' })),
    ]);
    gaps.push(...describe(journals.filter(isChosen), severity));
    if (open !== undefined) {
      gaps.push({
        severity,
        text: `It leaves out ${countOf(open.length, 'compressed or large log')}. Its owner can use --include logs.`,
      });
    }
    return gaps;
  }

  /** The files that may be tables, by the name that SQL would know each by. */
  function listTableGaps(path: string | undefined): Map<string, Gap[]> {
    const tables = [
      ...others
        .filter(({ file }) => otherTable.test(basename(file)))
        .map(({ file }) => ({
          file,
          reason: 'is a table in a format that is not read',
          remedy: 'convert it to CSV or Parquet',
        })),
      ...unlisted,
    ].filter((unread) => matchesFilter(unread, { path }));
    const byName = Map.groupBy(tables, ({ file }) =>
      basename(file)
        .replace(/\..*/, '')
        .replaceAll(/[^\p{L}\p{M}\d]+/gu, '_')
        .toLowerCase(),
    );
    return new Map([...byName].map(([name, own]) => [name, describe(own)]));
  }

  return { listGaps, listTableGaps };
}

const nameFiles = (all: readonly UnreadFile[]) =>
  listNames(
    all.map(({ file }) => file),
    filesNamedMax,
  );

function judgeUnknown({ file, path }: ListedFile): Unread[] {
  if (loginRecords.test(basename(file))) return [];
  if (logArchive.test(basename(file))) return [{ file, reason: 'is an archive', remedy: 'unpack it' }];

  const isLogName =
    hasLogName(file) || /\.journal~?$/.test(file) || (packedName.test(file) && toCurrentLog(file) !== file);
  try {
    accessSync(path, constants.R_OK);
    if (isLogName) openText(path).close();
  } catch (error) {
    // A temporary file, such as SQLite's journal, can vanish after the listing. A log may have been rotated instead.
    if (!isLogName && fieldsOf(error).code === 'ENOENT') return [];
    return [{ file, reason: `cannot be read (${fieldsOf(error).code ?? fieldsOf(error).message})` }];
  }
  return isLogName ? [{ file, reason: 'is in a format that cannot be read as a log' }] : [];
}
