/** The logs, tables, databases and git history of one shared folder. */
import { hash } from 'node:crypto';
import { existsSync, lstatSync } from 'node:fs';
import { basename, extname, join } from 'node:path';
import { countOf } from '../../../protocol/count-of.ts';
import { type SourceReply, type SourceRequest, showTime } from '../../../protocol/sources/index.ts';
import { maskCredentials } from '../../host/release/credentials.ts';
import { type ListedDocument, matchesFilter, type ReadRequest, type RecordScope } from '../client/index.ts';
import { watchMasked } from '../host/describe-masked.ts';
import type { ListedFile } from '../host/list-folder.ts';
import { type ClassifiedFile, createClassifier, hasLogName } from './classify-file.ts';
import { type FolderHistoryInit, openFolderHistory } from './folder-history.ts';
import { type Inclusion, inclusionWords } from './inclusions.ts';
import { openScanner } from './open-scanner.ts';
import { releaseRecords } from './release-records.ts';

export const scanMs = 10_000;
const passageChars = { usual: 1_000, max: 7_900 } as const;
const sidecar = /-(wal|shm|journal)$/;

export type FolderRecords = ReturnType<typeof openFolderRecords>;

export function openFolderRecords(
  init: Omit<FolderHistoryInit, 'wantsDeleted'> & { readonly onMasked?: () => void },
  include: readonly Inclusion[],
) {
  const { unmask } = init;
  const masked = watchMasked(init.onProblem, init.onMasked);
  const scanner = openScanner();
  const classify = createClassifier();
  const wantsDeleted = include.includes('deleted');
  const readCommits = include.includes('history') ? openFolderHistory({ ...init, wantsDeleted }) : undefined;
  const reported = new Set<Inclusion>();
  let files: readonly ClassifiedFile[] = [];
  let listed: ReadonlySet<string> = new Set();
  let inPlace: ReadonlySet<string> = new Set();

  const isInPlace = (path: string) => inPlace.has(path) || inPlace.has(path.replace(sidecar, ''));

  /** Takes the files that the share may serve, and returns those that the index should read. */
  function divide(all: readonly ListedFile[]): readonly ListedFile[] {
    const found = classify(all);
    files = found.filter(({ needs }) => needs === undefined || include.includes(needs));
    listed = new Set(all.map(({ file }) => file));
    // The index cannot read what lacks consent either, and would advise a converter.
    inPlace = new Set(found.filter(({ isIndexed }) => !isIndexed).map(({ path }) => path));

    for (const { needs, file } of found) {
      if (needs === undefined || include.includes(needs) || reported.has(needs)) continue;
      reported.add(needs);
      init.onProblem(
        `leaves out ${inclusionWords[needs]}, such as ${file}. --include ${[...include, needs].join(',')} shares them.`,
      );
    }
    return all.filter(({ path }) => !isInPlace(path));
  }

  async function answer(request: SourceRequest, scope: RecordScope = {}): Promise<SourceReply> {
    const { deadlineAtMs = Date.now() + scanMs, path, skipsIndexed } = scope;
    const history = path === undefined ? await readCommits?.(listed, request.identifiers ?? []) : undefined;
    // Without a window, the index finds the words of a file that it has.
    const isByWords =
      request.kind === 'match' && request.text !== '' && (request.since ?? request.until) === undefined;
    const isForIndex = (file: string) => skipsIndexed || (isByWords && !hasLogName(file));
    const chosen = files
      .filter((file) => !(file.isIndexed && isForIndex(file.file)) && matchesFilter(file, { path }))
      .map((file) => ({
        ...file,
        modifiedAtMs: lstatSync(file.path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now(),
      }))
      .sort((a, b) => b.modifiedAtMs - a.modifiedAtMs);

    const inputs = history === undefined ? chosen : [history, ...chosen];
    const { records, notices = [] } = await scanner.scan({ request, inputs, deadlineAtMs, unmask });
    const reply = await releaseRecords(
      request,
      {
        records,
        notices: history?.notice ? [history.notice, ...notices] : notices,
      },
      init,
    );
    for (const { file, text } of reply.records) masked.inspect(file!, text);
    return reply;
  }

  async function readLines(log: ClassifiedFile, { line, lastLine, offset = 0 }: ReadRequest, limit: number) {
    const request = { kind: 'lines', line, lastLine, offset, limit } as const;
    const { records, notices = [] } = await scanner.scan({
      request,
      inputs: [log],
      deadlineAtMs: Date.now() + scanMs,
    });
    if (records.length === 0) throw new Error(notices[0] ?? 'nothing matches. The log has fewer lines');

    const passages = records.map(async (record) => {
      const text = await maskCredentials(record.text, init);
      masked.inspect(log.file, text);
      const isWhole = text.length <= passageChars.max && notices.length === 0;
      const shown = text.slice(0, passageChars.max).toWellFormed();
      return {
        file: log.file,
        line: record.line,
        text: shown,
        ...(!isWhole && { notices: ['was read only in part'] }),
      };
    });
    return { passages: await Promise.all(passages), count: records[0]!.count! };
  }

  const listLogs = () => files.filter(({ kind, isIndexed }) => kind === 'log' && !isIndexed);

  return {
    divide,
    isInPlace,
    answer,
    close: scanner.close,
    hasRecords: () => files.length > 0 || readCommits !== undefined,
    listNames: () => files.map(({ file }) => file),
    listMasked: masked.listFiles,
    /** What a search hit says about a log, as it does about a document. */
    describeLog(file: string) {
      const log = listLogs().find((one) => one.file === file);
      const info = log && lstatSync(log.path, { throwIfNoEntry: false });
      return (
        info && {
          title: basename(file, extname(file)),
          version: hash('sha256', `${info.size} ${info.ctimeMs}`).slice(0, 12),
          passageCount: Math.ceil(info.size / passageChars.usual),
        }
      );
    },
    listLogs: (): ListedDocument[] =>
      listLogs().map(({ file, bytes, modifiedAtMs }) => ({
        file,
        bytes,
        date: showTime(modifiedAtMs).slice(0, 10),
        passageCount: Math.ceil(bytes / passageChars.usual),
      })),
    read(request: ReadRequest, limit: number) {
      const log = listLogs().find(({ file }) => file === request.file);
      if (log !== undefined && (request.page ?? request.section ?? request.digest) !== undefined)
        throw new Error('a log is read by lines');
      return log && readLines(log, request, limit);
    },
    /** For `ampmesh status`. */
    describe(): readonly string[] {
      const counts = [...Map.groupBy(files, ({ kind }) => kind)].map(([kind, own]) =>
        countOf(own.length, kind === 'table' ? 'timed table' : kind),
      );
      if (readCommits !== undefined) return [...counts, inclusionWords.history];
      return existsSync(join(init.folder, '.git')) ? [...counts, 'no git history (see --include)'] : counts;
    },
  };
}
