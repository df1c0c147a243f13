/** The logs, tables, databases and git history of one shared folder. */

import { hash, randomBytes } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { basename, extname } from 'node:path';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import {
  isSourceRequest,
  type OperationRequest,
  type SourceReply,
  type SourceRequest,
  showTime,
} from '../../../protocol/sources/index.ts';
import {
  type ListedDocument,
  matchesFilter,
  type ReadRequest,
  type RecordScope,
} from '../../documents/client/index.ts';
import { watchMasked } from '../../documents/host/describe-masked.ts';
import type { ListedFile, Listing } from '../../documents/host/list-folder.ts';
import { maskCredentials } from '../../masking/credentials.ts';
import { hasLogName } from '../../masking/rotations.ts';
import { toWaitingGaps } from '../consent/describe-waiting.ts';
import { type FolderConsentInit, listWaitingNames, openFolderConsent } from '../consent/folder-consent.ts';
import type { ReadableFile } from '../consent/formats.ts';
import { restrictFiles } from '../consent/restrict-listing.ts';
import type { FolderHistoryInit } from '../kinds/git/folder-history.ts';
import type { Input } from '../kinds/index.ts';
import { parquetName } from '../kinds/table/index.ts';
import { createWordMatcher } from '../scan/collectors/collect-match.ts';
import { type ExitInit, openExit, type ShareScope, scanMs } from '../serve/open-exit.ts';
import { type ClassifiedFile, type ClassifierInit, createClassifier, sidecar } from './classify-file.ts';
import { createAcceptance, findUnread } from './find-unread.ts';
import { openFolderHistories } from './folder-histories.ts';
import { type FolderInputsInit, openFolderInputs } from './folder-inputs.ts';
import { type Inclusion, inclusionWords } from './inclusions.ts';
import { listReadable } from './list-readable.ts';

const passageChars = { usual: 1_000, max: 7_900 } as const;

export type FolderRecords = ReturnType<typeof openFolderRecords>;

