/**
 * The interface between the kinds of source and the operations. A kind only reads, and knows no operation. `scan/` and
 * `sql/` mask its lines and rows before they evaluate anything.
 */
import type { Column, Gap, TimeWindow } from '../../protocol/sources/index.ts';
import type { MaskInit } from '../masking/credentials.ts';
import type { OpenText } from './kinds/log/open-text.ts';
import type { TimeSettings } from './kinds/log/timestamps.ts';
import type { RowSelection } from './kinds/row-selection.ts';
import type { Scan } from './scan/scan.ts';

/**
 * One thing to read, such as a file. An input is plain data, because it is sent to the thread or process that reads
 * it.
 */
export interface SourceInput {
  readonly kind: string;
  /** The name under which it is cited. */
  readonly file: string;
  /** Set for a file. Its lines are then cached, and followed by their position. */
  readonly path?: string;
  readonly modifiedAtMs?: number;
  /** For a database: the only tables that its owner shares. */
  readonly sharedTables?: readonly string[] | undefined;
  /** The settings that the input's owner has stated for reading its times. */
  readonly times?: TimeSettings | undefined;
  /** The owner's formats of access logs, in the notation of nginx or Apache. */
  readonly logFormats?: readonly string[] | undefined;
  /** The encoding that its owner has stated, unless it is in Unicode. */
  readonly encoding?: string | undefined;
  /** The input's owner has accepted that it is not fully read, so its gaps are only notices. */
  readonly isAccepted?: boolean | undefined;
}

export interface FileInput<Kind extends string = string> extends SourceInput {
  readonly kind: Kind;
  readonly path: string;
  readonly modifiedAtMs: number;
}

/** A kind has `lines`, `listTables` or both, and then supports every operation. */
export interface SourceKind<Input extends SourceInput> {
  /** Only samples leave the source, unless its owner has consented to queries. */
  readonly needsConsent?: boolean;
  readonly lines?: {
    /** The value of the column `kind`. A `text` has no times. */
    readonly kind: 'log' | 'command' | 'text';
    /** Returns `undefined` if the input turns out to have no lines. */
    open(input: Input): OpenText | undefined;
  };
  /** This method must be cheap, because every query calls it. */
  listTables?(input: Input): readonly Table[] | Promise<readonly Table[]>;
  /** Passes records to a lookup, a match or a comparison. @default all lines and rows */
  scan?(input: Input, scan: Scan): void | Promise<void>;
}

export type Row = readonly (string | null)[];

export interface Table {
  readonly identities?: readonly TableIdentity[];
  readonly name: string;
  /** Changes whenever the rows do. Without it, the table is not cached. */
  readonly version?: string | undefined;
  /** Every source of this kind has the table under this name, so it also gets the columns `machine` and `source`. */
  readonly isStandard?: boolean;
  /** A standard table may come in parts, which are cached separately. Parts outside the window are not read. */
  readonly part?: TimeWindow & { readonly position: number };
  /** A table with a `version` is cached with and without this column, and `usesColumn` says which is wanted. */
  readonly costlyColumn?: string;
  open(hints: TableHints): OpenTable | Promise<OpenTable>;
  /** Opens at least the rows of a window, if that costs much less than all rows. They are not cached. */
  openWindow?(window: TimeWindow): Promise<OpenTable | undefined>;
}

/** A table may leave out other rows, and give null for other columns. A table with a `version` gets neither a window nor columns. */
export interface TableHints extends TimeWindow, MaskInit {
  /** Only the columns are wanted. */
  readonly isForCatalogue?: boolean;
  /** Set outside the SQL process, where DuckDB must not be loaded. */
  readonly describeParquet?: (path: string) => Promise<Column[]>;
  readonly usesColumn?: (name: string) => boolean;
  /** The rows that the query needs, for a table that can compare some of its columns itself. */
  readonly selectRows?: (columns: readonly Column[], comparable: readonly Column[]) => Promise<RowSelection>;
  /** The query's constant texts. */
  readonly constants?: readonly string[];
  readonly deadlineAtMs: number;
}

/** A gap in a table. With `columns`, the gap concerns only a query that uses one of those columns. */
export type TableGap = Gap & { readonly columns?: readonly string[] };

/** Opaque texts by which an asker recognises copies. The reply to `query` defines them. */
export interface TableIdentity {
  readonly id: string;
  readonly head?: string | undefined;
  readonly ancestors?: string[] | undefined;
}

export interface OpenTable {
  /** `read` may correct the types. A column becomes `VARCHAR` if a value does not fit its type. */
  readonly columns: readonly Column[];
  /** The column to which a time window applies. `read` returns Unix ms. */
  readonly time?: { readonly position: number; read(cell: string): number | undefined } | undefined;
  /** Set by `read`, if only the table's server knows them. */
  identities?: readonly TableIdentity[];
  /** Set by `read` if its one row stands for this many, which the query cannot tell apart. */
  copies?: number;
  /** Nothing must be held open until this is called, because a catalogue reads no rows. */
  read(report: (gap: TableGap) => void): Iterable<readonly Row[]> | AsyncIterable<readonly Row[]>;
}

export const isSharedTable = ({ sharedTables }: Pick<SourceInput, 'file' | 'sharedTables'>, name: string) =>
  sharedTables?.includes(name) ?? true;
