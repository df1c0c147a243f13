/** The operation `follow`: the masked lines that a share's logs have got since a cursor. */

import {
  followedRecordsMax,
  type Gap,
  type LineFilter,
  type OperationReply,
  type OperationRequest,
  type SourceRecord,
  toCoverage,
} from '../../../protocol/sources/index.ts';
import { withoutRotation } from '../../masking/rotations.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { clip } from './clip.ts';
import { openCursor, type Position, sealCursor } from './follow-cursor.ts';
import { type Batch, followLogs } from './follow-log.ts';
import { type OpenLines, withLines } from './open-lines.ts';
import { lacksConsent, noConsent, type Order } from './order.ts';

export interface FollowOrder extends Order<OperationRequest<'follow'>> {
  readonly cursorKey: Uint8Array;
}

const batchCharsMax = 512 * 1024;
/** A long backlog is read in turns, so that it blocks no other request. */
const turnMs = 2_000;

export async function followInputs(order: FollowOrder): Promise<OperationReply<'follow'>> {
  const { request, cursorKey } = order;
  const matches = await compileFilter(request).catch((error: Error) => error.message);
  if (typeof matches === 'string') {
    return { records: [], cursor: '', hasMore: false, error: matches, coverage: toCoverage([], []) };
  }

  const known = openCursor(request.cursor, cursorKey);
  const gaps: Gap[] = [...(order.gaps ?? [])];
  const isLost = request.cursor !== undefined && known === undefined;
  if (isLost) gaps.push({ severity: 'cut', text: 'It does not know this cursor, so lines may be missing.' });

  const records: SourceRecord[] = [];
  let untilMs = Infinity;
  let chars = 0;
  let hasMore = false;
  const firstStart = isLost ? 'end' : (request.since ?? 'end');
  const batch: Batch = {
    unmask: order.unmask,
    start: known === undefined ? firstStart : undefined,
    add(record) {
      // The turn begins with its first line, so that each one makes progress.
      if (untilMs === Infinity) untilMs = Date.now() + turnMs;
      if (!matches(record.text)) return;
      records.push({ ...record, text: clip(record.text, request.text?.toLowerCase()) });
      chars += records.at(-1)!.text.length;
    },
    isFull() {
      hasMore ||= records.length >= followedRecordsMax || chars > batchCharsMax || Date.now() > untilMs;
      return hasMore;
    },
    report: (gap) => void gaps.push(gap),
  };

  const { files = [], outputs = [] } = Object.groupBy(order.inputs.filter(hasLog), ({ path }) =>
    path === undefined ? 'outputs' : 'files',
  );
  const positions = await followLogs(files, known?.filter(({ inode }) => inode !== undefined) ?? [], batch);
  for (const output of outputs) {
    const own = known?.find(({ log }) => log === withoutRotation(output.file));
    const next = await withLines(output, order, (lines) => followOutput(output, lines, own, batch, order));
    positions.push(...(next ?? []));
  }

  const read = [...new Set(positions.map(({ log }) => log))].map((name) => ({ name }));
  return { records, hasMore, cursor: sealCursor(positions, cursorKey), coverage: toCoverage(read, gaps) };
}

const hasLog = (input: Input) => (kindOf(input).lines?.kind ?? 'text') !== 'text';

/** RE2 takes linear time, whatever the pattern. */
async function compileFilter({ text = '', pattern, ignoreCase }: LineFilter) {
  const lower = text.toLowerCase();
  const hasText = (line: string) => (ignoreCase ? line.toLowerCase().includes(lower) : line.includes(text));
  if (pattern === undefined) return hasText;

  const { RE2JS } = await import('re2js');
  const compiled = RE2JS.compile(pattern, ignoreCase ? RE2JS.CASE_INSENSITIVE : 0);
  return (line: string) => hasText(line) && compiled.test(line);
}

/** An output has no stable offsets, so its position is the latest time and the number of lines since that appeared. */
async function followOutput(
  input: Input,
  lines: OpenLines,
  known: Position | undefined,
  batch: Batch,
  order: FollowOrder,
): Promise<Position[]> {
  // A command whose lines have no time format prints a state, which has no new lines to follow.
  if (lines.format === undefined && known === undefined && lines.text.bytes > 0) return [];
  if (lacksConsent(input, order)) {
    batch.report(noConsent(input));
    return [];
  }

  const start = { at: known?.at ?? order.request.since ?? 0, countAt: known?.countAt ?? 0 };
  let position = start;
  let latestTime = { at: -Infinity, countAt: 0 };
  let hasOverlap = start.countAt === 0;
  for await (const block of lines.readBlocks()) {
    for (const text of await lines.mask(block)) {
      const at = lines.format?.read(text) ?? latestTime.at;
      latestTime =
        at > latestTime.at ? { at, countAt: 1 } : { at: latestTime.at, countAt: latestTime.countAt + 1 };
      hasOverlap ||= latestTime.at === start.at;
      const isNew =
        latestTime.at > start.at || (latestTime.at === start.at && latestTime.countAt > start.countAt);
      if (!isNew || batch.isFull()) continue;
      if (batch.start !== 'end') batch.add({ file: input.file, text, at });
      position = latestTime;
    }
  }

  if (!hasOverlap && position !== start) {
    batch.report({
      severity: 'cut',
      text: `${input.file} no longer prints the last line that was read, so lines may be missing.`,
    });
  }
  return [{ log: withoutRotation(input.file), head: [0, 0], offset: 0, tail: 0, ...position }];
}
