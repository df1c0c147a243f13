/** The usage of the shared models on temporary machines. The keepers store it, because such a machine takes its disk along. */
import { sha256 } from '@noble/hashes/sha2.js';
import { toBase64Url, utf8 } from '../bytes.ts';
import { accept, type Checked } from '../errors.ts';
import { dayOf, type LevelRow, usageKeptDays } from '../models/usage-report.ts';
import type { LeaderRows } from '../raft/index.ts';
import { AnswerPage, type QueueAnswer, type QueueCall } from './queue-call.ts';
import type { QueueWith } from './requests.ts';

export interface StoredUsage extends LevelRow {
  readonly node: string;
  readonly machine: string;
}

/** The rows that one request examines, and that one removes. */
const scannedMax = 2_000;
const removedMax = 1_000;

/** A row's key has few characters, and a name may have any. */
export const hashLabels = (labels: readonly string[]) =>
  toBase64Url(sha256(utf8(JSON.stringify(labels))).subarray(0, 16));

/** Removes some of the rows whose key, after `prefix`, sorts before `oldest`. */
export function removeOlder(rows: LeaderRows, prefix: string, oldest: string): void {
  const isOld = ([key]: readonly string[]) => key! < prefix + oldest;
  if (!rows.scan(prefix, undefined, 1).some(isOld)) return;

  for (const [key] of rows.scan(prefix, undefined, removedMax).filter(isOld)) {
    rows.set(key, undefined);
    if (rows.isFull) rows.seal();
  }
}

/** Each row has its node's whole sums, so a request that is repeated late changes nothing. */
export function bookUsage(
  rows: LeaderRows,
  { node }: QueueCall,
  { machine, rows: booked }: QueueWith<'book'>,
  atMs: number,
): Checked<QueueAnswer> {
  for (const [level, days] of Object.entries(usageKeptDays)) {
    removeOlder(rows, `m/${level}/`, dayOf(atMs - days * 86_400_000));
  }

  for (const row of booked) {
    const { level, day, server, payer, agent, model, run } = row;
    const key = `m/${level}/${day}/${hashLabels([node, server, payer, agent, model, run])}`;
    if ((rows.get<StoredUsage>(key)?.calls ?? -1) < row.calls) rows.set(key, { ...row, node, machine });
    if (rows.isFull) rows.seal();
  }
  return accept({ items: [] });
}

/** A personal machine gets only what it or its owner has paid for. A row without calls says that its node stores its usage. */
export function listUsage(
  rows: LeaderRows,
  { node, role, identify }: QueueCall,
  { level, since, run, after }: QueueWith<'booked'>,
): Checked<QueueAnswer> {
  const payers = role === 'operator' ? undefined : [node, identify().machineOwner];
  const isWanted = (row: StoredUsage) =>
    (run ?? row.run) === row.run && (payers?.includes(row.payer) ?? true);

  const page = new AnswerPage();
  const scanned = rows.scan(`m/${level}/`, after ?? `m/${level}/${since}`, scannedMax);
  for (const [key, text] of scanned) {
    const row: StoredUsage = JSON.parse(text);
    if (row.calls === 0 || isWanted(row)) page.add(row);
    if (page.isFull) return accept({ items: page.items, next: key });
  }
  return accept({ items: page.items, next: scanned.length === scannedMax ? scanned.at(-1)![0] : undefined });
}
