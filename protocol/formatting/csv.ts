/** Writes CSV according to RFC 4180, with protection against formula injection. */

/**
 * Matches text that a spreadsheet treats as a formula, including full-width signs and leading whitespace. @see OWASP,
 * CSV injection
 */
const formula = /^'*(?:[\t\r\n]|[\s\p{Cf}]*[=+\-@＝＋－＠])/u;

/**
 * Where lists are separated by semicolons, Excel ignores the quotes of a field, and begins a cell after each semicolon
 * and line break. A sign other than `=` counts there only before a call or a DDE link, so that Markdown lists stay intact.
 */
const innerFormula = String.raw`'*[ \t"]*(?:[=＝]|[+\-@＋－＠][^;\r\n]*?(?:\w\(|\|))`;
const innerStart = new RegExp(String.raw`[;\r\n](?=${innerFormula})`, 'gu');
const innerGuard = new RegExp(String.raw`([;\r\n])'(?=${innerFormula})`, 'gu');

/** Serializes rows. Fields with a comma, quote or line break are quoted, and formula-like text is prefixed with `'`. */
export function stringifyCsv(rows: readonly (readonly string[])[], lineEnd = '\r\n'): string {
  return rows.map((row) => row.map(fieldOf).join(',') + lineEnd).join('');
}

function fieldOf(raw: string): string {
  const inner = raw.replaceAll(innerStart, "$&'");
  // A plain number may begin with a sign.
  const text = formula.test(inner) && Number.isNaN(Number(inner)) ? `'${inner}` : inner;
  return /[",\r\n]/.test(text) || text !== text.trim() ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Removes the apostrophes with which {@link stringifyCsv} has kept formulas as text. */
export function readCsvField(field: string): string {
  const text = field.startsWith("'") && formula.test(field) ? field.slice(1) : field;
  return text.replaceAll(innerGuard, '$1');
}
