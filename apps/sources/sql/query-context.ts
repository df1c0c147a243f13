/** What the loaders of one query share. */
import type { DuckDBConnection } from '@duckdb/node-api';
import {
  type Gap,
  type OperationRequest,
  quoteText,
  type ReadPart,
} from '../../../protocol/sources/index.ts';
import type { Order } from '../scan/order.ts';
import type { TableIdentity } from '../source.ts';
import type { SqlNames } from './inspect-sql.ts';
import { LimitError, type SegmentCache } from './segment-cache.ts';

export interface QueryOrder extends Order<OperationRequest<'query'>> {
  /** If this is absent, nothing is cached. */
  readonly cacheFolder?: string | undefined;
  /** An older query is running, and may read the same cache. */
  readonly sharesCache?: boolean;
  /** An empty folder, which is removed afterwards. */
  readonly scratch: string;
}

export interface QueryContext {
  readonly db: DuckDBConnection;
  readonly order: QueryOrder;
  readonly names: SqlNames;
  readonly cache: SegmentCache;
  /** For rows that have no version. */
  readonly temporary: SegmentCache;
  /** The masked files that the locked database may read. */
  readonly files: string[];
  readonly read: ReadPart[];
  readonly gaps: Gap[];
  /** Unusual facts about the columns that the query names. They may explain an error. */
  readonly hints: string[];
  /** By input, table and id. */
  readonly identities: Map<string, TableIdentity & { table: string }>;
}

/** A source that has read only a part sends no rows at all. */
export function checkDeadline({ order }: QueryContext): void {
  if (Date.now() > order.deadlineAtMs) {
    throw new LimitError(
      'the time ran out while it was reading. Ask again to continue, or give a longer timeout',
    );
  }
}

export const selectNames = ({ order: { request } }: QueryContext) =>
  `${quoteText(request.machine)} AS machine, ${quoteText(request.source)} AS source`;

/** The request's window as a condition on a column of Unix ms. */
export function selectWindow({ order: { request } }: QueryContext, column: string): string {
  const since = request.since === undefined ? 'true' : `${column} >= ${request.since}`;
  return request.until === undefined ? since : `${since} AND ${column} <= ${request.until}`;
}

/** A folder's name must not be taken for a partition. */
export function selectParquet(paths: readonly string[]): string {
  return `read_parquet([${paths.map(quoteText).join()}], hive_partitioning = false, union_by_name = ${paths.length > 1})`;
}
