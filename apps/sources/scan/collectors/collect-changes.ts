/** Collects what is different in a window from the time before it. */

import type { SourceRecord, TimeWindow } from '../../../../protocol/sources/index.ts';
import { withoutRotation } from '../../../masking/rotations.ts';
import { type Collector, toRecord } from '../scan.ts';
import { TemplateComparison } from './compare-templates.ts';
import { ValueComparison } from './compare-values.ts';

export const findingsMax = 12;
const bytesMax = 32 * 2 ** 20;
const pastBytes = 8 * 2 ** 20;
/** With this many earlier records, older rotated files are not read. With fewer than `short`, the reader is warned. */
const pastRecords = { enough: 5_000, short: 20 } as const;
/** A commit ranks below a new error, and above most changes of frequency. */
const commitScore = 6;

export function collectChanges({ since = -Infinity, until = Infinity }: TimeWindow): Collector {
  const comparisons = new Map<string, { templates: TemplateComparison; values: ValueComparison }>();
  const commits: SourceRecord[] = [];
  let log = '';

  return {
    bytesMax,
    pastBytes,
    begin(file, isBeforeWindow) {
      log = withoutRotation(file);
      return !isBeforeWindow || (comparisons.get(log)?.templates.total.before ?? 0) < pastRecords.enough;
    },
    add(entry) {
      if (entry.at === undefined || entry.at > until) return;
      const period = entry.at < since ? 'before' : 'inside';
      if (entry.isChange) {
        if (period === 'inside') {
          commits.push({ ...toRecord(entry), change: 'Committed', score: commitScore });
        }
        return;
      }

      const name = entry.table === undefined ? log : `${entry.file}, table ${entry.table}`;
      const own = comparisons.get(name) ?? {
        templates: new TemplateComparison(),
        values: new ValueComparison(),
      };
      comparisons.set(name, own);
      own.templates.add(entry, period);
      if (entry.values !== undefined) own.values.add(entry, period);
    },
    finish(notify) {
      const windowMs = Math.min(until, Date.now()) - since;
      const found = [...comparisons].flatMap(([name, { templates, values }]) => {
        if (templates.isFull) notify(`${name}: it has too many kinds of record to compare them all.`, 'cut');
        if (templates.total.before < pastRecords.short && templates.total.inside > 0) {
          notify(`${name}: it has few records before the window, so routine ones may look new.`);
        }
        return [...templates.listChanges(windowMs), ...values.listChanges()];
      });
      return [...commits, ...found].sort((a, b) => b.score! - a.score!).slice(0, findingsMax);
    },
  };
}
