/** Numbers in answers: their sign, separators and fractions, and when two are the same. */

export interface StatedNumber {
  /** Equal for all spellings of one decimal number. It keeps the digits that a float would lose. */
  readonly key: string;
  readonly value: number;
  /** The digits written after the decimal mark. A fraction has infinitely many. */
  readonly decimals: number;
}

const digits = String.raw`\d{1,3}(?:[\u00a0\u2009\u202f'’]\d{3}(?!\d))+(?:[.,]\d+)?|\d+(?:[.,]\d+)*|(?<![\p{L}\p{N}.])\.\d+`;
const numberPattern = new RegExp(
  String.raw`(?<sign>(?<![\p{L}\p{N})\]-])[-−–]\p{Sc}?)?(?<digits>${digits})(?:[eE](?<power>[-+]?\d{1,3})(?![\p{L}\p{N}])|(?<!\/\d+)\/(?<divisor>[1-9]\d*)(?![\d/]|[.,]\d))?`,
  'gu',
);
/** A number agrees with its rounding, if that has at least this many decimals and significant digits. */
const rounding = { decimalsMin: 2, digitsMin: 3 } as const;

/** The numbers of a text, in their order. "1,900" is 1900, "2,5" is 2.5, and "1,2,3" is three numbers. */
export function listNumbers(text: string): readonly StatedNumber[] {
  return [...dropLatex(text).matchAll(numberPattern)].flatMap((match) => {
    const { sign, digits: written = '', power, divisor } = match.groups!;
    const plain = toDecimal(written);
    if (plain === undefined) return written.split(',').map((part) => toNumber(part));
    const number = toNumber(sign === undefined ? plain : `-${plain}`);
    if (power === undefined && divisor === undefined) return number;
    const value = divisor === undefined ? Number(`${number.key}e${power}`) : number.value / Number(divisor);
    return { key: String(value), value, decimals: Infinity };
  });
}

/** The number that is the whole text, apart from emphasis, a currency and a full stop. */
export function readBareNumber(text: string): StatedNumber | undefined {
  const plain = dropLatex(text);
  if (!/^[\s*_`\p{Sc}.+]*$/u.test(plain.replace(numberPattern, ''))) return undefined;
  const numbers = listNumbers(plain);
  return numbers.length === 1 ? numbers[0] : undefined;
}

/** Whole numbers must be equal. "0.333" is the same as 1/3, but "0.3" is not. */
export function isSameNumber(a: StatedNumber, b: StatedNumber): boolean {
  if (a.key === b.key) return true;
  const short = a.decimals <= b.decimals ? a : b;
  const long = a.decimals <= b.decimals ? b : a;
  const unit = 10 ** -short.decimals;
  const isShortened = short.decimals < long.decimals && short.decimals >= rounding.decimalsMin;
  const hasEnoughDigits = Math.abs(short.value) / unit >= 10 ** (rounding.digitsMin - 1);
  const isWithinRounding = Math.abs(short.value - long.value) <= unit / 2;
  return isShortened && hasEnoughDigits && isWithinRounding;
}

function dropLatex(text: string): string {
  if (!/[\\{]/.test(text)) return text;
  // Converts LaTeX: `\frac{1}{2}` becomes `1/2`, `1{,}000` becomes `1,000`, and `\$` becomes `$`.
  return text
    .replaceAll(/\\[dt]?frac\{(-?\d+)\}\{(\d+)\}/g, '$1/$2')
    .replaceAll(/(?<=\d)(?:\{,\}|,\\!|\\,)(?=\d)/g, ',')
    .replaceAll(/\\([$%])/g, '$1');
}

/** Returns `undefined` if the marks are no separators of one number, as in a list or a version. */
function toDecimal(written: string): string | undefined {
  const text = written.replaceAll(/[^\d.,]/g, '');
  if (/^\d*\.?\d+$/.test(text)) return text;
  if (/^[1-9]\d{0,2}(?:,\d{2,3})*,\d{3}(?:\.\d+)?$/.test(text)) return text.replaceAll(',', '');
  // In a number such as `1.200,50`, points group the digits and the comma is the decimal mark.
  if (/^(?:\d+|[1-9]\d{0,2}(?:\.\d{3})+)(?:,\d+)?$/.test(text)) {
    return text.replaceAll('.', '').replace(',', '.');
  }
  return undefined;
}

/** Leading zeros stay in the key, because "007" is a code. */
function toNumber(plain: string): StatedNumber {
  const [whole = '', fraction = '', ...more] = plain.split('.');
  if (more.length > 0) return { key: plain, value: Number.NaN, decimals: 0 };
  const decimals = fraction.slice(0, fraction.split('').findLastIndex((digit) => digit !== '0') + 1);
  const wholeDigits = whole === '' || whole === '-' ? `${whole}0` : whole;
  const key = `${wholeDigits}${decimals && `.${decimals}`}`;
  return { key: key === '-0' ? '0' : key, value: Number(plain), decimals: fraction.length };
}
