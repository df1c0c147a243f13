/** What an asker sends to all sources, and what it gets back. HTTP, `self.sources` and `--json` share these shapes. */
import type { ErrorCode } from '../errors.ts';
import type { PrivateOwner } from '../privacy/index.ts';
import type { SourceRecord } from './contract.ts';
import type { Coverage, Gap } from './coverage.ts';
import type { Column, LineFilter, OperationReply } from './operations.ts';

/** Which sources are asked, and for which times. */
export interface SourceScope {
  /** Machines, by name, pattern, label or cluster, as in `web*,role=db`. */
  readonly on?: string | undefined;
  /** Sources, by name or pattern, separated by commas. */
  readonly owner?: string | undefined;
  /** How long to wait for a machine that answers no probe. A slow one keeps its time. @default the whole timeout */
  readonly silenceMs?: number | undefined;
  /** A time such as `30m`, `08:05` or `2026-03-09T08:05Z`. */
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

export interface FileScope extends SourceScope {
  /** A file or folder. `*` matches any characters. */
  readonly path?: string | undefined;
  /** How long each source may work. */
  readonly timeoutMs?: number | undefined;
}

export interface SourceName {
  readonly machine: string;
  readonly source: string;
}

export interface MeshCoverage {
  /** Whether nothing is missing, unread or cut. */
  readonly isComplete: boolean;
  /** A machine has answered if all of its selected sources have. */
  readonly machines: { readonly answered: number; readonly total: number };
  /** The sources that have read something. For a query, `rowCount` is the number of rows that each sent. */
  readonly sources: readonly (SourceName & Omit<Coverage, 'gaps'> & { readonly rowCount?: number })[];
  /** The gravest first. */
  readonly gaps: readonly (Gap & Partial<SourceName>)[];
  /** The private sources that the result was derived from. */
  readonly label: readonly PrivateOwner[];
}

export interface SourceQuery extends FileScope {
  /** Without `whole`, it runs at each source that has its tables, and may be several queries by name. */
  readonly sql: string | Readonly<Record<string, string>>;
  /** `sql` is one statement over the rows of all sources together. It excludes `merge`. */
  readonly whole?: boolean | undefined;
  /** With `whole`: the rows show what each source would be asked, in the columns `name`, `place` and `sql`. */
  readonly explain?: boolean | undefined;
  /** Runs at the asker, over the table `parts`, or over the names of `sql`. */
  readonly merge?: string | undefined;
  /** Only the lines that contain this text are in `lines` and `requests`. */
  readonly contains?: string | undefined;
}

/** A number that JSON cannot hold exactly is a text. A time is an ISO text in UTC. */
export type QueryValue = string | number | boolean | null;

export interface QueryResult {
  readonly columns: readonly Column[];
  readonly rows: readonly (readonly QueryValue[])[];
  /** The request with absolute times, so that a reader can run it again. */
  readonly query: SourceQuery;
  readonly coverage: MeshCoverage;
}

export interface Catalogue {
  /** Sources with the same logs and tables share an entry. */
  readonly entries: readonly (Omit<OperationReply<'describe'>, 'coverage'> & {
    readonly sources: readonly SourceName[];
  })[];
  readonly coverage: MeshCoverage;
}

export interface FoundRecord extends SourceRecord, SourceName {
  /** The record does not match, and stands beside a line that does. */
  readonly isContext?: boolean;
}

export interface FoundRecords {
  readonly records: readonly FoundRecord[];
  readonly coverage: MeshCoverage;
}

export interface GrepRequest extends FileScope, LineFilter {
  /** The number of lines before and after each match. */
  readonly context?: number | undefined;
  /** The newest matches that are returned. @default 100 */
  readonly limit?: number | undefined;
}

export interface GrepResult extends FoundRecords {
  /** All matches, and their first and last time in Unix ms. */
  readonly total: number;
  readonly firstAt?: number | undefined;
  readonly lastAt?: number | undefined;
}

export interface FollowRequest extends Omit<FileScope, 'since' | 'until'>, LineFilter {
  /** From the last result. Without it, following begins now, and the result has no records. */
  readonly cursor?: string | undefined;
  /** How long to wait for a record, up to a minute. @default 0 */
  readonly waitMs?: number | undefined;
}

export interface FollowResult extends FoundRecords {
  readonly cursor: string;
  /** More records are waiting. */
  readonly hasMore: boolean;
}

/** A found record has these fields, so it can be opened as it is. */
export interface OpenRequest extends Pick<SourceRecord, 'file' | 'line' | 'place'> {
  readonly machine?: string | undefined;
  readonly source?: string | undefined;
  /** The number of lines before and after it. @default 5 */
  readonly context?: number | undefined;
}

/** A line of an operation's reply as a stream. A reader skips the types that it does not know. */
export type SourceEvent =
  | { readonly type: 'progress'; readonly doneCount: number; readonly total: number }
  /** Only suspect machines are missing. The result has at most the first rows. */
  | { readonly type: 'provisional'; readonly result: { readonly coverage: MeshCoverage } }
  /** The rows of a query come in batches, before its result. */
  | { readonly type: 'rows'; readonly rows: readonly unknown[] }
  | { readonly type: 'result'; readonly result: object }
  | {
      readonly type: 'error';
      readonly error: string;
      readonly code?: ErrorCode;
      readonly advice?: string;
      readonly facts?: Readonly<Record<string, unknown>>;
    };

/** The operations on all sources of a mesh. A missing source never throws: check `coverage.isComplete`. */
export interface Sources {
  /** Lists the tables, columns and logs that `query` can read. */
  catalogue(request?: FileScope): Promise<Catalogue>;
  /** Runs read-only SQL over all sources with `whole`, and otherwise at each of them. */
  query(request: SourceQuery): Promise<QueryResult>;
  /** Finds lines by exact text or by a pattern. */
  grep(request: GrepRequest): Promise<GrepResult>;
  /** Returns the log lines that were written since the cursor. */
  follow(request?: FollowRequest): Promise<FollowResult>;
  /** Returns a cited record with the lines around it. */
  open(request: OpenRequest): Promise<FoundRecords>;
  /** Finds the records that have an identifier as a whole token. */
  lookup(request: SourceScope & { readonly identifiers: readonly string[] }): Promise<FoundRecords>;
  /** Finds the records that have the most words of a text. */
  match(request: SourceScope & { readonly text: string }): Promise<FoundRecords>;
  /** Lists what is different in a window from the time before it. */
  changes(request: SourceScope & { readonly since: string }): Promise<FoundRecords>;
}
