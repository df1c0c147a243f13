/** Writes the cells of one column in SQL's notation, and finds the SQL type that holds all of them. */

import { isCurrency } from '../../../../analysis/tables/currency.ts';
import { readDateParts } from '../../../../analysis/tables/date-parts.ts';
import { type DateForm, readDateAs } from '../../../../analysis/tables/dates.ts';
import { isNumber } from '../../../../analysis/tables/dialect.ts';
import {
  type DecimalMark,
  readParts,
  surveyNumbers,
  toDecimal,
} from '../../../../analysis/tables/numbers.ts';
import { isError, isMissing, isMissingWord } from '../../../../analysis/tables/values.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import type { Column } from '../../files/table/column.ts';
import { momentIn } from '../../files/table/moments.ts';

export interface ColumnConverter {
  /** Returns `''` for NULL. A cell that does not fit the column's type is returned as it is, and makes the column text. */
  convert(cell: string): string;
  /**
   * Call it after the last cell. `doubts` concern queries that return the column, and `warnings` concern queries
   * that name it.
   */
  finish(): {
    readonly type: string;
    readonly unit: string;
    readonly doubts: readonly string[];
    readonly warnings: readonly string[];
  };
}

/** With more decimals, a product of three columns would leave too few digits. Such values are measured, not counted. */
const scaleMax = 9;
/** Beyond these, a column holds no labels that a query would group by. */
const labelsMax = 5_000;
const labelCharsMax = 60;
const plainDecimal = /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/;
/**
 * An ISO date with an optional time, such as `2024-01-28 09:30:00`. Days end at 28, so that every match
 * exists.
 */
const plainMoment =
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])(?:[T ](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{1,6})?)?$/;

export function createConverter(column: Column): ColumnConverter {
  const { name, form, doubts = [] } = column;
  const filled = column.cells.slice(0, 4_000).filter((cell) => cell !== '');
  // A year or a count of seconds is a number in SQL, and a month stays text.
  const isDigits = filled.every((cell) => plainDecimal.test(cell));
  const hasDays = filled.every((cell) => {
    const { numbers = [0, 0, 0], words = [] } = readDateParts(cell) ?? {};
    return numbers.length + Math.min(1, words.length) >= 3;
  });
  const { mark = 'point', unit = '' } = form?.kind === 'number' ? form : {};
  // A spreadsheet that lost a column's format shows its dates as numbers of days.
  const serial = form?.kind === 'moment' && form.unit.zero < 0 ? form.unit : undefined;
  const spellings = watchSpellings();
  let kind: 'date' | 'number' | 'text' = 'text';
  if (serial) kind = 'date';
  else if (form?.kind === 'number' || (filled.length > 0 && isDigits)) kind = 'number';
  else if (form?.kind === 'date' && hasDays) kind = 'date';

  const seen = {
    oddCount: 0,
    odd: '',
    blankCount: 0,
    blank: '',
    digits: 0,
    scale: 0,
    isInexact: false,
    hasTime: false,
  };

  function convert(written: string): string {
    const cell = written.trim();
    if (cell === '') return cell;
    if (kind === 'text') return spellings.add(cell);
    if (serial !== undefined && plainDecimal.test(cell)) {
      return convertDate(new Date(momentIn(serial, Number(cell))).toISOString());
    }
    const value =
      kind === 'number' ? readDecimal(cell, mark, unit) : readMoment(cell, (form as { date: DateForm }).date);
    if (value !== undefined) {
      const point = value.indexOf('.');
      seen.hasTime ||= value.length > 10;
      seen.isInexact ||= value.includes('e');
      seen.digits = Math.max(seen.digits, point < 0 ? value.length : point);
      seen.scale = Math.max(seen.scale, point < 0 ? 0 : value.length - point - 1);
      return value;
    }
    if (isError(cell)) {
      seen.blankCount = seen.blankCount + 1;
      seen.blank = seen.blank || cell;
    }
    if (isMissing(cell) || isMissingWord(cell)) return '';
    seen.oddCount = seen.oddCount + 1;
    seen.odd = seen.odd || cell.slice(0, 40);
    return cell;
  }

  function convertDate(iso: string): string {
    seen.hasTime ||= !iso.includes('T00:00:00');
    return iso.slice(0, 19).replace('T00:00:00', '');
  }

  function chooseType(): string {
    const { digits, scale } = seen;
    if (kind === 'text' || seen.oddCount > 0) return 'VARCHAR';
    if (kind === 'date') return seen.hasTime ? 'TIMESTAMP' : 'DATE';
    if (seen.isInexact || scale > scaleMax || digits + scale > 38) return 'DOUBLE';
    if (digits + scale > 18) return `DECIMAL(38, ${scale})`;
    return scale === 0 ? 'BIGINT' : `DECIMAL(18, ${scale})`;
  }

  function finish() {
    const { oddCount, odd, blankCount, blank } = seen;
    const reason = blank === '#CALC!' ? 'a formula without a saved result' : `“${blank}”`;
    const warnings = [
      ...(kind === 'text' ? explainText(name, filled, column) : []),
      ...(serial ? [`“${name}”: numbers such as ${filled[0]} were read as dates.`] : []),
      ...spellings.found
        .slice(0, 1)
        .map(
          ([a, b]) =>
            `“${name}” has both “${a}” and “${b}”. An exact comparison counts them as different values.`,
        ),
      ...(oddCount > 0
        ? [
            `“${name}” is text because of ${countOf(oddCount, 'cell')} such as “${odd}”. A calculation leaves those out, unless the query converts them.`,
          ]
        : []),
      ...(blankCount > 0
        ? [`“${name}” has ${countOf(blankCount, 'cell')} with ${reason}, counted as empty.`]
        : []),
    ];
    return { type: chooseType(), unit, doubts: kind === 'text' ? [] : doubts, warnings };
  }
  return { convert, finish };
}

