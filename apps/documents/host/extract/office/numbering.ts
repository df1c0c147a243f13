/** Automatic numbers of clauses and list items. Files store only the rules, so a reader has to count. */

export interface ListLevel {
  /** Word's name of the number format, such as `lowerRoman` or `bullet`. */
  readonly format: string;
  /** `%1.%2` stands for the numbers of the first two levels. */
  readonly template: string;
  readonly start: number;
  /** Shows the numbers of all levels as decimals. */
  readonly isLegal?: boolean | undefined;
}

const numerals = Object.entries({
  m: 1000,
  cm: 900,
  d: 500,
  cd: 400,
  c: 100,
  xc: 90,
  l: 50,
  xl: 40,
  x: 10,
  ix: 9,
  v: 5,
  iv: 4,
  i: 1,
});

/** An unknown format is written as a decimal. */
export function formatNumber(number: number, format = 'decimal'): string {
  if (format === 'none' || format === 'bullet') return '';
  if (format === 'decimalZero') return String(number).padStart(2, '0');

  const usesLetters = /^(low|upp)er(Letter|Roman)$/.test(format);
  const isInRange = number >= 1 && number < 4_000;
  if (!usesLetters || !isInRange) return String(number);

  let text = '';
  let rest = number;
  if (format.endsWith('Letter')) {
    text = String.fromCharCode(97 + ((number - 1) % 26)).repeat(Math.ceil(number / 26));
  } else {
    for (const [numeral, value] of numerals) {
      text = text + numeral.repeat(rest / value);
      rest = rest % value;
    }
  }
  return format.startsWith('upper') ? text.toUpperCase() : text;
}

export class Numbering {
  readonly #counts = new Map<unknown, number[]>();

  /** Counts the next item of `list` and returns its marker. `depth` starts at 0, and `restart` sets the number. */
  next(list: unknown, levels: readonly (ListLevel | undefined)[], depth: number, restart?: number): string {
    const level = levels[depth];
    if (level === undefined) return '';
    const before = this.#counts.get(list) ?? [];
    const counts = Array.from({ length: depth }, (_, at) => before[at] ?? levels[at]?.start ?? 1);
    counts.push(restart ?? (before[depth] ?? level.start - 1) + 1);
    this.#counts.set(list, counts);
    if (level.format === 'bullet') return '•';
    return level.template.replaceAll(/%([1-9])/g, (_, digit: string) => {
      const at = Number(digit) - 1;
      return formatNumber(
        counts[at] ?? levels[at]?.start ?? 1,
        level.isLegal ? 'decimal' : levels[at]?.format,
      );
    });
  }
}
