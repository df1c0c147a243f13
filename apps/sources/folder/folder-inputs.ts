/** A folder's files as they are at this moment. The index lists them a little later, which would miss a rotation. */

import { lstatSync } from 'node:fs';
import { extname } from 'node:path';
import { crc32 } from 'node:zlib';
import { tableName } from '../../documents/client/index.ts';
import type { Converters } from '../../documents/host/extract/extracted.ts';
import { isPlainText } from '../../documents/host/extract/is-plain-text.ts';
import { type ListedFile, listFolder, type ShareRules } from '../../documents/host/list-folder.ts';
import { withoutRotation } from '../../masking/rotations.ts';
import type { Input } from '../kinds/index.ts';
import { parquetName } from '../kinds/table/index.ts';
import type { Listing } from '../serve/open-exit.ts';
import { type ClassifiedFile, sidecar } from './classify-file.ts';
import { createAcceptance, findUnread, type GapRules } from './find-unread.ts';
import type { Inclusion } from './inclusions.ts';

export interface FolderInputsInit extends ShareRules, GapRules {
  readonly folder: string;
  readonly include: readonly Inclusion[];
  readonly converters?: Converters | undefined;
  readonly encoding?: string | undefined;
  readonly classify: (files: readonly ListedFile[]) => ClassifiedFile[];
}

/** File systems round their times, so a later change could leave a folder with the same one. */
const clockStepMs = 50;

const stat = (path: string) => lstatSync(path, { throwIfNoEntry: false });

export function openFolderInputs(init: FolderInputsInit) {
  let known: ReturnType<typeof takeSnapshot> | undefined;
  let snapshotCount = 0;

  function readCurrent() {
    if (known?.isCurrent()) return known;
    snapshotCount += 1;
    known = takeSnapshot(init);
    return known;
  }

  return {
    /** Drops the cached inputs. Call this when the share's rules may have changed. */
    forget(): void {
      known = undefined;
    },
    /** Changes whenever a log, the list of files or the rules do. It costs one `stat` for each log. */
    readVersion(): string {
      const logs = readCurrent().inputs.filter(isLog);
      const stamps = new Float64Array(2 * logs.length);
      for (const [at, { path }] of logs.entries()) {
        const info = stat(path);
        stamps[2 * at] = info?.size ?? -1;
        stamps[2 * at + 1] = info?.ctimeMs ?? -1;
      }
      return `${snapshotCount} ${crc32(stamps)}`;
    },
    list(path: string | undefined): Listing {
      const { inputs, listGaps, listTableGaps, startMs } = readCurrent();
      const logs = new Map(inputs.filter(isLog).map((log) => [log.path, stat(log.path)]));

      /** A log that was only created meanwhile takes no lines from the others. */
      function hasChanged(): boolean {
        const now = readCurrent().inputs.filter(isLog);
        const added = now.filter((log) => !logs.has(log.path));
        const isRotation = (own: string) =>
          logs.has(withoutRotation(own)) || (stat(own)?.birthtimeMs || Infinity) < startMs - clockStepMs;
        if (now.length - added.length !== logs.size || added.some((log) => isRotation(log.path))) return true;

        return logs.entries().some(([own, before]) => {
          const info = stat(own);
          return info === undefined || info.ino !== before?.ino || info.size < before.size;
        });
      }

      const withTime = (input: Input) =>
        isLog(input) ? { ...input, modifiedAtMs: logs.get(input.path)?.mtimeMs ?? Date.now() } : input;
      return {
        inputs: inputs.map(withTime),
        gaps: listGaps(path),
        unreadTables: listTableGaps(path),
        hasChanged,
      };
    },
  };
}

const isLog = (input: Input) => input.kind === 'log';

function takeSnapshot(init: FolderInputsInit) {
  const { folder, exclude, agentFolder, isFile, include, converters = {}, encoding } = init;
  const startMs = Date.now();
  const listing = listFolder(folder, undefined, { exclude, agentFolder, isFile, include });
  const readTimes = () => listing.folders.map((path) => stat(path)?.mtimeMs ?? 0);
  const times = readTimes();
  const isSettled = times.every((ms) => ms < startMs - clockStepMs);

  const classifiedFiles = init.classify(listing.files);
  const paths = new Set(classifiedFiles.map(({ path }) => path));
  const documents = listing.files
    .filter(({ path }) => !paths.has(path) && !paths.has(path.replace(sidecar, '')))
    // The owner shares the converter's output, and not the file.
    .filter(({ file }) => !Object.hasOwn(converters, extname(file).slice(1).toLowerCase()))
    .flatMap(({ file, path, modifiedAtMs }): Input[] => {
      if (tableName.test(file) || parquetName.test(file)) {
        return [{ kind: 'table', file, path, modifiedAtMs, encoding }];
      }
      return isPlainText(file) ? [{ kind: 'text', file, path, modifiedAtMs, encoding }] : [];
    });

  const included = classifiedFiles.filter(({ needs }) => needs === undefined || include.includes(needs));
  const isAccepted = createAcceptance(init.accept);
  return {
    startMs,
    inputs: [...included, ...documents].map((input) =>
      isAccepted(input.file) ? { ...input, isAccepted: true } : input,
    ) as Input[],
    ...findUnread(listing, classifiedFiles, init),
    isCurrent: () => isSettled && readTimes().join() === times.join(),
  };
}