export function openFolderRecords(
  init: Omit<FolderHistoryInit, 'wantsDeleted'> &
    ClassifierInit &
    FolderConsentInit &
    Pick<FolderInputsInit, 'converters' | 'isFile' | 'accept'> & {
      /** The owner has set `include`. Otherwise a log may have outgrown the default without anybody's choice. */
      readonly isIncludeChosen?: boolean | undefined;
      readonly onMasked?: () => void;
      /** Gets all that waits for consent, whenever that is judged. */
      readonly onWaiting?: (names: readonly string[]) => void;
    },
  include: readonly Inclusion[],
  exitInit: ExitInit = { cursorKey: randomBytes(32) },
) {
  const { unmask } = init;
  const masked = watchMasked(init.onProblem, init.onMasked);
  const classifyAll = createClassifier(init);
  const classify = (all: readonly ListedFile[]) =>
    classifyAll(all).map((file) =>
      file.kind === 'database' && init.tables ? { ...file, sharedTables: init.tables } : file,
    );
  const current = openFolderInputs({ ...init, include, classify });
  const consent = openFolderConsent(init);
  const exit = openExit(
    {
      unmask,
      allowsQueries: include.includes('queries'),
      readVersion: () => `${current.readVersion()} ${JSON.stringify(init.consent?.read())}`,
      async listInputs(request, scope) {
        const listing = await (isSourceRequest(request)
          ? listRecords(request, scope)
          : listAll(request, scope));
        return restrictFiles(listing, request, scope.path, consent.review);
      },
    },
    exitInit,
  );
  const histories = openFolderHistories(init, init.isFile ? [] : include);
  const isAccepted = createAcceptance(init.accept);
  const reported = new Set<Inclusion>();
  let files: readonly ClassifiedFile[] = [];
  let inPlace: ReadonlySet<string> = new Set();
  let listGaps: ReturnType<typeof findUnread>['listGaps'] = () => [];
  let stamps = new Map<string, string>();
  let screened: ReadonlyMap<string, ReadableFile> = new Map();
  let waiting: readonly string[] = [];
  let laterExports: ReadonlySet<string> = new Set();
  let parquetCount = 0;

  const isInPlace = (path: string) => inPlace.has(path) || inPlace.has(path.replace(sidecar, ''));

  /** Forgets the cached rows of files that were removed, excluded or edited. Logs and databases are checked by each query. */
  function forgetChanged({ files: all }: Listing): void {
    const before = stamps;
    stamps = new Map(all.map(({ file, path, stamp }) => [file, isInPlace(path) ? '' : stamp]));
    const unchanged = [...before.keys()].filter((file) => stamps.get(file) === before.get(file));
    current.forget();
    const isAnyRemoved = [...before.keys()].some((file) => !stamps.has(file));
    if (unchanged.length < before.size) {
      exit.keepCached(isAnyRemoved ? unchanged : [...unchanged, ...histories.listNames()]);
    }
  }

  /** Returns the listing without the files that wait for consent. Each request judges its own inputs again. */
  async function screen(listing: Listing): Promise<Listing> {
    const isIncluded = ({ needs }: ReadableFile) =>
      needs === undefined || include.includes(needs as Inclusion);
    const readable = listReadable(listing.files, classify(listing.files)).filter(isIncluded);
    const review = await consent.update(readable);
    screened = new Map(readable.map((file) => [file.file, file]));
    init.onWaiting?.([...listWaitingNames(review), ...histories.listWaiting()]);

    waiting = review.waitingFiles.map(({ file }) => file);
    laterExports = new Set(review.laterExports);
    const paths = new Set(review.waitingFiles.map(({ path }) => path));
    const isWaiting = (path: string) => paths.has(path) || paths.has(path.replace(sidecar, ''));
    return { ...listing, files: listing.files.filter(({ path }) => !isWaiting(path)) };
  }

  /** Takes the files that the share may serve, and returns those that the index should read. */
  function divide(listing: Listing): readonly ListedFile[] {
    const listedFiles = listing.files;
    const found = classify(listedFiles);
    files = found.filter(({ needs }) => needs === undefined || include.includes(needs));
    // An export's earlier versions may have had other columns.
    histories.update({ ...listing, files: listedFiles.filter(({ file }) => !laterExports.has(file)) });
    // The index cannot read what lacks consent either, and would advise a converter.
    inPlace = new Set(found.filter(({ isIndexed }) => !isIndexed).map(({ path }) => path));
    listGaps = findUnread(listing, found, { ...init, include }).listGaps;
    forgetChanged(listing);

    for (const { needs, file } of found) {
      if (needs === undefined || include.includes(needs) || reported.has(needs)) continue;
      reported.add(needs);
      init.onProblem(
        `leaves out ${inclusionWords[needs]}, such as ${file}. --include ${[...include, needs].join(',')} shares them.`,
      );
    }

    const isOnlyQueried = ({ file }: ListedFile) => parquetName.test(file) && !init.converters?.parquet;
    parquetCount = listedFiles.filter(isOnlyQueried).length;
    return listedFiles.filter((file) => !isInPlace(file.path) && !isOnlyQueried(file));
  }

  /** The history is read only for an operation that may use it. */
  async function listAll(request: OperationRequest, { path, deadlineAtMs }: ShareScope) {
    const sql = request.kind === 'query' ? request.sql : undefined;
    const history = await histories.read({ sql, deadlineAtMs }, (file) =>
      request.kind === 'open'
        ? file === request.file
        : request.kind !== 'follow' && matchesFilter({ file }, { path }),
    );
    const listing = current.list(request.path);
    const inputs = listing.inputs.filter(({ kind }) => request.kind !== 'follow' || kind === 'log');
    return { ...listing, inputs: [...history, ...inputs] };
  }

  async function listRecords(request: SourceRequest, { path, skipsIndexed, deadlineAtMs }: ShareScope) {
    const identifiers = request.kind === 'lookup' ? (request.identifiers ?? []) : undefined;
    // Without a time window, the index finds the words of a file that is indexed.
    const isByWords =
      request.kind === 'match' && request.text !== '' && (request.since ?? request.until) === undefined;
    const words = isByWords ? createWordMatcher(request.text ?? '').prefixes : undefined;
    const wanted = { identifiers, skipsDiffsFor: request.skipsDiffsFor, words, deadlineAtMs };
    const history = await histories.read(
      wanted,
      (file) => !request.skipsLogs && matchesFilter({ file }, { path }),
    );
    const isForIndex = (file: string) => skipsIndexed || (isByWords && !hasLogName(file));
    const chosen = files
      .filter((file) => !file.isIndexed || !isForIndex(file.file))
      .filter(({ kind, isIndexed }) => !request.skipsLogs || kind !== 'log' || isIndexed)
      .map((file) => ({
        ...file,
        isAccepted: isAccepted(file.file),
        modifiedAtMs: lstatSync(file.path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now(),
      }))
      .sort((a, b) => b.modifiedAtMs - a.modifiedAtMs);

    const inputs = [...chosen, ...history];
    const withheld = toWaitingGaps(waiting.filter((file) => matchesFilter({ file }, { path })));
    return {
      inputs: inputs as Input[],
      gaps: [...listGaps(path, init.isIncludeChosen ? 'assumed' : 'unread'), ...withheld],
    };
  }

  async function answer(request: SourceRequest, scope?: RecordScope): Promise<SourceReply> {
    const reply = await exit.records(request, scope);
    for (const { file, text } of reply.records) masked.inspect(file!, text);
    return reply;
  }

  async function isWaiting(file: string): Promise<boolean> {
    const input = screened.get(file);
    return input !== undefined && (await consent.review([input])).waitingFiles.length > 0;
  }

  /** For a read beside the exit. @throws Error if an edit has made the file wait since the last listing */
  async function checkConsent(file: string): Promise<void> {
    if (await isWaiting(file)) throw new Error("it has changed, and waits for its owner's consent");
  }

  async function readLines(log: ClassifiedFile, { line, lastLine, offset = 0 }: ReadRequest, limit: number) {
    const request = { kind: 'lines', line, lastLine, offset, limit } as const;
    const { records, gaps } = await exit.scanner.scan({
      request,
      inputs: [log],
      deadlineAtMs: Date.now() + scanMs,
    });
    await checkConsent(log.file);
    if (records.length === 0) throw new Error(gaps[0]?.text ?? 'nothing matches. The log has fewer lines');

    const passages = records.map(async (record) => {
      const text = await maskCredentials(record.text, init);
      masked.inspect(log.file, text);
      const isWhole = text.length <= passageChars.max && gaps.length === 0;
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
    screen,
    isWaiting,
    checkConsent,
    divide,
    isInPlace,
    answer,
    forgetChanged,
    operate: exit.operate,
    close(): Promise<void> {
      histories.close();
      return exit.close();
    },
    hasRecords: () => files.length + waiting.length > 0 || histories.listNames().length > 0,
    listNames: () => files.map(({ file }) => file),
    findInput: (file: string) => current.list(file).inputs.find((input) => input.file === file),
    listMasked: masked.listFiles,
    /** The title, version and passage count that a search hit gives for a log, as it does for a document. */
    describeLog(file: string) {
      const log = listLogs().find((classifiedFile) => classifiedFile.file === file);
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
      const namesPassage = (request.page ?? request.section ?? request.digest) !== undefined;
      if (log !== undefined && namesPassage) throw new Error('a log is read by lines');
      return log && readLines(log, request, limit);
    },
    /** For `ampmesh status`. */
    describe(): readonly string[] {
      const counts = [...Map.groupBy(files, ({ kind }) => kind)].map(([kind, own]) =>
        countOf(own.length, kind === 'table' ? 'timed table' : kind),
      );
      if (parquetCount > 0) counts.push(countOf(parquetCount, 'Parquet table'));
      const unread =
        files.length === 0 ? [] : listGaps(undefined).map(({ text }) => `not read: ${text.slice(0, -1)}`);
      return [...counts, ...histories.describe(), ...unread];
    },
  };
}
