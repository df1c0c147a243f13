/** Markdown out of untrusted cells: nothing in a file may break the table or smuggle markup into the report. */

/** The maximum number of characters of a cell in a report. Longer cells are cut in the middle. */
const cellCharsMax = 60;

/** One line of plain text, safe inside a Markdown table and harmless as HTML. */
export function plain(text: string, charsMax = cellCharsMax): string {
  const line = text.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  const chars = [...line];
  // Long names often differ at their end only.
  const tail = Math.floor(charsMax / 3);
  const cut =
    chars.length > charsMax
      ? `${chars.slice(0, charsMax - 1 - tail).join('')}…${chars.slice(-tail).join('')}`
      : line;
  return (
    cut
      // An underscore inside a word is not Markdown emphasis, so `unit_price` needs no escaping.
      .replace(/[\\`*[\]|#~]|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu, '\\$&')
      .replace(/&/g, '&amp;')
      .replace(/</g, '&lt;')
      .replace(/>/g, '&gt;')
  );
}

/** A table; the cells are Markdown already. Columns whose cells are all numbers are set right. */
export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const numeric = head.map(
    (_, index) =>
      rows.length > 0 && rows.every((row) => /^([-+−]?[\d., %]+([eE][-+]?\d+)?|–)$/.test(row[index] ?? '')),
  );
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(head), line(numeric.map((right) => (right ? '---:' : '---'))), ...rows.map(line)].join('\n');
}

/**
 * Formats a number with thousands separators and two decimals, or `digits` significant digits if that is more. A
 * missing value is `–`.
 */
export function figure(value: number | null | undefined, digits = 4): string {
  if (value === null || value === undefined || !Number.isFinite(value)) return '–';
  if (value === 0) return '0';
  const size = Math.abs(value);
  if (size >= 1e15 || size < 1e-4) return value.toExponential(3);
  const decimals = Math.max(2, Math.min(8, digits - 1 - Math.floor(Math.log10(size))));
  const text = value.toFixed(Number.isInteger(value) ? 0 : decimals);
  const [whole = '0', part = ''] = text.split('.');
  const rest = part.replace(/0+$/, '');
  return whole.replace(/\B(?=(\d{3})+(?!\d))/g, ',') + (rest === '' ? '' : `.${rest}`);
}

/** A share (0–1) as a percentage with one digit. */
export function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}
