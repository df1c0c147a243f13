/**
 * Finds the logs that are copies, such as a hard link, a backup or the result of `gzip -k`. Two programs can write equal
 * lines, so a copy needs both evidence of its origin, and its whole content in that original.
 */
import { createHash } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { Gap } from '../../../protocol/sources/index.ts';
import { packedName } from '../../masking/rotations.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { Input } from '../kinds/index.ts';
import { findOrigin } from './log-origins.ts';
import { readBefore, withLines } from './open-lines.ts';
import { describeReadError } from './order.ts';

export interface CopyRules {
  /** False for a log that is known to be an original. */
  readonly mayBeCopy?: (input: Input) => boolean;
  /** A rotation with a log's lines is a copy even without times. That holds for a file that has only just appeared. */
  readonly trustsNames?: boolean;
  /** True for a new file whose first lines were read before it existed. That shows its origin under any name. */
  readonly repeatsEarlier?: (input: Input) => boolean;
  /** Called before each read. If it rejects, that log is `uncompared`. */
  readonly beforeRead?: () => Promise<void>;
}

export interface FoundCopies {
  /** The original of each copy. */
  readonly copies: Map<Input, Input>;
  /** Another log has all lines of each of these, but nothing shows that they are the same events. */
  readonly lookalikes: Map<Input, Input>;
  /** Why each of these could not be compared. They count as originals. */
  readonly uncompared: Map<Input, string>;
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
  /** By inode, whether that log begins with all of this one. An append there does not change it. */
  readonly isPrefixOf: Map<string, boolean>;
}

type Log = { readonly input: Input; readonly content: Content };

/** Equal lines in fewer seconds are too common to suggest a copy. */
const uniqueTimesMin = 3;
const uniqueCharsMin = 16_000;
const sampledLinesMax = 200;
/** Of logs that begin alike, only the longest are tried as originals. */
const originalsMax = 16;
const copiesNamedMax = 3;
const rememberedMax = 50_000;
/** By path, so that an unchanged file is not opened again. */
const remembered = new Map<string, Content>();
const usualRules: Required<CopyRules> = {
  mayBeCopy: () => true,
  trustsNames: false,
  repeatsEarlier: () => false,
  beforeRead: async () => undefined,
};

/** A log that cannot be read is left to its reader, which reports it. */
export async function findCopies(inputs: readonly Input[], given: CopyRules = {}): Promise<FoundCopies> {
  const rules = { ...usualRules, ...given };
  const { mayBeCopy, beforeRead } = rules;
  const foundCopies: FoundCopies = { copies: new Map(), lookalikes: new Map(), uncompared: new Map() };
  const files = new Set(inputs.map(({ file }) => file));
  const logs: Log[] = [];
  // A file that cannot be read here counts as no copy, so the caller still reads it and meets the error itself.
  for (const input of inputs.length > 1 ? inputs : []) {
    const content =
      input.kind === 'log' &&
      (await beforeRead().then(
        () => readContent(input).catch(() => undefined),
        recordFailure(foundCopies, input),
      ));
    if (content) logs.push({ input, content });
  }

  for (const alike of Map.groupBy(logs, ({ content }) => content.start).values()) {
    if (alike.length === 1) continue;
    for (const { input, content } of alike) {
      content.bytes ??= await measure(input, beforeRead).catch(recordFailure(foundCopies, input));
    }

    const rank = ({ input }: Log) => 2 * Number(mayBeCopy(input)) + Number(packedName.test(input.file));
    alike.sort(
      (a, b) =>
        (b.content.bytes ?? 0) - (a.content.bytes ?? 0) ||
        rank(a) - rank(b) ||
        a.content.bornAtMs - b.content.bornAtMs ||
        a.input.file.length - b.input.file.length,
    );

    await compareAlike(alike, files, rules, foundCopies);
  }
  return foundCopies;
}

function recordFailure({ uncompared }: FoundCopies, input: Input) {
  return (error: unknown): undefined => {
    uncompared.set(input, describeReadError(error));
  };
}

export function noteCopies({ copies, lookalikes, uncompared }: FoundCopies): Gap[] {
  const gaps = [...noteLookalikes(lookalikes), ...noteUncompared(uncompared)];
  if (copies.size > 0) {
    gaps.push({ severity: 'assumed', text: `Copies are counted once: ${namePairs(copies, 'in')}.` });
  }
  return gaps;
}

