/** Recognises cells that hold a missing value or a boolean. */

/** Signs that stand for "no value" in any column. */
const missingSigns = new Set([
  ...['', '-', '–', '—', '--', '?', ':', '.', '..', '...', '\\n', 'nan', '#n/a', '#na', '#value!', '#div/0!'],
  ...['#ref!', '#null!', '#num!', '#name?', '#spill!', '#calc!'],
]);

/** Whether a cell is a spreadsheet's error, such as `#DIV/0!`. */
export function isError(cell: string): boolean {
  return cell.startsWith('#') && isMissing(cell);
}

/** Words that stand for "no value" in some columns and for a country, an answer or a name in others. */
const missingWords = new Set(['na', 'n/a', 'n.a.', 'null', 'none', 'nil', 'missing']);

/** Whether a cell stands for "no value" whatever the column holds. */
export function isMissing(cell: string): boolean {
  return cell.length <= 8 && missingSigns.has(cell.trim().toLowerCase());
}

/** Whether a cell is a word that may mean "no value"; the column decides. */
export function isMissingWord(cell: string): boolean {
  return cell.length <= 8 && missingWords.has(cell.trim().toLowerCase());
}

const truths = new Map<string, boolean>([
  ['true', true],
  ['yes', true],
  ['y', true],
  ['ja', true],
  ['oui', true],
  ['wahr', true],
  ['false', false],
  ['no', false],
  ['n', false],
  ['nein', false],
  ['non', false],
  ['falsch', false],
]);

/** The truth value a cell spells in words, or `null`. */
export function readBoolean(cell: string): boolean | null {
  return cell.length > 8 ? null : (truths.get(cell.trim().toLowerCase()) ?? null);
}

/** Digits that name something rather than count it: postal codes, telephones, or more than a double holds. */
export function isDigitName(cell: string): boolean {
  return /^(?:0\d+|\+\d{9,}|\d{16,})$/.test(cell);
}

/** Reduces a text to its pattern of character classes: `NA` and `PL` match, `NA` and `Bern` do not. */
export function shapeOf(cell: string): string {
  return cell
    .trim()
    .replace(/\p{Lu}/gu, 'A')
    .replace(/\p{Ll}/gu, 'a')
    .replace(/\d/g, '0')
    .replace(/(a)a+|(0)0+/g, '$1$2+');
}
