/** What an asker and its node's planner exchange for a whole statement. */
import * as z from 'zod';
import { type Column, type Rows, type SourceName, sqlSchema } from '../../../../protocol/sources/index.ts';

const columnShape = { name: z.string(), type: z.string() };

/** The columns that some sources have in one table. */
const layoutSchema = z.array(z.object({ ...columnShape, isEmpty: z.boolean().optional() }));
export type Layout = z.infer<typeof layoutSchema>;

export const planRequestSchema = z.object({
  sql: sqlSchema,
  nowMs: z.number(),
  tables: z.array(z.object({ name: z.string(), layouts: z.array(layoutSchema).min(1) })),
  /** Rewrite nothing, and only leave out the columns that the statement does not name. */
  isAsTyped: z.boolean(),
});
export type PlanRequest = z.infer<typeof planRequestSchema>;

export type PlanReply =
  | { readonly error: string }
  /** The tables whose layouts the planner needs. `names` is absent if the statement may read every column. */
  | { readonly unknownTables: readonly string[]; readonly names?: readonly string[] | undefined }
  | { readonly invalidTypes: readonly string[] }
  | { readonly plan: Plan };

/** The distinct values that a reference to a table needs. Each row ends with its count. */
export interface PlannedPart {
  readonly name: string;
  readonly table: string;
  /** For each layout. The source's `names` go between `head` and `tail`, as columns. */
  readonly queries: readonly { readonly head: string; readonly tail: string }[];
  readonly names: readonly (keyof SourceName)[];
  readonly cells: readonly {
    readonly sql: string;
    readonly type: string;
    readonly isAggregate: boolean;
    readonly isCompared: boolean;
    readonly isFiltered: boolean;
  }[];
  /** The asker repeats each row by its count. */
  readonly isExpanded: boolean;
}

export interface Plan {
  readonly columns: readonly Column[];
  readonly parts: readonly PlannedPart[];
  /** Queries over the parts, which `sql` reads in place of the tables. */
  readonly views: readonly { readonly name: string; readonly sql: string }[];
  readonly sql: string;
  readonly isAsTyped: boolean;
  /** Why the rules could not be applied. */
  readonly rewriteProblem?: string;
  /** The statement for a source that has all its tables, unless it needs columns that the asker adds. */
  readonly directSql?: string | undefined;
  /** The columns on which it joins, or whose distinct values it counts. */
  readonly compared: readonly string[];
  /** The columns that the plan orders. */
  readonly ordered: readonly string[];
  /** The functions whose result depends on the order of rows. */
  readonly unordered: readonly string[];
  readonly expandedRowsMax: number;
  readonly notices: readonly string[];
}

export const assemblySchema = z.object({
  sql: z.string(),
  columns: z.array(z.object(columnShape)),
  views: z.array(z.object({ name: z.string(), sql: z.string() })),
  senders: z.array(z.object({ machine: z.string(), source: z.string() })),
  parts: z.array(
    z.object({
      name: z.string(),
      types: z.array(z.string()),
      sent: z.array(z.object({ sender: z.int(), rows: z.array(z.array(z.string().nullable())) })),
    }),
  ),
});
export type Assembly = z.infer<typeof assemblySchema>;

/** `invalidSenders` have sent a value of the wrong type, and are left out. */
export type AssemblyReply =
  { readonly error: string } | { readonly result: Rows; readonly invalidSenders: readonly number[] };
