/** What a command has printed. `command-share.ts` runs it. */
import type { Entry } from '../../scan/scan.ts';
import type { SourceInput, SourceKind } from '../../source.ts';
import { wrapText } from '../log/open-text.ts';
import { type RowsInput, toTable } from '../rows/index.ts';

export interface Output extends SourceInput {
  readonly kind: 'output';
  readonly text: string;
  /** The paths of logs that get its lines too, and that another source shares. */
  readonly copiedTo?: readonly string[] | undefined;
}

/** An output that is already split into records. */
export interface Entries extends SourceInput {
  readonly kind: 'entries';
  readonly entries: readonly Entry[];
}

/** An output that its part declares as a table. */
export interface OutputTable extends Omit<RowsInput, 'kind'> {
  readonly kind: 'output-table';
}

export const outputTableKind: SourceKind<OutputTable> = {
  needsConsent: true,
  listTables: ({ file, columns, rows }) => [toTable(file, columns, () => rows)],
};

export const outputKind: SourceKind<Output> = {
  needsConsent: true,
  lines: { kind: 'command', open: ({ text }) => wrapText(text) },
};

export const entriesKind: SourceKind<Entries> = {
  scan({ entries }, { collector }) {
    for (const entry of entries) collector.add(entry);
  },
};
