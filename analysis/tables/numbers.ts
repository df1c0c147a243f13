/**
 * Infers the number format of a column: its decimal mark, and any currency or unit. The format is decided for the whole
 * column, never cell by cell.
 */
import { isCurrency } from './currency.ts';

/** Which character marks the decimals: `1,234.5` is point notation, `1.234,5` comma notation. */
export type DecimalMark = 'point' | 'comma';

/** A numeric cell split into its digits, sign, currency and unit. */
export interface NumberParts {
  readonly isNegative: boolean;
  /** Digits with their separators. */
  readonly body: string;
  /** Power of ten, `''` for none. */
  readonly exponent: string;
  /** `$`, `zł`, `%`, `kg`; `''` for none. */
  readonly unit: string;
}

const space = "[ '’]";
const notations: Record<DecimalMark, RegExp> = {
  // A group never begins with a zero: 0,125 is an eighth. Indian groups are of two digits up to the last.
  point: new RegExp(
    `^(?:\\d+|[1-9]\\d{0,2}(?:,\\d{3})+|[1-9]\\d?(?:,\\d{2})+,\\d{3}|[1-9]\\d{0,2}(?:${space}\\d{3})+)?(?:\\.\\d*)?$`,
  ),
  comma: new RegExp(`^(?:\\d+|[1-9]\\d{0,2}(?:\\.\\d{3})+|[1-9]\\d{0,2}(?:${space}\\d{3})+)?(?:,\\d*)?$`),
};
const plainNumber = /^-?(?:0|[1-9]\d{0,14})$/;
/**
 * A written amount, such as `($1,200.50)`, `-3.5e2` or `12 kg`. In order, it captures: bracket, sign,
 * prefix, bracket, sign, digits, exponent, trailing minus, bracket, suffix, bracket.
 */
