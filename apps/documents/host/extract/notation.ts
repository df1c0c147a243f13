/** Writes formatting that carries meaning as plain text. */
import { codePoint } from 'dingbat-to-unicode';

const plain = '0123456789+-−–=(), ';
const scripts = { super: '⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻⁻⁼⁽⁾, ', sub: '₀₁₂₃₄₅₆₇₈₉₊₋₋₋₌₍₎, ' } as const;
export type Script = keyof typeof scripts;

/** Raised or lowered text in a form that cannot merge with a number before it: `10³`, `H₂O`, `2^(n+1)`, `1st`. */
export function writeScript(text: string, script: Script | undefined): string {
  if (script === undefined || !/\d/.test(text)) return text;
  const mapped = Array.from(text, (character) => scripts[script][plain.indexOf(character)]);
  if (!mapped.includes(undefined)) return mapped.join('');
  const isBracketed = /^\s*\[.*\]\s*$/.test(text);
  const scriptSign = script === 'super' ? '^' : '_';
  return isBracketed ? text : `${scriptSign}(${text.trim()})`;
}

/** Symbol fonts draw signs such as − and ☒ for the codes of ordinary letters, or for those codes plus 0xF000. */
export function writeSymbols(text: string, font: string | undefined): string {
  if (font === undefined || !/^(symbol|w(ing|eb)dings)/i.test(font)) return text;
  return text.replaceAll(
    /[!-\xff\uf021-\uf0ff]/g,
    (character) => codePoint(font, character.charCodeAt(0) & 0xff)?.string ?? character,
  );
}

/** Empty cells keep their place, so that every value stays in its column. */
export const writeRow = (cells: readonly string[]) =>
  cells.map((cell) => cell.replaceAll(/\s+/g, ' ').trim().replaceAll('|', '\\|')).join(' | ');

export const writeCheckbox = (isChecked: boolean) => (isChecked ? '☒' : '☐');

/** A number with its sign, currency or percent sign, or a dash in its place. */
export const isNumeric = (text: string) => /^[^\p{L}]*[\d—–][^\p{L}]*$/u.test(text.slice(0, 60));

/** A number that is not a year, because years often name columns. */
export const isAmount = (text: string) => isNumeric(text) && !/^(19|20)\d\d\D{0,4}$/.test(text);
