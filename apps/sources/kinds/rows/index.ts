/** A table whose rows are already in memory, as those of a source in code are. */
import type { Column } from '../../../../protocol/sources/index.ts';
import type { Row, SourceInput, SourceKind, Table } from '../../source.ts';

export interface RowsInput extends SourceInput {
  readonly kind: 'rows';
  readonly columns: readonly Column[];
  /** Times are ISO texts. */
  readonly rows: readonly Row[];
}

export const rowsKind: SourceKind<RowsInput> = {
  listTables: ({ file, columns, rows }) => [toTable(file, columns, () => rows)],
};

export function toTable(name: string, columns: readonly Column[], listRows: () => readonly Row[]): Table {
  const position = columns.findIndex(({ type }) => type === 'TIMESTAMP');
  const time = position < 0 ? undefined : { position, read: (cell: string) => Date.parse(cell) || undefined };
  return { name, open: () => ({ columns, time, read: () => [listRows()] }) };
}