const partsOf =
  /^(\()?([-+]?)([^\d.,()+\-\s][^\d,()+-]{0,6}?)??\s*(\()?([-+]?)\s*((?:\d[\d.,' ’]*)?\d[.,]?|[.,]\d+)(?:e([-+]?\d{1,3}))?\s*(-?)(\)?)\s*([^\d\s.,()+-][^\d()]{0,11})?(\)?)$/i;
const oddSpaces = /[\u00a0\u2007\u2009\u202f]/g;
const minusSigns = /[−–‐﹣－]/g;

/** Parses a cell. Returns `null` when it is not a number in any notation. */
export function readParts(cell: string): NumberParts | null {
  let text = cell.trim();
  if (text.length > 48) return null;
  // biome-ignore lint/suspicious/noControlCharactersInRegex: everything beyond ASCII
  if (/[^\x00-\x7f]/.test(text)) text = toAsciiDigits(text.replace(oddSpaces, ' ').replace(minusSigns, '-'));
  const match = partsOf.exec(text);
  if (match === null) return readAccountingZero(text);
  const [, open, sign, before, open2, sign2, body, exponent, signAfter, close, after, close2] = match;
  const brackets = [open, open2].filter(Boolean).length;
  if (brackets !== [close, close2].filter(Boolean).length || brackets > 1) return null;
  const signs = [sign, sign2, signAfter].filter((symbol) => symbol !== '' && symbol !== undefined);
  if (signs.length + brackets > 1) return null;
  // `12.-` is how the Swiss write a price without cents.
  const isRound = signAfter === '-' && /[.,]$/.test(body!);
  const unit = unitOf(before?.trim() ?? '', after?.trim() ?? '', text);
  if (unit === null) return null;
  return {
    isNegative: brackets > 0 || (signs[0] === '-' && !isRound),
    body: body!,
    exponent: exponent ?? '',
    unit,
  };
}

/** Parses `$ -`, which is zero in accounting formats. */
function readAccountingZero(text: string): NumberParts | null {
  const match = /^(\D{1,4}?)\s*-$/.exec(text);
  if (match === null || !isCurrency(match[1]!.trim())) return null;
  return { isNegative: false, body: '0', exponent: '', unit: match[1]!.trim() };
}

/** The sign or word beside a number; `null` when the cell is a name with digits, such as `A12`, `12a` or `3rd`. */
function unitOf(before: string, after: string, text: string): string | null {
  if (before !== '' && after !== '') return isCurrency(before) && isCurrency(after) ? before + after : null;
  const unit = before + after;
  if (unit === '' || /^[%‰°]|\p{Sc}|^\p{Script=Han}{1,2}$|^\p{Script=Hangul}{1,2}$/u.test(unit)) return unit;
  const isMoney = /\d[.,]\d\d(?!\d)/.test(text);
  // `K` is Zambia's currency but also a suffix, so it needs a space or a cents amount to count as currency.
  if (isCurrency(unit) && (isMoney || /\s/.test(text))) return unit;
  if (before !== '') return isMoney && /^\p{L}{1,4}\.?\s/u.test(text) ? unit : null;
  // `12 kg` has a unit. Longer text after a number is a sentence.
  return /\d\s+\p{L}[\p{L}/²³.]{0,7}$/u.test(text) ? unit : null;
}

let digits: ReadonlyMap<string, string> | undefined;

/** Arabic, Devanagari, full-width and all other decimal digits as 0 to 9, with their own separators. */
export function toAsciiDigits(text: string): string {
  if (!/[^\x30-\x39\P{Nd}]|[\uff01-\uff5e٫٬]/u.test(text)) return text;
  digits ??= new Map(
    Intl.supportedValuesOf('numberingSystem').flatMap((system) => {
      const form = new Intl.NumberFormat(`en-u-nu-${system}`, { useGrouping: false });
      return [...Array(10).keys()].map((value) => [form.format(value), `${value}`] as const);
    }),
  );
  return text
    .replace(/[\uff01-\uff5e]/g, (sign) => String.fromCharCode(sign.charCodeAt(0) - 0xfee0))
    .replace(/\p{Nd}|[٫٬]/gu, (sign) => digits!.get(sign) ?? { '٫': '.', '٬': ',' }[sign] ?? sign);
}

/** The value in the given notation, or NaN. */
export function valueIn(parts: NumberParts, mark: DecimalMark): number {
  const { body, exponent } = parts;
  // Numbers with an exponent have no digit grouping.
  const isRead = exponent === '' ? notations[mark].test(body) : /^\d*[.,]?\d*$/.test(body);
  if (!isRead) return Number.NaN;
  const isPoint = exponent === '' ? mark === 'point' : body.includes('.');
  const bare = body.replace(isPoint ? /[, '’]/g : /[. '’]/g, '').replace(',', '.');
  const value = Number(`${bare}${exponent === '' ? '' : `e${exponent}`}`);
  if (isComputable(value)) return parts.isNegative ? -value : value;
  return Number.NaN;
}

/** Parses a cell with the given decimal mark, ignoring any currency or unit. Returns NaN if it is not a number. */
export function readNumber(cell: string, mark: DecimalMark): number {
  if (plainNumber.test(cell)) return Number(cell);
  const parts = readParts(cell);
  return parts === null ? Number.NaN : valueIn(parts, mark);
}

/** The exact digits of a number, as in `-1250.50`. Returns `undefined` if it is none in this notation. */
export function toDecimal(parts: NumberParts, mark: DecimalMark): string | undefined {
  const value = valueIn(parts, mark);
  if (Number.isNaN(value)) return undefined;
  if (parts.exponent !== '') return String(value);
  const digits = parts.body.replace(mark === 'point' ? /[, '’]/g : /[. '’]/g, '').replace(',', '.');
  return `${value < 0 ? '-' : ''}${digits.replace(/^\./, '0.').replace(/\.$/, '')}`;
}

/** The largest accepted magnitude. Squares and sums of millions of such numbers stay finite. */
const sizeMax = 1e100;

function isComputable(value: number): boolean {
  return value === 0 || (value < sizeMax && value > 1 / sizeMax);
}

/** The evidence about a column's number format. */
export interface NumberSurvey {
  /** Cells that are numbers in some notation. */
  readonly count: number;
  /** Cells that can be meant in one notation only. */
  readonly point: number;
  readonly comma: number;
  /**
   * An example of a cell that is ambiguous between the two decimal marks, such as `1.250`; `undefined` if the column
   * settles it.
   */
  readonly unclear: string | undefined;
  /** The number of cells with each currency or unit; `''` counts cells without one. */
  readonly units: ReadonlyMap<string, number>;
}

/** Collects the evidence about number formats from all given cells. */
export function surveyNumbers(cells: readonly string[]): NumberSurvey {
  const units = new Map<string, number>();
  const seen = { count: 0, point: 0, comma: 0 };
  let unclear: { cell: string; separator: string } | undefined;
  /** The unclear cells as whole numbers. */
  const grouped: number[] = [];
  /**
   * `plain` has the whole numbers. `ungrouped` has the whole numbers that are long enough for digit groups and have
   * none.
   */
  const plain: number[] = [];
  const ungrouped: number[] = [];
  for (const cell of cells) {
    if (plainNumber.test(cell)) {
      plain.push(Number(cell));
      if (cell.length > 4) ungrouped.push(Number(cell));
      continue;
    }
    const parts = readParts(cell);
    if (parts === null) continue;
    const point = valueIn(parts, 'point');
    const comma = valueIn(parts, 'comma');
    if (Number.isNaN(point) && Number.isNaN(comma)) continue;
    seen.count += 1;
    units.set(parts.unit, (units.get(parts.unit) ?? 0) + 1);
    if (Number.isNaN(comma)) {
      seen.point += 1;
    } else if (Number.isNaN(point)) {
      seen.comma += 1;
    } else if (point !== comma && isCurrency(parts.unit) && /^\d{2}/.test(parts.body)) {
      // Prices such as `$65.548` do not have three decimals, though a litre of fuel may cost `$1.459`.
      seen[parts.body.includes(',') ? 'point' : 'comma'] += 1;
    } else if (point !== comma) {
      unclear ??= { cell: cell.trim(), separator: /[.,]/.exec(parts.body)![0] };
      grouped.push(Math.max(Math.abs(point), Math.abs(comma)));
    }
  }
  if (plain.length > 0) units.set('', (units.get('') ?? 0) + plain.length);
  const isSettled = seen.point !== seen.comma;
  // `960` beside `7.932`: whole numbers, grouped from a thousand on, if not a thousandth is like the others: `60` beside
  // `61.667`. `26469` beside `5,607`: some are grouped and some are not.
  // A zero says nothing about the size of the others.
  const sized = plain.filter((value) => value !== 0);
  if (unclear !== undefined && !isSettled && sized.length > 0) {
    const isWhole =
      ungrouped.length === 0
        ? Math.abs(Math.log(ratioOf(grouped, sized) / 1000)) > Math.log(3)
        : ratioOf(grouped, ungrouped) < Math.sqrt(1000);
    const isPoint = unclear.separator === '.';
    // A separator in a whole number groups thousands, so the other sign is the decimal mark.
    const isPointDecimal = isPoint ? !isWhole : isWhole;
    seen[isPointDecimal ? 'point' : 'comma'] += 1;
  }
  return { ...seen, count: seen.count + plain.length, unclear: isSettled ? undefined : unclear?.cell, units };
}

/** How many times as large as the others the numbers are, by their medians. */
function ratioOf(numbers: readonly number[], others: readonly number[]): number {
  const middleOf = (list: readonly number[]) => list.toSorted((a, b) => a - b)[list.length >> 1]!;
  return middleOf(numbers) / Math.max(1, Math.abs(middleOf(others)));
}
