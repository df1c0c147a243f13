/** Makes an agent the owner of a folder: indexes it, announces its summary, and answers searches. */

import { existsSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { reasonOf } from '../../../client/internal.ts';
import { openRule } from '../../../migrations/apps/folder-audience.ts';
import { inferFormats } from '../../../migrations/apps/share-consent.ts';
import { type EmbedderChoice, embedderChoice, openModelEmbedder } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { embedderFeature } from '../../../protocol/own-marks.ts';
import {
  type DocumentSource,
  keepNotes,
  serveDocuments,
  watchAudience,
} from '../../documents/client/index.ts';
import { openAccessLog } from '../../documents/host/access-log.ts';
import {
  announceRecords,
  describeDocuments,
  markTeam,
  type SummaryKind,
} from '../../documents/host/announce-summary.ts';
import { openDailyBudget } from '../../documents/host/daily-budget.ts';
import { summariseMasked } from '../../documents/host/describe-masked.ts';
import { describeGuesses, describeShare } from '../../documents/host/describe-share.ts';
import { eraseRemoved, isErasing, makeErasing, rewriteIndex } from '../../documents/host/erase-text.ts';
import type { Converters } from '../../documents/host/extract/extracted.ts';
import { FolderIndex, type InPlaceFiles } from '../../documents/host/folder-index.ts';
import { markFileOf } from '../../documents/host/folder-presence.ts';
import { PassageIndex } from '../../documents/host/passage-index.ts';
import { findEnclosingRule } from '../../documents/host/private-places.ts';
import { isDamage } from '../../documents/host/search/database.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import { rememberPlace } from '../../masking/registry.ts';
import { hasLogName } from '../../masking/rotations.ts';
import { openConsentFile } from '../consent/consent-file.ts';
import { adviseOnWaiting } from '../consent/describe-waiting.ts';
import { readExitInit } from '../serve/open-exit.ts';
import { type FolderRecords, openFolderRecords } from './folder-records.ts';
import type { Inclusion } from './inclusions.ts';
import { trackSentFiles } from './sent-files.ts';
import { shareFiles } from './share-files.ts';

export interface Knowledge {
  readonly folder: string;
  /** `folder` is the path of one file. A log includes its rotations. */
  readonly isFile?: boolean | undefined;
  /** `files` is `passages`, and also lets readers open the original files. */
  readonly share: DocumentSource['share'] | 'files';
  /** The people, groups and DIDs that may use the documents. @default every agent that may ask */
  readonly with?: readonly string[] | undefined;
  /** Whose LLM agents may read a private folder, besides the owner's and the requester's. */
  readonly readers?: readonly string[] | undefined;
  /** Whether hosted models may read a private folder. @default true */
  readonly hosted?: boolean | undefined;
  /** How many requests each person may make in a UTC day. @default no limit */
  readonly daily?: number | undefined;
  /** How long the access log is kept. @default 90 */
  readonly keepLogDays?: number | undefined;
  /** @default 'words', or 'vectors' for an owner that shares answers only */
  readonly summary?: SummaryKind | undefined;
  /** Files that are not shared, as patterns of a `.gitignore` file. */
  readonly exclude?: readonly string[] | undefined;
  /** If set, logs are read in place instead of being indexed, and these further records are shared. */
  readonly include?: readonly Inclusion[] | undefined;
  /** `include` is the owner's setting, and no default. */
  readonly isIncludeChosen?: boolean | undefined;
  /** Fields that are not masked, although their names suggest credentials: `name` or `table.column`. */
  readonly unmask?: readonly string[] | undefined;
  /** Columns that the owner has chosen to mask. `unmask` has them too, as `toMaskInit` writes them. */
  readonly mask?: readonly string[] | undefined;
  /** A host's profile has added the share. */
  readonly isFromProfile?: boolean | undefined;
  /** The only tables of its SQLite databases that are shared. @default all */
  readonly tables?: readonly string[] | undefined;
  /** The zone of times that name none. @default the machine's */
  readonly zone?: string | undefined;
  /** Further formats of times, in the notation of strftime. */
  readonly timeFormats?: readonly string[] | undefined;
  /** Further formats of access logs, in the notation of nginx or Apache. */
  readonly logFormats?: readonly string[] | undefined;
  /** Files whose gaps do not make a result incomplete, as patterns of a `.gitignore` file. */
  readonly accept?: readonly string[] | undefined;
  readonly converters?: Converters | undefined;
  /** The encoding of text files that are not in Unicode. @default a guess for each file */
  readonly encoding?: string | undefined;
  /** An OpenAI-compatible embeddings server, which then receives every passage and query. @default a local model */
  readonly embeddings?: { readonly url: string; readonly model: string } | undefined;
}

export interface ServedFolder {
  readonly source: DocumentSource;
  /** Resolves when the folder is first read, embedded if there is a model, and announced. */
  readonly ready: Promise<void>;
  stop(): Promise<void>;
}

const earlyAnnouncementMs = 1_000;
/** The passages that are checked for a whole identifier. */
const lookedUpMax = 100;

/** @throws AmpError AMP-1502 unless `folder` is one */
export function checkFolder(folder: string): string {
  const info = statSync(folder, { throwIfNoEntry: false });
  if (info?.isDirectory() === true) return folder;
  throw new AmpError(
    'AMP-1502',
    `${folder} ${info === undefined ? 'does not exist' : 'is a file: name its folder'}.`,
  );
}

export function serveFolder(seat: Omit<AgentSeat, 'onDrain'>, knowledge: Knowledge): ServedFolder {
  const { agent, store, note, warn, progress } = seat;
  const { share, summary: kind = share === 'answers' ? 'vectors' : 'words' } = knowledge;
  const given = { audience: knowledge.with, readers: knowledge.readers, allowsHosted: knowledge.hosted };
  rememberPlace(seat.folder, knowledge.folder);
  const { rule, recovery } = openRule(seat, given, findEnclosingRule(knowledge.folder));
  const isPrivate = () => rule().audience !== undefined;
  const log = openAccessLog(seat.folder, knowledge.keepLogDays);
  const sent = trackSentFiles(store, seat.folder);
  const choice = chooseEmbedder(agent.nodeFeatures ?? [], knowledge.embeddings);
  const consent = openConsentFile(seat.folder);
  consent.create(inferFormats(knowledge));
  const index = openIndex(join(seat.folder, 'documents-2.db'), warn);
  if (recovery === undefined && isPrivate() && index.size === 0) makeErasing(index.db);
  const inputs = openFolderRecords(
    { ...knowledge, agentFolder: seat.folder, onProblem: warn, onMasked: onChange, consent, onWaiting },
    knowledge.include ?? [],
    readExitInit(seat),
  );
  const records = knowledge.include && inputs;
  const ready = Promise.withResolvers<void>();
  let version = index.version();
  let stamps = index.stamps();
  let announcing = Promise.resolve();
  let isQueued = false;
  let isStopped = false;
  let leftOutBefore = '';
  let isErasureDue = false;
  let advice: string | undefined;

  function onWaiting(names: readonly string[]): void {
    const notice = adviseOnWaiting(names, consent.command);
    if (notice === advice) return;
    advice = notice;
    seat.onHealth?.({ notice });
    if (notice !== undefined) (seat.onHealth ? note : warn)(notice);
    if (folderIndex.hasRead) onChange();
  }

  async function announce(): Promise<void> {
    // An announcement replaces the record from which the audience is recovered.
    if (recovery !== undefined && !(await recovery)) return;
    isQueued = false;
    if (isStopped) return;
    const { space, unread, hasEmbedderFailed, hasRead, isEmbedding } = folderIndex;
    // Another folder may have taken the place of the first.
    rememberPlace(seat.folder, knowledge.folder);
    forgetRemovedText();
    // The files of an empty folder may be on their way to another one. Text from a private folder is erased at once.
    if (hasRead && folderIndex.pendingCount === 0 && (index.size > 0 || isPrivate())) notes.prune();
    const hasPassages = index.size > 0;
    const masked = index.unread().flatMap((notice) => ('hasCredentials' in notice ? notice.file : []));
    const counts = [
      describeShare(index.size, index.files(), unread),
      ...(records?.describe() ?? []),
      ...summariseMasked([...masked, ...(records?.listMasked() ?? [])]),
      ...describeGuesses(index.unread()),
    ].join(', ');
    announceRecords(
      agent,
      store,
      markTeam(
        rule(),
        await describeDocuments(index, {
          kind: hasRead ? kind : 'none',
          audience: rule().audience,
          epoch: audience.epoch(),
          space,
          isEmbedding,
          hasRecords: records?.hasRecords(),
          hasOnlyRecords:
            hasRead && records?.hasRecords() && index.size + unread.length + folderIndex.pendingCount === 0,
        }),
      ),
    );
    if (!hasRead) return;
    const readers = isPrivate()
      ? `private: ${rule().audience!.join(', ') || 'nobody'}`
      : 'open to the whole mesh';
    seat.onHealth?.({ summary: `${counts}${space === undefined ? ', search by words' : ''}; ${readers}` });
    note(`shares ${counts} (${space === undefined ? 'search by words' : `hybrid search, ${space}`})`);
    if (choice.kind === 'builtin' || space !== undefined || hasEmbedderFailed || !hasPassages) {
      ready.resolve();
    }
  }

  function forgetRemovedText(): void {
    const before = stamps;
    stamps = new Map([...(records?.listNames() ?? []).map((file) => [file, ''] as const), ...index.stamps()]);
    const leftOut = folderIndex.leftOut.join('\n');
    const hasPrivateText = isPrivate() || leftOut !== leftOutBefore;
    if (folderIndex.hasRead) leftOutBefore = leftOut;
    const changed = [...before.keys()].filter((file) => stamps.get(file) !== before.get(file));
    const isRemoved = hasPrivateText && changed.length > 0;
    // Logs grow and rotate by themselves. Only one that its owner has excluded is withdrawn.
    const isWithdrawn = (file: string) =>
      !hasLogName(file) || (!stamps.has(file) && existsSync(join(root, file)));
    const withdrawn = changed.filter(isWithdrawn);
    // A file that is gone takes its earlier versions with it.
    const isAnyGone = withdrawn.some((file) => !stamps.has(file));
    const mayHaveSentWithdrawn = () => sent.mayHaveLeft(withdrawn) || (isAnyGone && sent.hasHistory());
    if (isPrivate() && mayHaveSentWithdrawn()) {
      audience.raise();
      sent.reset();
    }
    isErasureDue ||= isRemoved;
    if (!isErasureDue) return;
    try {
      // An open folder seldom loses private text, so it keeps the smaller kind of index.
      if (isErasing(index.db)) eraseRemoved(index.db);
      else if (isPrivate()) makeErasing(index.db);
      else rewriteIndex(index.db);
      isErasureDue = false;
    } catch (error) {
      warn(
        `cannot erase removed text from its index, and tries again at the next change: ${reasonOf(error)}`,
      );
    }
  }

  function onChange(): void {
    version = index.version();
    if (!isQueued) {
      announcing = announcing
        .then(announce)
        .catch((error) => warn(`cannot announce its documents: ${reasonOf(error)}`));
    }
    isQueued = true;
  }

  // Requesters find an owner by its announcement, which must not wait for a long first read.
  const early = setTimeout(() => folderIndex.hasRead || onChange(), earlyAnnouncementMs);
  const folderIndex = new FolderIndex({
    folder: knowledge.folder,
    include: knowledge.include,
    isFile: knowledge.isFile,
    converters: knowledge.converters,
    encoding: knowledge.encoding,
    exclude: knowledge.exclude,
    unmask: knowledge.unmask,
    index,
    records: records ?? indexAll(inputs),
    earlierIndex: join(seat.folder, 'documents-1.db'),
    openEmbedder:
      choice.kind === 'builtin'
        ? undefined
        : (signal) =>
            openModelEmbedder(choice, {
              signal,
              onProgress: ({ model, bytes, totalBytes }) =>
                progress?.(`downloads ${model}`, bytes, totalBytes),
            }),
    onChange,
    onProgress: (task, done, total) =>
      progress?.(task === 'reading' ? 'reads files' : 'embeds passages', done, total),
    onProblem: warn,
    agentFolder: seat.folder,
    presence: {
      markFile: markFileOf(seat.folder),
      onAbsence(problem) {
        seat.onHealth?.({ problem });
        // Other shares watch the agents' folders, and rescan now in case this folder has moved into theirs.
        if (isPrivate()) utimesSync(seat.folder, new Date(), new Date());
        if (problem === undefined) note('has its folder again');
        else (seat.onHealth ? note : warn)(`keeps its index, but answers no search: ${problem}`);
      },
    },
  });
  const audience = watchAudience(agent, { store, rule, onChange, onProblem: warn });
  const root = knowledge.isFile ? dirname(knowledge.folder) : knowledge.folder;
  const files = shareFiles({ ...knowledge, folder: root }, folderIndex, () => version, records);
  const notes = keepNotes({ owner: agent.did, store, files, onNote: note, onWarning: warn });
  const source: DocumentSource = {
    share: share === 'files' ? 'passages' : share,
    rule,
    epoch: audience.epoch,
    charge: openDailyBudget(seat, knowledge.daily),
    onAccess(access) {
      if (isPrivate()) sent.note(access);
      log.record(access);
    },
    search: (query, init) => folderIndex.search(query, init),
    lookUp: (identifier) => folderIndex.index.findPhrase(identifier, lookedUpMax),
    async records(request, scope) {
      await folderIndex.untilSearchable();
      return records?.hasRecords() ? records.answer(request, scope) : { records: [] };
    },
    async operate(request, signal) {
      await folderIndex.untilSearchable();
      return inputs.operate(request, signal);
    },
    describeLog: records?.describeLog,
    links: (text, limit) => folderIndex.index.names.graph(text, limit),
    files,
    notes,
    pendingCount: () => folderIndex.pendingCount,
    isEmbedding: () => folderIndex.isEmbedding,
    version: () => version,
    // The notices of a file that was read in part travel with its passages.
    unreadCount: () => folderIndex.unread.filter((notice) => !('isPartial' in notice)).length,
  };
  const stopServing = serveDocuments(agent, source);
  return {
    source,
    ready: ready.promise,
    async stop() {
      isStopped = true;
      clearTimeout(early);
      stopServing();
      audience.stop();
      log.close();
      await Promise.all([inputs.close(), folderIndex.stop()]);
      await Promise.all([recovery, announcing]);
      index.close();
    },
  };
}

/** An agent file's folder searches its logs as documents, and still answers queries. */
function indexAll({ forgetChanged, screen, isWaiting }: FolderRecords): InPlaceFiles {
  return {
    screen,
    isWaiting,
    divide(listing) {
      forgetChanged(listing);
      return listing.files;
    },
    listNames: () => [],
    isInPlace: () => false,
  };
}

/** The index holds nothing that the folder does not, so a damaged one is built again. */
function openIndex(file: string, warn: AgentSeat['warn']): PassageIndex {
  const open = () => {
    writeFileSync(file, '', { flag: 'a', mode: 0o600 });
    return new PassageIndex(file);
  };
  try {
    return open();
  } catch (error) {
    if (!isDamage(error)) {
      throw new AmpError('AMP-1301', `${file} could not be used: ${reasonOf(error)}.`, { file }, error);
    }
    warn(`builds its index again: ${reasonOf(error)}`);
    for (const ending of ['', '-wal', '-shm']) rmSync(`${file}${ending}`, { force: true });
    return open();
  }
}

/**
 * The model of the agent's node, unless the owner's environment names one. Passages are embedded on the owner's machine,
 * and go to a remote service only if the owner names one.
 */
function chooseEmbedder(nodeFeatures: readonly string[], server: Knowledge['embeddings']): EmbedderChoice {
  const { env } = process;
  const ofNode = (['builtin', 'multilingual'] as const).find((kind) =>
    nodeFeatures.includes(`${embedderFeature}${kind}`),
  );
  const own = (['auto', 'builtin', 'multilingual', 'remote', 'transformers'] as const).find(
    (kind) => kind === env.AMPMESH_EMBEDDER,
  );
  const keyFile = env.AMPMESH_EMBEDDER_KEY_FILE;
  return embedderChoice({
    embedder: (server && 'remote') ?? own ?? ofNode ?? 'auto',
    embedderUrl: server?.url ?? env.AMPMESH_EMBEDDER_URL ?? 'http://127.0.0.1:11434',
    embedderModel: server?.model ?? env.AMPMESH_EMBEDDER_MODEL ?? '',
    embedderKey:
      keyFile === undefined ? (env.AMPMESH_EMBEDDER_KEY ?? '') : readFileSync(keyFile, 'utf8').trim(),
    embedderModelsFolder: env.AMPMESH_EMBEDDER_MODELS_FOLDER ?? '',
  });
}
