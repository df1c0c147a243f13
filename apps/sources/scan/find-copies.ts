/** Finds the logs whose whole content another log has too, such as a hard link, a backup or the result of `gzip -k`. */
import { lstatSync } from 'node:fs';
import { basename } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Gap } from '../../../protocol/sources/index.ts';
import { packedName, withoutRotation } from '../../host/release/rotations.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { Input } from '../kinds/index.ts';
import { readBefore, withLines } from './open-lines.ts';

export interface CopyRules {
  /** False for a log that is known to be an original. */
  readonly mayBeCopy?: (input: Input) => boolean;
  /** A rotation with a log's lines is a copy even without times. That holds for a file that has only just appeared. */
  readonly trustsNames?: boolean;
  /** Called before each read. If it rejects, that log counts as an original. */
  readonly beforeRead?: () => Promise<void>;
}

interface Content {
  readonly stamp: string;
  readonly inode: string;
  readonly bornAtMs: number;
  /** The checksum of the text up to its first line with a time. */
  readonly start: number;
  /** The distinct times at its start, up to `uniqueTimesMin`. */
  readonly timeCount: number;
  bytes: number | undefined;
  /** The checksum of the last bytes before each position that was compared. */
  readonly tails: Map<number, number>;
}

type Log = { readonly input: Input; readonly content: Content };

/** Two programs can write the same lines in one second, but hardly in three. */
const uniqueTimesMin = 3;
const uniqueCharsMin = 16_000;
const sampledLinesMax = 200;
/** Of logs that begin alike, only the longest are tried as originals. */
const originalsMax = 16;
const copiesNamedMax = 3;
const rememberedMax = 50_000;
/** By path, so that an unchanged file is not opened again. */
const remembered = new Map<string, Content>();

/** Whether `file` has the name of `log`, with what rotation or a backup adds. */
export function isNamedAfter(file: string, log: string): boolean {
  const name = basename(file);
  const original = basename(log).replace(packedName, '');
  if (name === basename(log)) return false;
  if (name.startsWith(original)) return /^(?:[._~-]|$)/.test(name.slice(original.length));
  return withoutRotation(name) === original;
}

/** Returns the original of each copy. A log that cannot be read is left to its reader, which reports it. */
export async function findCopies(
  inputs: readonly Input[],
  { mayBeCopy = () => true, trustsNames = false, beforeRead = async () => undefined }: CopyRules = {},
): Promise<Map<Input, Input>> {
  const copies = new Map<Input, Input>();
  const logs: Log[] = [];
  // A file that cannot be read here counts as no copy, so the caller still reads it and meets the error itself.
  for (const input of inputs.length > 1 ? inputs : []) {
    const content =
      input.kind === 'log' &&
      (await beforeRead()
        .then(() => readContent(input))
        .catch(() => undefined));
    if (content) logs.push({ input, content });
  }

  for (const alike of Map.groupBy(logs, ({ content }) => content.start).values()) {
    if (alike.length === 1) continue;
    for (const { input, content } of alike)
      content.bytes ??= await measure(input, beforeRead).catch(() => undefined);

    const rank = ({ input }: Log) => 2 * Number(mayBeCopy(input)) + Number(packedName.test(input.file));
    alike.sort(
      (a, b) =>
        (b.content.bytes ?? 0) - (a.content.bytes ?? 0) ||
        rank(a) - rank(b) ||
        a.content.bornAtMs - b.content.bornAtMs ||
        a.input.file.length - b.input.file.length,
    );

    const originals: Log[] = [];
    const twins = new Map<string, Log>();
    for (const log of alike.filter(({ content }) => (content.bytes ?? 0) > 0)) {
      const keys = [log.content.inode, `/${log.input.file.replace(packedName, '')}`];
      const candidates = [
        ...keys.flatMap((key) => twins.get(key) ?? []),
        ...originals.filter(
          (one) => isEvidence(log, one) || (trustsNames && isNamedAfter(log.input.file, one.input.file)),
        ),
      ];
      const original = mayBeCopy(log.input)
        ? await findOriginal(log, candidates).catch(() => undefined)
        : undefined;

      if (original !== undefined) copies.set(log.input, original.input);
      else if (originals.length < originalsMax) originals.push(log);
      for (const key of keys) twins.set(key, original ?? log);
    }
  }
  return copies;
}

export function noteCopies(copies: ReadonlyMap<Input, Input>): Gap[] {
  if (copies.size === 0) return [];
  const pairs = [...copies].map(([copy, original]) => `${copy.file} (in ${original.file})`);
  return [{ severity: 'assumed', text: `Copies are counted once: ${listNames(pairs, copiesNamedMax)}.` }];
}

/** Whether equal lines would be the same events. Without times, a job may well print the same every night. */
function isEvidence({ input, content }: Log, original: Log): boolean {
  // Rotations of one log end in their numbers. `worker.1.log` and `worker.2.log` are two logs.
  const log = original.input.file.replace(packedName, '').replace(/[.-][\d-]+$/, '');
  return content.timeCount >= (isNamedAfter(input.file, log) ? 1 : uniqueTimesMin);
}

async function findOriginal(log: Log, candidates: readonly Log[]): Promise<Log | undefined> {
  const end = log.content.bytes!;
  for (const one of candidates) if ((await readTail(one, end)) === (await readTail(log, end))) return one;
  return undefined;
}

async function readTail({ input, content: { tails } }: Log, end: number): Promise<number | undefined> {
  if (!tails.has(end))
    await withLines(input, {}, async ({ text }) => tails.set(end, crc32(await readBefore(text, end))));
  return tails.get(end);
}

function measure(input: Input, beforeRead: () => Promise<void>): Promise<number | undefined> {
  return withLines(input, {}, async ({ readBlocks }) => {
    let end = 0;
    for await (const { position, bytes } of readBlocks()) {
      await beforeRead();
      end = position + bytes.length;
    }
    return end;
  });
}

async function readContent(input: Input): Promise<Content | undefined> {
  const path = input.path!;
  const { dev, ino, size, ctimeMs, birthtimeMs: bornAtMs } = lstatSync(path);
  const stamp = `${ino} ${size} ${ctimeMs}`;
  if (remembered.get(path)?.stamp === stamp) return remembered.get(path);
  if (remembered.size >= rememberedMax) remembered.clear();

  return withLines(input, {}, async ({ text, format }) => {
    const lines = text.head.split('\n', sampledLinesMax);
    const firstTimed = Math.max(
      0,
      lines.findIndex((line) => format?.read(line) !== undefined),
    );
    const start = crc32(lines.slice(0, firstTimed + 1).join('\n'));

    const times = new Set<number>();
    for (const line of lines) {
      const at = format?.read(line);
      if (at !== undefined && times.add(at).size === uniqueTimesMin) break;
    }
    // A busy log has all its first lines in one second.
    const timeCount = times.size > 0 && text.head.length >= uniqueCharsMin ? uniqueTimesMin : times.size;

    const bytes = text.canSeek ? text.bytes : undefined;
    const content = { stamp, inode: `${dev} ${ino}`, bornAtMs, start, timeCount, bytes, tails: new Map() };
    remembered.set(path, content);
    return content;
  });
}
