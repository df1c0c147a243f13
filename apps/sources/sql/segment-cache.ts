/**
 * A source's masked records as Parquet files, so that a repeated query reads only what is new. Each segment belongs to
 * a group, such as one log. The cache is deleted when its source stops, so its format may change freely.
 */
import { hash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { isAlive } from '../../../protocol/machines/is-alive.ts';
import { quoteText } from '../../../protocol/sources/index.ts';
import { hasRoom, isInMemory, memoryBytesMax } from './scratch-space.ts';

/** About 5 GB of access logs. */
export const cacheBytesMax = 2 * 2 ** 30;
/** Larger dictionaries and Bloom filters cost more to write than they save. */
const parquetOptions = (hasDictionary: boolean) =>
  `FORMAT parquet, COMPRESSION lz4, WRITE_BLOOM_FILTER false, DICTIONARY_SIZE_LIMIT ${hasDictionary ? 4_000 : 0}`;

/** This error ends the whole query, and not only the reading of one file. */
export class LimitError extends Error {}

const digest = (value: unknown) => hash('sha256', JSON.stringify(value)).slice(0, 20);
const groupOf = (entry: string) => entry.split('-', 1)[0]!;
const keyOf = (entry: string) => entry.split('.', 1)[0]!;

/** `content` must change whenever the segment's rows would. */
export const createKey = (group: string, ...content: unknown[]) => `${digest(group)}-${digest(content)}`;

/** Deletes every group but these. */
export function keepGroups(folder: string, groups: readonly string[]): void {
  if (!existsSync(folder)) return;
  const kept = new Set(groups.map(digest));
  for (const entry of readdirSync(folder)) {
    if (!kept.has(groupOf(entry))) rmSync(join(folder, entry), { force: true });
  }
}

export type SegmentCache = ReturnType<typeof openSegmentCache>;

/**
 * Opens the cache for one query. The segments that this query touches are not evicted. With `isShared`, an older query
 * may be reading it, so nothing is deleted.
 */
export function openSegmentCache(
  db: DuckDBConnection,
  folder: string,
  isShared = false,
  bytesMax = isInMemory(folder) ? memoryBytesMax : cacheBytesMax,
) {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const touched = new Set<string>();
  const pathOf = (key: string) => join(folder, `${key}.parquet`);
  let stored: Map<string, number> | undefined;

  /** The size of each segment, the oldest first. */
  function listStored(): Map<string, number> {
    const segments = readdirSync(folder)
      .filter((entry) => entry.endsWith('.parquet'))
      .map((entry) => ({ key: keyOf(entry), info: statSync(join(folder, entry)) }))
      .sort((a, b) => a.info.mtimeMs - b.info.mtimeMs);
    return new Map(segments.map(({ key, info }) => [key, info.size]));
  }

  /** A process that was stopped leaves its unfinished file. */
  function dropUnfinished(): void {
    for (const entry of readdirSync(folder)) {
      const pid = /^unfinished-(\d+)$/.exec(entry)?.[1];
      if (pid !== undefined && !isAlive(Number(pid))) rmSync(join(folder, entry), { force: true });
    }
  }

  function makeRoom(key: string, bytes: number): void {
    if (stored === undefined) dropUnfinished();
    stored ??= listStored();
    let total = stored.values().reduce((sum, size) => sum + size, bytes);
    for (const [old, size] of stored) {
      if (total <= bytesMax) break;
      if (isShared || touched.has(old)) continue;
      rmSync(pathOf(old), { force: true });
      stored.delete(old);
      total -= size;
    }

    if (total > bytesMax) {
      throw new LimitError('the query reads more than its cache holds. Give a time window or a path');
    }
    stored.set(key, bytes);
  }

  function checkDisk(): void {
    if (!hasRoom(folder)) {
      throw new LimitError(
        'its disk is nearly full, and the query needs more room. Give a time window or a path',
      );
    }
  }

  async function write(key: string, select: string, hasDictionary = true): Promise<void> {
    checkDisk();
    const unfinished = join(folder, `unfinished-${process.pid}`);
    try {
      await db.run(`COPY (${select}) TO ${quoteText(unfinished)} (${parquetOptions(hasDictionary)})`);
      makeRoom(key, statSync(unfinished).size);
      renameSync(unfinished, pathOf(key));
      touched.add(key);
    } finally {
      rmSync(unfinished, { force: true });
    }
  }

  return {
    pathOf,
    write,
    checkDisk,
    has(key: string): boolean {
      touched.add(key);
      return existsSync(pathOf(key));
    },
    /** What is known about a segment, even if its rows are not stored. */
    readFacts<Facts>(key: string): Facts | undefined {
      const path = join(folder, `${key}.json`);
      const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
      // A process that was killed leaves a file without its last character.
      return text.endsWith('\n') ? JSON.parse(text) : undefined;
    },
    writeFacts: (key: string, facts: unknown) =>
      writeFileSync(join(folder, `${key}.json`), `${JSON.stringify(facts)}\n`),
    /** Deletes the other segments in the groups of these keys. */
    dropOutdated(keys: readonly string[]): void {
      if (isShared) return;
      const current = new Set(keys);
      const groups = new Set(keys.map(groupOf));
      for (const entry of readdirSync(folder)) {
        if (!groups.has(groupOf(entry)) || current.has(keyOf(entry))) continue;
        rmSync(join(folder, entry), { force: true });
        stored?.delete(keyOf(entry));
      }
    },
  };
}
