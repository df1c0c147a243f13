/** Writes CSV according to RFC 4180, with protection against formula injection. */

/**
 * Matches text that a spreadsheet treats as a formula, including full-width signs and leading whitespace. @see OWASP,
 * CSV injection
 */
const formula = /^(?:[\t\r\n]|[\s\p{Cf}]*[=+\-@＝＋－＠])/u;

/** Serializes rows. Fields with a comma, quote or line break are quoted, and formula-like text is prefixed with `'`. */
export function stringifyCsv(rows: readonly (readonly string[])[], lineEnd = '\r\n'): string {
  return rows.map((row) => row.map(fieldOf).join(',') + lineEnd).join('');
}

function fieldOf(raw: string): string {
  // A plain number may begin with a sign.
  const text = formula.test(raw) && Number.isNaN(Number(raw)) ? `'${raw}` : raw;
  return /[",\r\n]/.test(text) || text !== text.trim() ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Removes the apostrophe with which {@link stringifyCsv} has kept a formula as text. */
export function readCsvField(field: string): string {
  return field.startsWith("'") && formula.test(field.slice(1)) ? field.slice(1) : field;
}
