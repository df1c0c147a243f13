/**
 * The Raft log entry format: one tab-separated line with the term, the new keepers (for a membership change), and then
 * keys and values. Values are JSON, which contains no tabs or newlines. An empty value deletes its row.
 */
import type { NodeId } from '../brand.ts';

export type ReplicatedRow = readonly [key: string, value: string];

export function writeEntry(
  term: number,
  rows: Iterable<ReplicatedRow>,
  keepers: readonly NodeId[] = [],
): string {
  const fields = [String(term), keepers.join(' ')];
  for (const [key, value] of rows) fields.push(key, value);
  return fields.join('\t');
}

export function isEntry(line: string): boolean {
  return /^\d{1,15}\t[\w: ]*(\t|$)/.test(line);
}

export function termOfEntry(entry: string): number {
  return Number(entry.slice(0, entry.indexOf('\t')));
}

export function keepersOfEntry(entry: string): readonly NodeId[] | undefined {
  const named = entry.split('\t', 2)[1];
  return named ? (named.split(' ') as NodeId[]) : undefined;
}

export function rowsOfEntry(entry: string): readonly ReplicatedRow[] {
  const fields = entry.split('\t');
  const rows: ReplicatedRow[] = [];
  for (let at = 2; at + 1 < fields.length; at += 2) rows.push([fields[at]!, fields[at + 1]!]);
  return rows;
}
