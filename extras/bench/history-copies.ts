/**
 * Multiplies the history in a store. It copies rows by the form of their keys, so it needs to know nothing of a job's
 * messages. A copy has earlier ids and times, the same on every node, and so its signatures are invalid.
 */
import { hash } from 'node:crypto';
import { DatabaseSync } from 'node:sqlite';
import { sealFrame } from '../../crdt/frames/index.ts';
import { frameBucket, persistFrame, readRow } from '../../crdt/replica/index.ts';
import type { StoredRow, StoreValue } from '../../protocol/ports.ts';

export interface CopiesInit {
  /** The id of the mesh. */
  readonly mesh: string;
  readonly factor: number;
  /** Each copy of the history is this much older than the one before. */
  readonly stepMs: number;
}

/** The default limit of events, of messages in the trail and of team records. */
const loggedMax = 20_000;
/** The journal keeps fewer jobs than the benchmark really asks. */
const fullBuckets = new Set(['job-heads', 'job-notes']);
/** The time in a UUID of version 7, or Unix ms as a JSON value. */
const timePattern = /[0-9a-f]{8}-[0-9a-f]{4}(?=-7[0-9a-f]{3}-)|(?<=":)\d{13}\b/g;
const sequencePattern = /^\d{14}(-\d{14})?$/;

/** Moves the ids and times in a text into the past. */
export function backdate(text: string, byMs: number): string {
  return text.replace(timePattern, (time) => {
    if (time[8] !== '-') return String(Number(time) - byMs);
    const digits = (Number.parseInt(time.replace('-', ''), 16) - byMs).toString(16).padStart(12, '0');
    return `${digits.slice(0, 8)}-${digits.slice(8)}`;
  });
}

export function multiplyHistory(file: string, init: CopiesInit): void {
  const database = new DatabaseSync(file);
  try {
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN');
    const insert = database.prepare('INSERT INTO kv VALUES (?, ?, ?)');
    const all = database.prepare('SELECT * FROM kv ORDER BY bucket, key').all() as (StoredRow & {
      bucket: string;
    })[];
    for (const [bucket, rows] of Map.groupBy(all, (row) => row.bucket))
      if (!fullBuckets.has(bucket))
        for (const row of (bucket === frameBucket ? copyFrames : copyRows)(rows, init))
          insert.run(bucket, ...row);
    database.exec('COMMIT');
  } finally {
    database.close();
  }
}

function* copyRows(
  rows: readonly StoredRow[],
  { factor, stepMs }: CopiesInit,
): Generator<[string, StoreValue]> {
  const loggedCount = Number(rows.at(-1)!.key.slice(-14)) - Number(rows[0]!.key.slice(0, 14)) + 1;
  const [ofJobs, logged, records] = [
    rows.filter(({ key }) => backdate(key, 1) !== key),
    rows.filter(({ key }) => sequencePattern.test(key)),
    rows.filter(({ key, value }) => key === hash('sha256', value) && /-7\w{3}-[89ab]/.test(textOf(value))),
  ];
  for (let copy = 1; copy < factor; copy++) {
    const byMs = copy * stepMs;
    for (const { key, value } of ofJobs)
      yield [backdate(key, byMs), typeof value === 'string' ? backdate(value, byMs) : value];
    for (const { value } of records.slice(0, Math.max(0, loggedMax - copy * records.length))) {
      const bytes = Buffer.from(backdate(textOf(value), byMs));
      yield [hash('sha256', bytes), bytes];
    }
    const advance = (seq: string) => String(Number(seq) + copy * loggedCount).padStart(seq.length, '0');
    for (const { key, value } of logged) {
      if (Number(advance(key.slice(-14))) > loggedMax) break;
      yield [key.replace(/\d+/g, advance), textOf(value).replace(/(?<=\{"seq":)\d+/g, advance)];
    }
  }
}

/** A frame's checksum covers its space, and a node sets frames with a wrong one aside. */
function* copyFrames(
  rows: readonly StoredRow[],
  { mesh, factor, stepMs }: CopiesInit,
): Generator<[string, StoreValue]> {
  const sha256 = (bytes: Uint8Array) => hash('sha256', bytes, 'buffer');
  const frames = rows
    .map((row) => readRow(row, mesh, row.key.split('/')[0]!, sha256)!)
    .filter(({ space }) => space !== 'commons');
  for (let copy = 1; copy < factor; copy++)
    for (const frame of frames) {
      const content = { ...frame, space: backdate(frame.space, copy * stepMs) };
      const { key, value } = persistFrame(sealFrame(content, frame.sig, sha256), sha256);
      yield [key, value!];
    }
}

function textOf(value: StoreValue): string {
  return typeof value === 'string' ? value : Buffer.from(value).toString();
}
