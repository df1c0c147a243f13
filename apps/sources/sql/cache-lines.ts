/**
 * Brings the cached lines of a share up to date. A large file has a segment for each block, whose key is a checksum of
 * everything up to its end. So an append costs one block, and no edit or rotation can leave a stale row. Small files share segments.
 */

import { existsSync, lstatSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { type Gap, hasBound } from '../../../protocol/sources/index.ts';
import { packedName } from '../../masking/rotations.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { decodeLines } from '../kinds/log/open-text.ts';
import { readStamp } from '../kinds/read-file.ts';
import { type Block, type OpenLines, withLines } from '../scan/open-lines.ts';
import { describeUnreadInput } from '../scan/order.ts';
import { addTimes, type LineFacts, type TimedLines, writeSegment } from './line-segments.ts';
import { checkDeadline, type QueryContext } from './query-context.ts';
import { createKey, LimitError } from './segment-cache.ts';
import { covers, findNeededShape, fullShape, needsMasker, type SegmentShape } from './segment-shape.ts';

export interface Segment {
  readonly key: string;
  /** The key of its rows, which differs for each shape. */
  readonly rowsKey: string;
  readonly shape: SegmentShape;
  readonly path: string;
  readonly facts: readonly LineFacts[];
  readonly gaps?: readonly Gap[];
}

const smallFileBytes = 128 * 1024;
const packBytes = 2 ** 20;
const leftOut = 'is not in the result';

/** Whether the query may read a line of the segment. Only then are its rows stored. */
export function isWanted(
  { facts }: Pick<Segment, 'facts'>,
  { order: { request }, names }: QueryContext,
): boolean {
  const { since = -Infinity, until = Infinity } = request;
  return facts.some((own) => {
    const hasWantedRows = names.tables.has('lines') || own.requestCount > 0;
    const overlapsWindow =
      !hasBound(request) || (own.since !== undefined && own.since <= until && own.until! >= since);
    return hasWantedRows && overlapsWindow;
  });
}

/** A file that cannot be read to its end has no segment, and is named in the gaps. */
export async function cacheLines(inputs: readonly Input[], context: QueryContext): Promise<Segment[]> {
  const sizeOf = ({ path }: Input) =>
    path ? (lstatSync(path, { throwIfNoEntry: false })?.size ?? 0) : Infinity;
  const sized = inputs.map((input) => ({ input, bytes: sizeOf(input) }));
  // A compressed log may be a thousand times its size.
  const isSmall = ({ input, bytes }: (typeof sized)[number]) =>
    bytes <= smallFileBytes && !packedName.test(input.file);
  const segments: Segment[] = [];
  const keys: string[] = [];

  for (const { input } of sized.filter((file) => !isSmall(file))) {
    try {
      const listKey = createKey(input.file, input.path && stampOf(input));
      segments.push(...(await cacheFile(input, listKey, context)));
      keys.push(listKey);
    } catch (error) {
      if (error instanceof LimitError) throw error;
      context.gaps.push(describeUnreadInput(input, error, leftOut));
    }
  }

  for (const [kind, small] of Map.groupBy(sized.filter(isSmall), ({ input }) => kindOf(input).lines!.kind)) {
    const totalBytes = small.reduce((sum, { bytes }) => sum + bytes, 0);
    const packCount = 2 ** Math.ceil(Math.log2(Math.max(1, totalBytes / packBytes)));
    const packs = Map.groupBy(
      small.map(({ input }) => input),
      ({ file }) => crc32(file) % packCount,
    );
    for (const pack of packs.values()) segments.push(await cachePack(kind, pack, context));
  }

  context.cache.dropOutdated([...keys, ...segments.flatMap(({ key, rowsKey }) => [key, rowsKey])]);
  context.gaps.push(...segments.flatMap(({ gaps = [] }) => gaps));
  return segments;
}

async function cacheFile(input: Input, listKey: string, context: QueryContext): Promise<Segment[]> {
  const { order } = context;
  const cache = input.path === undefined ? context.temporary : context.cache;
  const needed = findNeededShape(context);
  const isReady = (segment: Segment) =>
    !isWanted(segment, context) || (covers(segment.shape, needed) && cache.has(segment.rowsKey));
  const listed = cache.readFacts<Segment[]>(listKey);
  if (listed?.every(isReady)) return listed;

  const segments: Segment[] = [];
  const target = { kind: kindOf(input).lines!.kind, scratch: order.scratch };

  async function readBlock(
    lines: OpenLines,
    block: Block,
    key: string,
    shape: SegmentShape,
  ): Promise<readonly LineFacts[]> {
    const toTimed = (texts: readonly string[]) =>
      addTimes(input, texts, lines.format, segments.at(-1)?.facts[0], shape);
    const store = (timed: ReturnType<typeof toTimed>) =>
      writeSegment(cache, key, { ...target, shape }, [timed]);

    // A block that follows a wanted one is probably wanted too, so it is masked without a first look.
    const followsWantedBlock = segments.length > 0 && isWanted(segments.at(-1)!, context);
    const needsMasking = needsMasker(shape, context);
    if (followsWantedBlock && needsMasking) return store(toTimed(await lines.mask(block)));

    // Masking and storing cost most, so read the times first, and skip both if the block is not wanted.
    const unmasked = toTimed(decodeLines(block.bytes).replace(/\n$/, '').split('\n'));
    if (!isWanted({ facts: [unmasked.facts] }, context)) return [unmasked.facts];
    const timedLines = needsMasking ? toTimed(await lines.mask(block)) : unmasked;
    return store(timedLines);
  }

  await withLines(input, order, async (lines) => {
    for await (const block of lines.readBlocks()) {
      checkDeadline(context);
      const key = createKey(
        input.file,
        segments.at(-1)?.key ?? target.kind,
        block.bytes.length,
        crc32(block.bytes),
      );
      let segment = cache.readFacts<Segment>(key);
      if (segment === undefined || !isReady(segment)) {
        const shape = segment !== undefined && existsSync(segment.path) ? fullShape : needed;
        const rowsKey = createKey(input.file, key, shape);
        segment = {
          key,
          rowsKey,
          shape,
          path: cache.pathOf(rowsKey),
          facts: await readBlock(lines, block, rowsKey, shape),
        };
        cache.writeFacts(key, segment);
      }
      segments.push(segment);
    }
  });
  cache.writeFacts(listKey, segments);
  return segments;
}

async function cachePack(kind: string, inputs: readonly Input[], context: QueryContext): Promise<Segment> {
  const { cache, order } = context;
  const stamps = inputs.map((input) => `${input.file} ${stampOf(input)}`).sort();
  // No file has such a name, so the group is forgotten whenever the share's files change.
  const key = createKey(`/${kind}${order.request.path === undefined ? '' : '/some'}`, stamps);
  const known = cache.readFacts<Segment>(key);
  if (known?.gaps?.length === 0 && cache.has(key)) return known;

  const parts: TimedLines[] = [];
  const gaps: Gap[] = [];
  for (const input of inputs) {
    checkDeadline(context);
    await withLines(input, order, async (lines) => {
      const own: TimedLines[] = [];
      for await (const block of lines.readBlocks()) {
        own.push(addTimes(input, await lines.mask(block), lines.format, own.at(-1)?.facts));
      }
      parts.push(...own);
    }).catch((error: unknown) => gaps.push(describeUnreadInput(input, error, leftOut)));
  }

  const facts = await writeSegment(cache, key, { kind, scratch: order.scratch, shape: fullShape }, parts);
  const segment = { key, rowsKey: key, shape: fullShape, path: cache.pathOf(key), facts, gaps };
  cache.writeFacts(key, segment);
  return segment;
}

/** Another encoding gives other lines. */
function stampOf({ path, encoding }: Input): string {
  return encoding === undefined ? readStamp(path!) : `${readStamp(path!)} ${encoding}`;
}
