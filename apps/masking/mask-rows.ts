/** Masks the rows of a table before anything searches, compares or queries them. */
import { credentialMask, findCredentials, maskCredentials } from './credentials.ts';
import { createCellJudge, type TableNames } from './masker/secret-cells.ts';

export interface MaskedRows<Cell> {
  /** A masked cell is a text, also in a column of numbers. The given rows are not changed. */
  readonly rows: readonly (readonly (Cell | string)[])[];
  /** The columns in which at least one cell was masked. */
  readonly maskedColumns: readonly string[];
}

/** Masks whole cells by their table, column and row, and credentials inside the text of any other cell. */
export async function maskRows<Cell>(
  names: TableNames,
  given: readonly (readonly Cell[])[],
): Promise<MaskedRows<Cell>> {
  const judge = createCellJudge(names);
  const rows: (readonly (Cell | string)[])[] = [...given];
  const masked = new Set<number>();

  function replace(at: number, position: number, text: string): void {
    if (rows[at]![position] === text) return;
    rows[at] = rows[at]!.with(position, text);
    masked.add(position);
  }

  for (const [at, row] of given.entries()) {
    for (const { position } of judge(row)) replace(at, position, credentialMask);
  }

  // One scan of a column finds the few cells that need a scan of their own.
  for (const position of names.columns.keys()) {
    const cells = rows.map((row) => (typeof row[position] === 'string' ? row[position] : ''));
    const found = await findCredentials(cells.join('\n'), names);
    let cellEnd = -1;
    let next = 0;
    for (let at = 0; next < found.length && at < cells.length; at += 1) {
      cellEnd += cells[at]!.length + 1;
      if (found[next]!.start >= cellEnd) continue;
      const alone = await maskCredentials(cells[at]!, names);
      // A line of a private key is recognised only by the rows around it.
      const isMissedAlone = alone === cells[at] && alone !== '';
      replace(at, position, isMissedAlone ? credentialMask : alone);
      while (next < found.length && found[next]!.end <= cellEnd + 1) next += 1;
    }
  }
  return { rows, maskedColumns: names.columns.filter((_, position) => masked.has(position)) };
}
