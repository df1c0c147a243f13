/** Reads what was written to one log since a follower's positions, through any rotation. */

import { lstatSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { Gap, SourceRecord } from '../../../protocol/sources/index.ts';
import type { MaskInit } from '../../host/release/credentials.ts';
import { packedName } from '../../host/release/rotations.ts';
import type { Input } from '../kinds/index.ts';
import { readTimes } from '../kinds/log/read-log.ts';
import type { Position } from './follow-cursor.ts';
import { type OpenLines, readBefore, withLines } from './open-lines.ts';
import { describeUnread } from './order.ts';

/** The reply that is being filled. */
export interface Batch extends MaskInit {
  /** Without earlier positions: `'end'`, or the time from which lines are wanted. */
  readonly start: 'end' | number | undefined;
  add(record: SourceRecord): void;
  isFull(): boolean;
  report(gap: Gap): void;
}

interface LogFile {
  readonly input: Input;
  readonly inode: number;
  readonly stamp: string;
  readonly modifiedAtMs: number;
}

const headChars = 1_024;
const tailBytes = 256;
/** A rotated file that was written this recently may be a copy in progress. */
const settleMs = 5_000;
const newline = 10;

const toHead = (text: string, length = Math.min(headChars, text.lastIndexOf('\n') + 1)) =>
  [length, crc32(text.slice(0, length))] as const;
const toTail = (bytes: Buffer) => crc32(bytes.subarray(-tailBytes));

/** Returns the new positions. */
export async function followLog(
  log: string,
  inputs: readonly Input[],
  known: readonly Position[],
  batch: Batch,
) {
  const files = inputs.flatMap(statFile).sort(byAge);
  const unclaimed = new Set(known);
  const starts = new Map<LogFile, Position | undefined>();
  let hasFailed = false;
  function fail({ input }: LogFile, error: unknown): undefined {
    hasFailed = true;
    batch.report(describeUnread(input.file, error));
  }

  // The original comes before a copy of it.
  const isKnown = (file: LogFile) => Number(known.some(({ inode }) => inode === file.inode));
  for (const file of files.toSorted((a, b) => isKnown(b) - isKnown(a)))
    try {
      const found = await recognise(file, known, batch);
      const position = found.positions.find((one) => unclaimed.has(one));
      const isCopy = file.input.file !== log && found.mayBeCopy;
      if (position !== undefined) unclaimed.delete(position);
      if (position !== undefined || !isCopy) starts.set(file, position);
    } catch (error) {
      fail(file, error);
    }

  const positions: Position[] = [];
  for (const file of files.filter((one) => starts.has(one))) {
    const start = starts.get(file);
    const isUnchanged = start?.stamp === file.stamp;
    const read = (lines: OpenLines) => readOn(log, file, lines, start, batch);
    const next = isUnchanged
      ? start
      : await withLines(file.input, batch, read).catch((error) => fail(file, error));
    if ((next ?? start) !== undefined) positions.push((next ?? start)!);
  }

  const newest = positions.findLast(({ offset }) => offset !== 0) ?? positions.at(-1);
  const marked = positions.map((one) => ({ ...one, isActive: one === newest || one.stamp === undefined }));
  // The file that failed may be one of those that are missed.
  if (hasFailed) return [...marked, ...unclaimed];
  if ([...unclaimed].some(({ isActive }) => isActive))
    batch.report({ severity: 'cut', text: `${log} was truncated or deleted, so lines may be missing.` });
  return marked;
}

function statFile(input: Input): LogFile[] {
  const info = lstatSync(input.path!, { throwIfNoEntry: false });
  if (info === undefined) return [];
  return [
    { input, inode: info.ino, stamp: `${info.ino} ${info.size} ${info.mtimeMs}`, modifiedAtMs: info.mtimeMs },
  ];
}

/** The oldest first. Numbered rotations count backwards. */
const byAge = (a: LogFile, b: LogFile) =>
  a.modifiedAtMs - b.modifiedAtMs || b.input.file.localeCompare(a.input.file, 'en', { numeric: true });

/** The positions that lie in this file. */
async function recognise(file: LogFile, known: readonly Position[], init: MaskInit) {
  const unchanged = known.filter(({ stamp }) => stamp === file.stamp);
  if (unchanged.length > 0 || known.length === 0)
    return { positions: unchanged, mayBeCopy: unchanged.length > 0 };

  const head = (await withLines(file.input, init, async ({ text }) => text.head)) ?? '';
  const alike = known.filter((one) => one.offset !== 0 && toHead(head, one.head[0])[1] === one.head[1]);
  const positions: Position[] = [];
  for (const one of alike) {
    const readTail = async ({ text }: OpenLines) => toTail(await readBefore(text, one.offset));
    const isSame =
      one.offset < 0
        ? packedName.test(file.input.file)
        : (await withLines(file.input, init, readTail)) === one.tail;
    if (isSame) positions.push(one);
  }

  const isOwn = (one: Position) => Number(one.inode === file.inode);
  const mayBeCopy = positions.length > 0 || (alike.length > 0 && Date.now() - file.modifiedAtMs < settleMs);
  // Nothing was read from these yet, so they have no last bytes to compare.
  const unread = known.filter(
    (one) =>
      one.offset === 0 && (one.head[0] > 0 ? toHead(head, one.head[0])[1] === one.head[1] : isOwn(one)),
  );
  return { positions: mayBeCopy ? positions.sort((a, b) => isOwn(b) - isOwn(a)) : unread, mayBeCopy };
}

async function readOn(
  log: string,
  file: LogFile,
  lines: OpenLines,
  start: Position | undefined,
  batch: Batch,
): Promise<Position> {
  const { input, inode, stamp } = file;
  const identity = { log, inode, head: toHead(lines.text.head) };
  const since = typeof batch.start === 'number' ? batch.start : start?.since;
  const isOld = start === undefined && since !== undefined && file.modifiedAtMs < since;
  if (batch.start === 'end' || isOld || start?.offset === -1)
    return { ...identity, stamp, ...(await findEnd(input, lines)) };

  const isFinished = packedName.test(input.file);
  let { offset = 0, tail = 0, at } = start ?? {};
  if (batch.isFull()) return { ...identity, offset, tail, at, since };

  for await (const block of lines.readBlocks(offset)) {
    const { bytes, position, before } = block;
    let used = 0;
    for (const text of await lines.mask(block)) {
      const end = bytes.indexOf(newline, used) + 1;
      // An unfinished line waits for its end, because a half could not be masked.
      if ((end === 0 && !isFinished) || batch.isFull()) break;
      at = lines.format?.read(text) ?? at;
      if ((at ?? Infinity) >= (since ?? -Infinity))
        batch.add({ file: input.file, place: `byte ${position + used}`, text, at });
      used = end || bytes.length;
    }

    if (used > 0) {
      offset = position + used;
      tail = toTail(
        Buffer.concat([before.subarray(-tailBytes), bytes.subarray(0, used).subarray(-tailBytes)]),
      );
    }
    if (used < bytes.length) return { ...identity, offset, tail, at, since };
  }
  return { ...identity, stamp, offset, tail, at };
}

/** The position after the last whole line. */
async function findEnd({ file }: Input, { text, format, readBlocks }: OpenLines) {
  if (packedName.test(file)) return { offset: -1, tail: 0 };

  const last = text.canSeek ? await readBefore(text, text.bytes) : Buffer.alloc(0);
  const whole = last.subarray(0, last.lastIndexOf(newline) + 1);
  if (whole.length >= tailBytes) {
    const at = readTimes('', whole.toString(), format).until;
    return { offset: text.bytes - last.length + whole.length, tail: toTail(whole), at };
  }

  let end = { offset: 0, tail: 0 };
  for await (const { bytes, position, before } of readBlocks()) {
    const used = bytes.lastIndexOf(newline) + 1;
    if (used > 0)
      end = { offset: position + used, tail: toTail(Buffer.concat([before, bytes.subarray(0, used)])) };
  }
  return end;
}
