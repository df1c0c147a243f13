/** A folder's files as they are at this moment. The index lists them a little later, which would miss a rotation. */

import { accessSync, constants, lstatSync } from 'node:fs';
import { extname } from 'node:path';
import { countOf } from '../../../protocol/count-of.ts';
import type { Gap } from '../../../protocol/sources/index.ts';
import { matchesFilter, tableName, type UnreadFile } from '../../documents/client/index.ts';
import type { Converters } from '../../documents/host/extract/extracted.ts';
import { isPlainText } from '../../documents/host/extract/is-plain-text.ts';
import {
  type Listing as FolderListing,
  type ListedFile,
  listFolder,
  type ShareRules,
} from '../../documents/host/list-folder.ts';
import { hasLogName } from '../../host/release/rotations.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { Input } from '../kinds/index.ts';
import { openText } from '../kinds/log/open-text.ts';
import type { Listing } from '../serve/open-exit.ts';
import { type ClassifiedFile, sidecar } from './classify-file.ts';
import type { Inclusion } from './inclusions.ts';

export interface FolderInputsInit extends ShareRules {
  readonly folder: string;
  readonly include: readonly Inclusion[];
  readonly converters?: Converters | undefined;
  readonly classify: (files: readonly ListedFile[]) => ClassifiedFile[];
}

/** File systems round their times, so a later change could leave a folder with the same one. */
const clockStepMs = 50;
const filesNamedMax = 3;
const remedies: Readonly<Record<string, string>> = {
  'cannot be read (EACCES)': " Its owner can add the service's user to that file's group, or use --exclude.",
  'is a link that leads out of the folder': ' For a log, its owner can use --include links.',
};

const stat = (path: string) => lstatSync(path, { throwIfNoEntry: false });

export function openFolderInputs(init: FolderInputsInit) {
  let known: ReturnType<typeof takeSnapshot> | undefined;

  function readCurrent() {
    if (known?.isCurrent() !== true) known = takeSnapshot(init);
    return known;
  }

  return {
    /** Call it when the share's rules may have changed. */
    forget(): void {
      known = undefined;
    },
    list(path: string | undefined): Listing {
      const { inputs, listGaps } = readCurrent();
      const logs = new Map(inputs.filter(isLog).map((log) => [log.path, stat(log.path)]));

      function hasChanged(): boolean {
        const now = readCurrent().inputs.filter(isLog);
        const isReplaced = (own: string) => {
          const info = stat(own);
          return info === undefined || info.ino !== logs.get(own)?.ino || info.size < logs.get(own)!.size;
        };
        return now.length !== logs.size || now.some((log) => isReplaced(log.path));
      }

      const withTime = (input: Input) =>
        isLog(input) ? { ...input, modifiedAtMs: logs.get(input.path)?.mtimeMs ?? Date.now() } : input;
      return { inputs: inputs.map(withTime), gaps: listGaps(path), hasChanged };
    },
  };
}

const isLog = (input: Input) => input.kind === 'log';

function takeSnapshot(init: FolderInputsInit) {
  const { folder, exclude, agentFolder, isFile, include, converters = {} } = init;
  const startMs = Date.now();
  const listing = listFolder(folder, undefined, { exclude, agentFolder, isFile, include });
  const readTimes = () => listing.folders.map((path) => stat(path)?.mtimeMs ?? 0);
  const times = readTimes();
  const isSettled = times.every((ms) => ms < startMs - clockStepMs);

  const found = init.classify(listing.files);
  const paths = new Set(found.map(({ path }) => path));
  const documents = listing.files
    .filter(({ path }) => !paths.has(path) && !paths.has(path.replace(sidecar, '')))
    // The owner shares the converter's output, and not the file.
    .filter(({ file }) => !Object.hasOwn(converters, extname(file).slice(1).toLowerCase()))
    .flatMap(({ file, path, modifiedAtMs }): Input[] => {
      if (tableName.test(file)) return [{ kind: 'table', file, path, modifiedAtMs }];
      return isPlainText(file) ? [{ kind: 'text', file, path, modifiedAtMs }] : [];
    });

  return {
    inputs: [
      ...found.filter(({ needs }) => needs === undefined || include.includes(needs)),
      ...documents,
    ] as Input[],
    listGaps: findUnread(listing, found, include),
    isCurrent: () => isSettled && readTimes().join() === times.join(),
  };
}

/** Returns a function that describes what may be a log, and is not read. */
export function findUnread(
  listing: FolderListing,
  found: readonly ClassifiedFile[],
  include: readonly Inclusion[],
) {
  const paths = new Set(found.map(({ path }) => path));
  const unknown = listing.files.filter(({ path }) => !paths.has(path)).flatMap(judgeUnknown);
  if (!include.includes('journal'))
    for (const { file } of found.filter(({ needs }) => needs === 'journal'))
      unknown.push({ file, reason: 'is not shared. Its owner can use --include journal' });
  const withheld = include.includes('logs') ? [] : found.filter(({ needs }) => needs === 'logs');

  return (path: string | undefined): Gap[] => {
    const isChosen = (one: { readonly file: string }) => matchesFilter(one, { path });
    // A folder that could not be listed may have the chosen file.
    const mayBeChosen = (one: UnreadFile) =>
      isChosen(one) || /^\*/.test(path!) || path!.startsWith(`${one.file}/`);
    const unread = [...listing.unread.filter(mayBeChosen), ...unknown.filter(isChosen)];
    const texts = [...Map.groupBy(unread, ({ reason }) => reason)].map(
      ([reason, own]) =>
        `${listNames(
          own.map(({ file }) => file),
          filesNamedMax,
        )} ${reason}.${remedies[reason] ?? ''}`,
    );

    const count = withheld.filter(isChosen).length;
    if (count > 0)
      texts.push(
        `It leaves out ${countOf(count, 'compressed or large log')}. Its owner can use --include logs.`,
      );
    return texts.map((text) => ({ severity: 'unread', text }));
  };
}

function judgeUnknown({ file, path }: ListedFile): UnreadFile[] {
  const isLogName = hasLogName(file) || file.endsWith('.journal');
  try {
    accessSync(path, constants.R_OK);
    if (isLogName) openText(path).close();
  } catch (error) {
    // A temporary file, such as SQLite's journal, can vanish after the listing. A log may have been rotated instead.
    if (!isLogName && Object(error).code === 'ENOENT') return [];
    return [{ file, reason: `cannot be read (${Object(error).code ?? Object(error).message})` }];
  }
  return isLogName ? [{ file, reason: 'is in a format that cannot be read as a log' }] : [];
}
