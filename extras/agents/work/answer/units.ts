/** Units that a question names, what a column is measured in, and how results are written. */
import { convert, getMeasureKind, MeasureKind, type Unit } from 'convert';
import { isCurrency } from '../../../../analysis/tables/currency.ts';
import { readParts } from '../../../../analysis/tables/numbers.ts';
import type { Column } from '../../../../apps/documents/files/table/column.ts';
import { figure, plain } from '../markdown.ts';
import type { Query } from './query.ts';

/** Maps the spellings of units in questions and headers to the converter's names. */
const spellings = pairsOf(
  'c °C, f °F, degc °C, degf °F, cc cm3, lbs lb, kilo kg, kilos kg, tons t, mile mi, mph mi/h, kmh km/h, kph km/h',
  'sec s, secs s, mins min, hrs h, hr h, sqft ft2, sqm m2, m² m2, km² km2',
);
const currencyWords = pairsOf('euro €, euros €, eur €, dollar $, dollars $, usd $, gbp £, pound £, pounds £');

function pairsOf(...lines: readonly string[]): ReadonlyMap<string, string> {
  const pairs = lines.join(', ').split(', ');
  return new Map(pairs.map((pair) => [pair.split(' ')[0]!, pair.split(' ')[1]!]));
}

/** A unit that can be converted, in the converter's spelling; `undefined` for other words. */
export function unitOf(word: string): string | undefined {
  const bare = word.trim();
  const known = spellings.get(bare.toLowerCase()) ?? bare;
  const parts = known.split('/');
  if (parts.length <= 2 && parts.every(isUnit)) return known;
  const small = known.toLowerCase();
  return isUnit(small) ? small : undefined;
}

/** The sign of a currency that is named or written. */
export function currencyOf(word: string): string | undefined {
  const isSign = isCurrency(word) && /\p{Sc}/u.test(word);
  return currencyWords.get(word.toLowerCase()) ?? (isSign ? word : undefined);
}

function isUnit(word: string): word is Unit {
  const kind = getMeasureKind(word);
  return kind !== undefined && kind !== MeasureKind.Angle;
}

/** The same amount in another unit; `undefined` between lengths and weights. */
export function convertTo(value: number, from: string, to: string): number | undefined {
  const [source = '', perSource] = from.split('/');
  const [target = '', perTarget] = to.split('/');
  if (!isUnit(source) || !isUnit(target) || getMeasureKind(source) !== getMeasureKind(target)) {
    return undefined;
  }
  const above = convert(value, source).to(target);
  if (perSource === undefined && perTarget === undefined) return above;
  const below = convertTo(1, perSource ?? '', perTarget ?? '');
  return below === undefined ? undefined : above / below;
}

/** A column's unit, taken from its name or cells: `weight_kg`, `Price (€)`, `12 km`. */
export function unitOfColumn(column: Pick<Column, 'name' | 'type' | 'cells'>): string | undefined {
  if (column.type !== 'number') return undefined;
  const inBrackets = /[([]\s*([^)\]]+?)\s*[)\]]\s*$/.exec(column.name)?.[1];
  const last = /[\s_]([^\s_]+)$/.exec(column.name)?.[1] ?? '';
  // Matches names that end in a time word which is not a unit, such as `visits_last_month` or `temp_min`.
  const others =
    /[\s_](?:per[\s_]\w+|day|week|month|quarter|year)$|(?<!time|dur\w*|length|delay|wait)[\s_]min$/i;
  const named = [inBrackets ?? '', others.test(column.name) ? '' : last].map(
    (word) => unitOf(word) ?? currencyOf(word),
  );
  const written = readParts(column.cells.find((cell) => cell !== '') ?? '')?.unit ?? '';
  return named[0] ?? named[1] ?? unitOf(written) ?? (written || undefined);
}

/** Significant digits in results: exact for money, and short enough for averages. */
export const digits = 6;

export function createFigures(
  { shareOf, measure, unit: asked }: Query,
  { aggregate }: Pick<Query, 'aggregate'>,
) {
  if (shareOf !== undefined) return figuresOf((value) => `${figure(value * 100)} %`);
  if (aggregate === 'correlation') return figuresOf((value) => figure(value, 3));
  if (measure === undefined || /^(?:count|distinct)$/.test(aggregate)) return figuresOf(figure);
  const own = unitOfColumn(measure);
  const plainly = (value: number): string => withUnit(figure(value, digits), own);
  if (asked === undefined || asked === own) return figuresOf(plainly);
  if (own !== undefined && convertTo(1, own, asked) !== undefined) {
    const write = (value: number): string => withUnit(figure(convertTo(value, own, asked)), asked);
    return { write, stress: (value: number) => `**${write(value)}** (${plainly(value)})`, note: '' };
  }
  const isIn = own === undefined ? 'in a unit that the table does not name' : `in ${plain(own)}`;
  return figuresOf(plainly, `. Not converted to ${plain(asked)}: ${plain(measure.name)} is ${isIn}`);
}

/** Builds the formatters for a result: plain, emphasised, and with a note about units that were not converted. */
function figuresOf(write: (value: number) => string, note = '') {
  return { write, stress: (value: number) => `**${write(value)}**`, note };
}

function withUnit(written: string, unit: string | undefined): string {
  if (unit === undefined) return written;
  return /^\p{Sc}$/u.test(unit) ? unit + written : `${written} ${unit}`;
}