/** Finds labels that differ only in case, width, spaces or a full stop. `add` returns its text in Unicode's composed form. */
function watchSpellings() {
  const known = new Map<string, string>();
  const byKey = new Map<string, string>();
  const found = [] as (readonly [string, string])[];
  function add(cell: string): string {
    const same = known.size < labelsMax ? known.get(cell) : undefined;
    if (same !== undefined) return same;
    const text = /[^ -~]/.test(cell) ? cell.normalize('NFC') : cell;
    if (known.size >= labelsMax || cell.length > labelCharsMax) return text;
    const key = text.normalize('NFKC').toLowerCase().replaceAll(/\s+/g, ' ').replace(/\.$/, '');
    if (!byKey.has(key)) byKey.set(key, text);
    else if (byKey.get(key) !== text) found.push([byKey.get(key)!, text]);
    known.set(cell, text);
    return text;
  }
  return { add, found };
}

/** An LLM would cut the digits out of such a column, and add up whatever it gets. */
function explainText(
  name: string,
  filled: readonly string[],
  { type, missingCount }: Column,
): readonly string[] {
  if (type === 'empty') {
    return missingCount > 0 ? [`“${name}” has no values. It may hold formulas without a saved result.`] : [];
  }
  const { count, units } = surveyNumbers(filled);
  if (count < filled.length / 2) return [];
  const signs = [...units.keys()].filter(Boolean);
  if (signs.length > 0 && units.size > 1) {
    return [
      `“${name}” mixes ${signs.every(isCurrency) ? 'currencies' : 'units'} (${[...units.keys()]
        .slice(0, 5)
        .map((sign) => sign || 'none')
        .join(', ')}), so it is text and has no total.`,
    ];
  }
  const odd = filled.find((cell) => !isNumber(cell));
  return odd === undefined
    ? []
    : [
        `“${name}” is text because of cells such as “${odd.slice(0, 40)}”. A calculation leaves those out, unless the query converts them.`,
      ];
}

function readDecimal(cell: string, mark: DecimalMark, unit: string): string | undefined {
  if (mark === 'point' && plainDecimal.test(cell)) return cell;
  const parts = readParts(cell);
  // The zeros of a code would be lost.
  const fits = parts !== null && (parts.unit === unit || parts.unit === '') && !/^0\d/.test(parts.body);
  return fits ? toDecimal(parts, mark) : undefined;
}

function readMoment(cell: string, form: DateForm): string | undefined {
  if (plainMoment.test(cell)) return cell;
  const ms = readDateAs(cell, form);
  return Number.isNaN(ms) ? undefined : new Date(ms).toISOString().slice(0, 19).replace('T00:00:00', '');
}
