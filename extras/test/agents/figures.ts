/** Whether an answer holds a figure or a text, as its reader would find it: the rules of test/data/questions/README.md. */

export type Expected = { readonly about: string } & (
  | { readonly figure: number; readonly within?: number }
  | { readonly text: string; readonly or?: readonly string[] }
);

export function isPresent(expected: Expected, answer: string): boolean {
  if ('figure' in expected) {
    return numbersIn(answer).some((found) => isSame(found, expected.figure, expected.within));
  }
  const words = ` ${plain(answer)} `;
  return [expected.text, ...(expected.or ?? [])].some((text) => words.includes(` ${plain(text)} `));
}

interface Found {
  readonly value: number;
  readonly decimals: number;
}

const scales: Readonly<Record<string, number>> = { thousand: 1e3, million: 1e6, billion: 1e9 };

/** Thousands separators are read as part of a number, and so is a word such as "million" behind it. */
function numbersIn(answer: string): readonly Found[] {
  const pattern =
    /-?(?:\d{1,3}(?:[,\u202f\u00a0 ]\d{3})+|\d+)(?:\.(\d+))?(?:\s+(thousand|million|billion))?/g;
  return [...answer.matchAll(pattern)].map(([all, decimals = '', scale]) => ({
    value: Number(all.replace(/[^\d.-]/g, '')) * (scale === undefined ? 1 : scales[scale]!),
    decimals: scale === undefined ? decimals.length : Number.NaN,
  }));
}

function isSame({ value, decimals }: Found, figure: number, within = 0.005): boolean {
  if (within === 0) return value === figure;
  if (Math.abs(value - figure) < within * Math.abs(figure)) return true;
  const hasTwoDigits = Math.abs(value) * 10 ** decimals >= 10;
  return hasTwoDigits && value === Number(figure.toFixed(Math.min(20, decimals)));
}

/** Only alphanumeric characters count, and case does not. */
function plain(text: string): string {
  return text
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}]+/gu, ' ')
    .trim();
}
