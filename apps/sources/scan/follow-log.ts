/** Reads what was written to a share's logs since a follower's positions, through any rotation. */

import type { Gap, SourceRecord } from '../../../protocol/sources/index.ts';
import type { MaskInit } from '../../masking/credentials.ts';
import { packedName, withoutRotation } from '../../masking/rotations.ts';
import type { Input } from '../kinds/index.ts';
import { readTimes } from '../kinds/log/read-log.ts';
import { noteLookalikes, noteUncompared } from './find-copies.ts';
import type { Position } from './follow-cursor.ts';
import { type LogFile, locatePositions, statLog, tailBytes, toHead, toTail } from './locate-positions.ts';
import { type OpenLines, readBefore, withLines } from './open-lines.ts';
import { describeUnreadInput } from './order.ts';

/** The reply that is being filled. */
export interface Batch extends MaskInit {
  /** Without earlier positions: `'end'`, or the time from which lines are wanted. */
  readonly start: 'end' | number | undefined;
  add(record: SourceRecord): void;
  isFull(): boolean;
  report(gap: Gap): void;
}

const newline = 10;
const settleMs = 60_000;
const byNumber = new Intl.Collator('en', { numeric: true });

/** The oldest first. Numbered rotations count backwards. */
const byAge = (a: LogFile, b: LogFile) =>
  a.modifiedAtMs - b.modifiedAtMs || byNumber.compare(b.input.file, a.input.file);

/** A file stays a part of its log, whatever it is renamed to. */
const logOf = ({ start, copyOf, input }: LogFile): string =>
  copyOf ? logOf(copyOf) : (start?.log ?? withoutRotation(input.file));

/** Returns the new positions. */
export async function followLogs(
  inputs: readonly Input[],
  known: readonly Position[],
  batch: Batch,
): Promise<Position[]> {
  // Hard links are one file.
  const byStamp = Map.groupBy(inputs.flatMap(statLog), ({ stamp }) => stamp);
  const files = [...byStamp.values()].map(([first]) => first!);
  const lost = batch.start === 'end' ? [] : await locatePositions(files, known);

  const lookalikes = new Map(
    files.flatMap(({ input, resembles }) => (resembles ? [[input, resembles]] : [])),
  );
  const uncompared = new Map(
    files.flatMap(({ input, comparisonError }) => (comparisonError ? [[input, comparisonError]] : [])),
  );
  for (const gap of [...noteLookalikes(lookalikes), ...noteUncompared(uncompared)]) batch.report(gap);

  const logs = Map.groupBy(files, logOf);
  // The logs take turns at being first, so that a flood in one does not starve the others.
  const names = [...new Set([...known.map(({ log }) => log), ...logs.keys()])];
  const positions: Position[] = [];
  for (const log of [...names.slice(1), ...names.slice(0, 1)]) {
    positions.push(...(await followLog(log, logs.get(log)?.sort(byAge) ?? [], batch)));
  }

  const failed = files.filter(({ error }) => error !== undefined);
  for (const { input, error } of failed) batch.report(describeUnreadInput(input, error));

  // A file that is still being compressed may have a lost position.
  const isAnyUnsettled = failed.some(({ modifiedAtMs }) => Date.now() - modifiedAtMs < settleMs);
  const failedLogs = new Set(failed.map(logOf));
  for (const position of lost) {
    if (isAnyUnsettled || failedLogs.has(position.log)) {
      positions.push(position);
    } else if (position.isActive) {
      batch.report({
        severity: 'cut',
        text: `${position.log} was truncated or deleted, so lines may be missing.`,
      });
    }
  }
  return positions;
}

async function followLog(log: string, files: readonly LogFile[], batch: Batch): Promise<Position[]> {
  const reached = new Map<LogFile, Position>();

  async function advance(file: LogFile, read: (lines: OpenLines) => Promise<Position>): Promise<void> {
    if (file.start !== undefined) reached.set(file, file.start);
    if (file.error !== undefined || file.start?.stamp === file.stamp) return;
    try {
      reached.set(file, (await withLines(file.input, batch, read))!);
    } catch (error) {
      file.error = error;
    }
  }

  const { originals = [], copies = [] } = Object.groupBy(files, ({ copyOf }) =>
    copyOf ? 'copies' : 'originals',
  );
  for (const file of originals) await advance(file, (lines) => readOn(log, file, lines, file.start, batch));
  for (const file of copies) await advance(file, (lines) => skipCopy(file, lines, reached.get(file.copyOf!)));

  const positions = [...reached.values()];
  const newest = positions.findLast(({ offset, isCopy }) => offset !== 0 && !isCopy) ?? positions.at(-1);
  return positions.map((position) => ({
    ...position,
    isActive: !position.isCopy && (position === newest || position.stamp === undefined),
  }));
}

/** A copy is read as far as its original is, in case it outlives that. */
async function skipCopy(file: LogFile, lines: OpenLines, original: Position | undefined): Promise<Position> {
  const identity = { log: logOf(file), inode: file.inode, head: toHead(lines.text.head), isCopy: true };
  const { offset = 0, tail = 0, since } = original ?? {};
  const end = await findEnd(lines);
  return offset < 0 || end.offset <= offset
    ? { ...identity, ...end, stamp: file.stamp }
    : { ...identity, offset, tail, since };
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
  const isFinished = packedName.test(input.file);
  if (batch.start === 'end' || isOld || start?.offset === -1) {
    return { ...identity, stamp, ...(isFinished ? { offset: -1, tail: 0 } : await findEnd(lines)) };
  }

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
      if ((at ?? Infinity) >= (since ?? -Infinity)) {
        batch.add({ file: input.file, place: `byte ${position + used}`, text, at });
      }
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
async function findEnd({ text, format, readBlocks }: OpenLines) {
  const last = text.canSeek ? await readBefore(text, text.bytes) : Buffer.alloc(0);
  const whole = last.subarray(0, last.lastIndexOf(newline) + 1);
  if (whole.length >= tailBytes) {
    const at = readTimes('', whole.toString(), format).until;
    return { offset: text.bytes - last.length + whole.length, tail: toTail(whole), at };
  }

  let end = { offset: 0, tail: 0 };
  for await (const { bytes, position, before } of readBlocks()) {
    const used = bytes.lastIndexOf(newline) + 1;
    if (used > 0) {
      end = { offset: position + used, tail: toTail(Buffer.concat([before, bytes.subarray(0, used)])) };
    }
  }
  return end;
}
