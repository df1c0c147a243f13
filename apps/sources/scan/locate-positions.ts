/** Finds a follower's positions again in the files of a share. Content decides, because rotation can give a file any name. */
import { lstatSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { withoutRotation } from '../../masking/rotations.ts';
import type { Input } from '../kinds/index.ts';
import { readTimes } from '../kinds/log/read-log.ts';
import { findCopies } from './find-copies.ts';
import type { Position } from './follow-cursor.ts';
import { isNamedAfter } from './log-origins.ts';
import { type OpenLines, readBefore, withLines } from './open-lines.ts';

export interface LogFile {
  readonly input: Input;
  readonly inode: number;
  readonly stamp: string;
  readonly modifiedAtMs: number;
  /** If this is absent, the whole file is new. */
  start?: Position | undefined;
  /** This file's lines are read from that file instead. */
  copyOf?: LogFile | undefined;
  /** That log has all its lines too, but both are read. */
  resembles?: Input;
  /** Why the file could not be checked for being a copy. */
  comparisonError?: string;
  error?: unknown;
}

const headChars = 1_024;
export const tailBytes = 256;
/** Of the positions in logs that begin alike, only this many are tried in a file. */
const triedMax = 32;
const newline = 10;

export function toHead(text: string) {
  const length = Math.min(headChars, text.lastIndexOf('\n') + 1);
  return [length, crc32(text.slice(0, length))] as const;
}

export const toTail = (bytes: Buffer) => crc32(bytes.subarray(-tailBytes));

export function statLog(input: Input): LogFile[] {
  const info = lstatSync(input.path!, { throwIfNoEntry: false });
  if (info === undefined) return [];
  return [
    { input, inode: info.ino, stamp: `${info.ino} ${info.size} ${info.mtimeMs}`, modifiedAtMs: info.mtimeMs },
  ];
}

/** Sets `start`, `copyOf` or `error` of each file that is not new. Returns the positions that lie in no file. */
export async function locatePositions(
  files: readonly LogFile[],
  known: readonly Position[],
): Promise<Position[]> {
  const lost = new Set(known);
  /** The positions that lie in a file which continues from a later position. */
  const passed = new Set<Position>();
  const byInode = Map.groupBy(known, ({ inode }) => inode);
  const heads = new Map<LogFile, readonly number[]>();

  async function forEach(some: readonly LogFile[], act: (file: LogFile) => Promise<void>): Promise<void> {
    const untouched = some.filter(({ start, copyOf, error }) => (start ?? copyOf ?? error) === undefined);
    for (const file of untouched) {
      await act(file).catch((error: unknown) => {
        file.error = error;
      });
    }
  }

  function claim(file: LogFile, position: Position | undefined): void {
    if (position !== undefined && lost.delete(position)) file.start = position;
  }

  /** A position that a copy shares is not lost with its own file. */
  function listLost(): Position[] {
    if (lost.size === 0) return [];
    const keyOf = ({ offset, tail, head }: Position) => `${offset} ${tail} ${head[1]}`;
    const kept = new Set(files.flatMap(({ start }) => (start?.isCopy ? keyOf(start) : [])));
    return [...lost].filter((position) => !kept.has(keyOf(position)) && !passed.has(position));
  }

  // 1. Files that are unchanged, or have only grown.
  for (const file of files) {
    claim(
      file,
      byInode.get(file.inode)?.find(({ stamp }) => stamp === file.stamp),
    );
  }
  await forEach(files, async (file) => {
    heads.set(file, await listHeads(file));
    const own = byInode
      .get(file.inode)
      ?.find(({ head }) => head[0] === 0 || heads.get(file)!.includes(head[1]));
    if (own === undefined || own.isCopy) return;
    // A log that has waited for its turn must not take the position of another log with the same beginning.
    const isUnread = own.offset === 0 && own.head[0] > 0;
    const isPositionInFile = own.offset > 0 && (await liesIn(file, own));
    if (isUnread || isPositionInFile) claim(file, own);
  });
  const others = files.filter(({ start, error }) => (start ?? error) === undefined);
  if (others.length === 0) return listLost();

  // 2. Copies of files that still exist.
  const otherHeads = new Set(others.flatMap((file) => heads.get(file)!));
  const readHeads = new Set(known.filter(({ offset }) => offset !== 0).map(({ head }) => head[1]));
  const byLog = Map.groupBy(known, ({ log }) => log);
  // A known log's rotation comes from that log, and not from one that begins alike.
  const isKnownLog = ({ input }: LogFile) => byLog.has(withoutRotation(input.file));
  await markCopies(
    files.filter((file) => heads.has(file) || otherHeads.has(file.start?.head[1] ?? -1)),
    (file) => !isKnownLog(file) && heads.get(file)!.some((head) => readHeads.has(head)),
  );

  // 3. Content that has moved to another file, or within an edited one.
  const byHead = Map.groupBy(lost, ({ head }) => head[1]);
  // A head of 0 means that the file began with zeros, or with a very long line.
  const headless = byHead.get(0)?.filter(({ offset }) => offset > 0) ?? [];
  await forEach(others, async (file) => {
    const alike = [...heads.get(file)!.flatMap((head) => byHead.get(head) ?? []), ...headless];
    const empty = byInode.get(file.inode)?.filter(({ head, offset }) => head[0] === 0 && offset <= 0) ?? [];
    const found = await selectInside(
      file,
      alike.filter((position) => lost.has(position)),
    );
    claim(file, found[0] ?? empty[0]);
    for (const position of found) passed.add(position);
  });
  await forEach(others, async (file) => {
    const name = withoutRotation(file.input.file);
    const last = byLog.get(name)?.findLast(({ isActive, offset }) => isActive && offset > 0);
    if (last === undefined) return;
    file.start = await findAfterEdit(file, last, lost.has(last));
    if (file.start?.offset) lost.delete(last);
  });
  return listLost();
}

async function markCopies(
  files: readonly LogFile[],
  repeatsEarlier: (file: LogFile) => boolean,
): Promise<void> {
  const byInput = new Map(files.map((file) => [file.input, file]));
  const { copies, lookalikes, uncompared } = await findCopies([...byInput.keys()], {
    mayBeCopy: (input) => byInput.get(input)!.start === undefined,
    trustsNames: true,
    repeatsEarlier: (input) => repeatsEarlier(byInput.get(input)!),
  });
  for (const [input, reason] of uncompared) byInput.get(input)!.comparisonError = reason;
  for (const [input, other] of lookalikes) byInput.get(input)!.resembles = other;
  for (const [input, original] of copies) byInput.get(input)!.copyOf = byInput.get(original);
}

/** Each checksum that the file's start has had while it grew. */
async function listHeads({ input }: LogFile): Promise<number[]> {
  const head = (await withLines(input, {}, async ({ text }) => text.head.slice(0, headChars))) ?? '';
  const heads: number[] = [];
  for (const line of head.match(/[^\n]*\n|[^\n]+/g) ?? []) heads.push(crc32(line, heads.at(-1) ?? 0));
  return heads;
}

/** The furthest position comes first. */
async function selectInside(file: LogFile, positions: readonly Position[]): Promise<Position[]> {
  const isOwn = ({ log }: Position) => withoutRotation(file.input.file) === log;
  const isRelated = (position: Position) => isOwn(position) || isNamedAfter(file.input.file, position.log);
  const isTimed = positions.length > 0 && (await withLines(file.input, {}, async ({ format }) => format));
  const tried = (positions.some(isOwn) ? positions.filter(isOwn) : positions)
    // The next job may begin with the same words.
    .filter(
      (position) =>
        isTimed || position.head[0] === headChars || position.inode === file.inode || isRelated(position),
    )
    .sort((a, b) => Number(isRelated(b)) - Number(isRelated(a)))
    .slice(0, triedMax);

  const inside: Position[] = [];
  for (const position of tried) {
    if (position.offset <= 0 || (await liesIn(file, position))) inside.push(position);
  }
  return inside.sort((a, b) => b.offset - a.offset || Number(b.isActive) - Number(a.isActive));
}

async function liesIn({ input }: LogFile, { offset, tail }: Position): Promise<boolean> {
  const readTail = async ({ text }: OpenLines) =>
    text.canSeek && text.bytes < offset ? undefined : toTail(await readBefore(text, offset));
  return (await withLines(input, {}, readTail)) === tail;
}

/**
 * An edit moves the last lines that were read. If the edit has also changed these lines, only their time is left to
 * go by.
 */
function findAfterEdit({ input }: LogFile, last: Position, isLost: boolean): Promise<Position | undefined> {
  const moved = { ...last, stamp: undefined };
  return withLines(input, {}, async ({ text, format, readBlocks }) => {
    const firstAt = readTimes(text.head, '', format).since;
    if (firstAt === undefined || firstAt > (last.at ?? Infinity)) return undefined;

    let lastAt: number | undefined;
    for await (const { bytes, before, position } of readBlocks()) {
      const joined = Buffer.concat([before, bytes]);
      for (let end = bytes.indexOf(newline) + 1; end > 0; end = bytes.indexOf(newline, end) + 1) {
        if (toTail(joined.subarray(0, before.length + end)) === last.tail) {
          return { ...moved, offset: position + end };
        }
      }
      lastAt = readTimes('', bytes.toString(), format).until;
    }
    const spansPosition = isLost && (lastAt ?? -Infinity) >= (last.at ?? Infinity);
    return spansPosition ? { ...moved, offset: 0, tail: 0, since: last.at } : undefined;
  });
}
