/** Applies a share's consent to the files of its folder, as they are at this moment. */
import type { MaskInit } from '../../masking/credentials.ts';
import { normalizeField } from '../../masking/masker/fields.ts';
import { withoutRotation } from '../../masking/rotations.ts';
import { readStamp } from '../kinds/read-file.ts';
import type { Choices, Consent, ConsentFile, SeenTable } from './consent-file.ts';
import type { Header } from './find-rows.ts';
import { formatLevels, isNewFormat, type ReadableFile } from './formats.ts';
import {
  type ColumnName,
  type FileShape,
  hasChoices,
  hasRecorded,
  listDerived,
  listMasked,
  listWaiting,
  qualify,
  recordChoices,
} from './judge-tables.ts';
import { createExportJudge } from './later-exports.ts';
import { hasTables, isOrdinaryFile, readShape } from './read-shape.ts';

export interface FolderConsentInit extends Choices, MaskInit {
  /** If this is absent, nothing waits, as in a preview. */
  readonly consent?: ConsentFile | undefined;
}

export interface Review {
  readonly waitingFiles: ReadableFile[];
  readonly waitingColumns: ColumnName[];
  /** These columns are masked besides the waiting columns. */
  readonly maskedColumns: ColumnName[];
  /** New files that are served because they repeat a file that the owner agreed to. */
  readonly laterExports: string[];
  /** The file shapes that the verdicts rest on. */
  readonly shapes: FileShape[];
}

export function listWaitingNames({ waitingFiles, waitingColumns }: Review): string[] {
  return [...waitingFiles.map(({ file }) => file), ...waitingColumns.map(qualify)];
}

export function openFolderConsent(init: FolderConsentInit) {
  const known = new Map<string, { readonly stamp: string; readonly shape: Promise<FileShape> }>();
  let isRecorded = false;

  const isShared = (table: string) => init.tables?.includes(table) ?? true;

  function listHeaders(files: readonly FileShape[]): Header[] {
    const masked = files
      .flatMap(({ tables }) => tables)
      .filter((table) => table.columns.length > 1 && listMasked(table, init).length > 0);
    return masked.map((table) => ({
      columns: table.columns.map(normalizeField),
      masked: listMasked(table, init).map(({ column }) => normalizeField(column)),
    }));
  }

  /** Returns `undefined` for a file that cannot be read now. */
  function findShape(input: ReadableFile, headers: readonly Header[]): Promise<FileShape | undefined> {
    const { path } = input;
    const logStamp = input.kind === 'database' ? readStamp(`${path}-wal`, 'mtimeMs') : '';
    const stamp = `${readStamp(path)} ${logStamp} ${hasTables(input) || JSON.stringify(headers)}`;
    if (known.get(path)?.stamp !== stamp) known.set(path, { stamp, shape: readShape(input, headers) });
    return known.get(path)!.shape.catch(() => void known.delete(path));
  }

  /** The files to which an owner can consent. */
  async function listShapes(files: readonly ReadableFile[]): Promise<FileShape[]> {
    if (!hasChoices(init)) return [];
    const read = async (own: readonly ReadableFile[], headers: readonly Header[]) =>
      (await Array.fromAsync(own, (file) => findShape(file, headers))).filter((shape) => shape !== undefined);

    const tables = await read(files.filter(hasTables), []);
    const texts = await read(
      files.filter((file) => !hasTables(file)),
      listHeaders(tables),
    );
    return [...tables, ...texts.filter((text) => text.tables.length > 0 || !isOrdinaryFile(text.file))];
  }

  async function review(files: readonly ReadableFile[], consent = init.consent?.read()): Promise<Review> {
    const { formats, seen = [] }: Consent = consent ?? {
      formats: formatLevels.current,
      seen: await listShapes(files),
    };
    const { waitingFiles = [], rest = [] } = Object.groupBy(files, (file) =>
      isNewFormat(file, formats) ? 'waitingFiles' : 'rest',
    );
    const result: Review = {
      waitingFiles,
      waitingColumns: [],
      maskedColumns: [],
      laterExports: [],
      shapes: [],
    };
    if (!hasChoices(init)) return result;

    const seenByFile = new Map(seen.map(({ file, tables }) => [file, tables]));
    const headers = listHeaders(seen);
    const exports = createExportJudge(seen, init);
    for (const input of rest) {
      const mayRepeat =
        input.kind !== 'database' && !seenByFile.has(input.file) && exports.mayRepeat(input.file);
      const later = mayRepeat ? await findShape(input, headers) : undefined;
      if (later !== undefined && exports.repeats(later)) {
        result.laterExports.push(input.file);
        result.shapes.push(later);
        continue;
      }

      const isRotation = input.kind === 'log' && seenByFile.has(withoutRotation(input.file));
      const isFree = !hasTables(input) && (isRotation || isOrdinaryFile(input.file));
      const before = seenByFile.get(input.file) ?? (isFree ? [] : undefined);
      const shape = before && (await findShape(input, headers));
      if (shape === undefined || (input.kind !== 'database' && !isCovered(shape, before!))) {
        waitingFiles.push(input);
        continue;
      }

      const waiting = input.kind === 'database' ? listWaiting(shape.tables, before!, init) : [];
      result.shapes.push(shape);
      result.waitingColumns.push(...waiting.filter(({ table }) => isShared(table)));
      result.maskedColumns.push(
        // Columns that await the owner's consent are masked in unshared tables too, because a shared view may read them.
        ...waiting.filter(({ table }) => !isShared(table)),
        ...listDerived(shape.tables, init),
      );
    }
    // With its table's name, a mask shows which versions in git history have lost that column.
    result.maskedColumns.push(
      ...seen.flatMap(({ tables }) => tables.flatMap((table) => listMasked(table, init))),
    );
    return result;
  }

  return {
    listShapes,
    review,
    /** Takes all files of the folder. The first call records new choices. Later ones would undo a newer `add`. */
    async update(files: readonly ReadableFile[]): Promise<Review> {
      const { consent } = init;
      if (!isRecorded && consent !== undefined && !hasRecorded(consent.read(), init)) {
        const shapes = await listShapes(files);
        consent.write(recordChoices(consent.read(), init, shapes));
      }
      isRecorded = true;

      const paths = new Set(files.map(({ path }) => path));
      for (const path of known.keys()) if (!paths.has(path)) known.delete(path);
      return review(files);
    },
  };
}

/** A file is also read as text, so it waits as a whole. */
function isCovered({ tables }: FileShape, seen: readonly SeenTable[]): boolean {
  const describe = ({ columns, definition }: SeenTable) => JSON.stringify([columns, definition]);
  const known = new Set(seen.map(describe));
  return tables.every((table) => known.has(describe(table)));
}
