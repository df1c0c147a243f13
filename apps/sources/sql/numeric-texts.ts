/** A text column keeps its type even if it holds numbers, because `1.10` may be a version. Ordering it gets a notice. */
import { type Gap, quoteName } from '../../../protocol/sources/index.ts';
import type { Row } from '../source.ts';

/** A decimal number, such as `-12`, `.5` or `1.5e3`. */
const numberForm = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i;
/** How programs print a missing number. */
const missingForm = /^(?:|-|n\/?a|null|nan)$/i;

/** Whether all values of a column are numbers, or `undefined` if it has no value. */
export function holdsNumbers(rows: readonly Row[], position: number): boolean | undefined {
  let verdict: true | undefined;
  for (const row of rows) {
    const cell = row[position]?.trim() ?? '';
    if (numberForm.test(cell)) verdict = true;
    else if (!missingForm.test(cell)) return false;
  }
  return verdict;
}

export const describeTextOrder = (table: string, column: string): Gap => ({
  severity: 'assumed',
  text: `${table}: ${column} is text, so 9 ranks above 10. TRY_CAST(${quoteName(column)} AS DOUBLE) orders it as numbers.`,
});
