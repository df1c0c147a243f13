/** The records of rated skills and votes as text, for `ampmesh status` and `ampmesh agents`. */
import { printableLine } from '../../protocol/formatting/printable.ts';
import { nameRatedAgent, nameRecord } from '../../protocol/selection/describe-records.ts';
import type { SkillRecord } from '../../protocol/selection/index.ts';
import { print, table } from '../terminal/screen.ts';

/** @param wholeCount the number of all records, if these are only the first */
export function printSkillRecords(records: readonly SkillRecord[] = [], wholeCount = records.length): void {
  if (records.length === 0) return;

  const rows = records.map((record) => [
    `${record.kind} ${nameRecord(record)}`,
    printableLine(nameRatedAgent(record)),
    `${Math.round(100 * record.quality)} %`,
    String(record.ratingCount),
  ]);
  print('', table(['record', 'agent', 'right', 'ratings'], rows));
  if (wholeCount > records.length) print(`"ampmesh agents" lists all ${wholeCount} records.`);
}