export function noteLookalikes(lookalikes: ReadonlyMap<Input, Input>): Gap[] {
  if (lookalikes.size === 0) return [];
  const text = `Logs with equal lines are all counted: ${namePairs(lookalikes, 'like')}. Its owner can exclude a copy.`;
  return [{ severity: 'assumed', text }];
}

export function noteUncompared(uncompared: ReadonlyMap<Input, string>): Gap[] {
  if (uncompared.size === 0) return [];

  const names = [...uncompared].map(([{ file }, reason]) => `${file} (${reason})`);
  const text = `Logs that could not be checked for copies may count twice: ${listNames(names, copiesNamedMax)}.`;
  return [{ severity: 'assumed', text }];
}

function namePairs(pairs: ReadonlyMap<Input, Input>, relation: string): string {
  const names = [...pairs].map(([copy, other]) => `${copy.file} (${relation} ${other.file})`);
  return listNames(names, copiesNamedMax);
}

/** Adds to `found`. The logs have the same start, and the longest comes first. */
async function compareAlike(
  alike: readonly Log[],
  files: ReadonlySet<string>,
  rules: Required<CopyRules>,
  found: FoundCopies,
): Promise<void> {
  const longest: Log[] = [];
  const byEvidence = new Map<string, Set<Log>>();

  for (const log of alike.filter(({ content }) => (content.bytes ?? 0) > 0)) {
    const { input, content } = log;
    const keys = [`inode ${content.inode}`, `file ${input.file.replace(packedName, '')}`];
    // Without times, a job may well print the same every night.
    if (content.timeCount > 0 || rules.trustsNames) keys.push(`log ${findOrigin(input.file, files)}`);

    const related = keys.flatMap((key) => [...(byEvidence.get(key) ?? [])]);
    const others = content.timeCount >= uniqueTimesMin ? longest : [];
    const holder = rules.mayBeCopy(input)
      ? await findHolder(log, [...related, ...others], rules.beforeRead).catch(recordFailure(found, input))
      : undefined;
    const isCopy = holder !== undefined && (related.includes(holder) || rules.repeatsEarlier(input));

    if (holder !== undefined) (isCopy ? found.copies : found.lookalikes).set(input, holder.input);
    else if (longest.length < originalsMax) longest.push(log);

    for (const key of keys) {
      const originals = byEvidence.get(key) ?? new Set();
      if (originals.size < originalsMax) byEvidence.set(key, originals.add(isCopy ? holder : log));
    }
  }
}

/** The first candidate that begins with all of `log`. Most differ at its end, and are read no further. */
async function findHolder(log: Log, candidates: readonly Log[], beforeRead: () => Promise<void>) {
  const { bytes: end = 0, inode, isPrefixOf } = log.content;
  let digest: string | undefined;

  for (const candidate of candidates) {
    if ((await readTail(candidate, end)) !== (await readTail(log, end))) continue;
    if (candidate.content.inode === inode) return candidate;

    const key = `${candidate.content.inode} ${candidate.content.bornAtMs}`;
    if (!isPrefixOf.has(key)) {
      digest ??= await digestStart(log, end, beforeRead);
      isPrefixOf.set(key, digest === (await digestStart(candidate, end, beforeRead)));
    }
    if (isPrefixOf.get(key)) return candidate;
  }
  return undefined;
}

function digestStart({ input }: Log, end: number, beforeRead: () => Promise<void>) {
  return withLines(input, {}, async ({ readBlocks }) => {
    const hash = createHash('sha256');
    for await (const { position, bytes } of readBlocks()) {
      if (position >= end) break;
      await beforeRead();
      hash.update(bytes.subarray(0, end - position));
    }
    return hash.digest('hex');
  });
}

async function readTail({ input, content: { tails } }: Log, end: number): Promise<number | undefined> {
  if (!tails.has(end)) {
    await withLines(input, {}, async ({ text }) => tails.set(end, crc32(await readBefore(text, end))));
  }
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
    const content = {
      stamp,
      inode: `${dev} ${ino}`,
      bornAtMs,
      start,
      timeCount,
      bytes,
      tails: new Map(),
      isPrefixOf: new Map(),
    };
    remembered.set(path, content);
    return content;
  });
}
