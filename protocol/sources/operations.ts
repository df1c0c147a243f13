/** The operations that a source announces, beyond the three of `contract.ts`. `apps/sources/README.md` specifies them. */
import * as z from 'zod';
import { recordCharsMax, recordSchema } from './contract.ts';
import { coverageSchema, windowShape } from './coverage.ts';

export const queryLimits = {
  sqlCharsMax: 16_000,
  /** The most rows in the result of one source, and in the result of a merge. */
  rowsMax: 100_000,
  partBytesMax: 4 * 2 ** 20,
  /** The results of all sources together. */
  totalBytesMax: 32 * 2 ** 20,
  /** With its merge, a query then ends within the minute that MCP clients wait. */
  timeoutMs: 35_000,
  timeoutMsMax: 240_000,
  mergeMs: 15_000,
  /** The rows that the asker of a whole statement restores from their counts. More would outlast `mergeMs`. */
  expandedRowsMax: 200_000_000,
  /** The same if DuckDB holds each value for a quantile: 16 bytes each, in a list that doubles. */
  heldValuesMax: 16_000_000,
} as const;

export const contextLinesMax = 200;
export const followedRecordsMax = 2_000;

const count = z.int().min(0);
const name = z.string().max(4_096);
const text = z.string().min(1).max(2_000);
const common = {
  ...windowShape,
  /** Only the files that match this pattern are read. */
  path: z.string().min(1).max(1_000).optional(),
  timeoutMs: z.int().min(1).max(queryLimits.timeoutMsMax).optional(),
};

export const sqlSchema = z.string().min(1).max(queryLimits.sqlCharsMax);

/** `type` is a type of DuckDB. */
const columnSchema = z.object({ name: z.string().max(queryLimits.sqlCharsMax), type: name });
export type Column = z.infer<typeof columnSchema>;

/** Values travel as DuckDB writes them, so that decimals and large integers stay exact. */
export const rowsSchema = z
  .object({
    columns: z.array(columnSchema).min(1),
    rows: z.array(z.array(z.string().nullable())),
    isCut: z.boolean().optional(),
  })
  .refine(({ columns, rows }) => rows.every(({ length }) => length === columns.length));
export type Rows = z.infer<typeof rowsSchema>;

/** One log with its rotated files, or a command's output. */
const logSchema = z.object({
  name,
  fileCount: count,
  ...windowShape,
  sample: z.string().max(1_000),
  isAccessLog: z.boolean(),
});
export type LogDescription = z.infer<typeof logSchema>;

const tableSchema = z.object({
  name,
  file: name,
  columns: z.array(columnSchema),
  /** The column to which a time window applies. */
  timeColumn: name.optional(),
});
export type TableDescription = z.infer<typeof tableSchema>;

/** Exact text, or a pattern in the syntax of RE2. Without either, every line matches. */
export const lineFilterShape = {
  text: text.optional(),
  pattern: text.optional(),
  ignoreCase: z.boolean().optional(),
};
export type LineFilter = z.infer<z.ZodObject<typeof lineFilterShape>>;

export const placeShape = {
  file: name,
  line: z.int().min(1).optional(),
  /** A record's `place`, such as `byte 8123` or `table orders, row 7`. */
  place: z.string().min(1).max(1_000).optional(),
  /** The number of lines before and after it. */
  context: count.max(contextLinesMax).optional(),
};

/** A line may be empty. With `isContext`, the line is only context for a wanted line. */
const linesSchema = z.array(
  recordSchema.extend({ text: z.string().max(recordCharsMax), isContext: z.literal(true).exactOptional() }),
);

/** The types that a source in code can give its columns, with their types in SQL. */
export const codeColumnTypes = {
  text: 'VARCHAR',
  integer: 'BIGINT',
  number: 'DOUBLE',
  boolean: 'BOOLEAN',
  time: 'TIMESTAMP',
} as const;

function operation<const Kind extends string, Request extends z.ZodRawShape, Reply extends z.ZodRawShape>(
  kind: Kind,
  request: Request,
  reply: Reply,
) {
  return {
    request: z.object({ kind: z.literal(kind), ...common, ...request }),
    reply: z.object({ ...reply, coverage: coverageSchema }),
  };
}

export const operationSchemas = {
  describe: operation(
    'describe',
    {},
    {
      logs: z.array(logSchema),
      textFileCount: count,
      /** Their names, if they are few. */
      textFiles: z.array(name),
      tables: z.array(tableSchema),
    },
  ),
  query: operation(
    'query',
    {
      sql: sqlSchema,
      contains: text.optional(),
      /** The machine's other sources get the query too, so lines that they have may be left out. */
      asksAll: z.boolean().optional(),
      /** The columns on which the asker will join, or whose distinct values it will count. */
      compared: z.array(z.string()).max(queryLimits.sqlCharsMax).readonly().optional(),
      /** The columns that the asker will order. */
      ordered: z.array(z.string()).max(queryLimits.sqlCharsMax).readonly().optional(),
      /** The values of the columns `machine` and `source`. */
      machine: name,
      source: name,
      bytesMax: count.max(queryLimits.partBytesMax),
    },
    {
      /** Absent if the source lacks a table, or if there is an `error`. */
      result: rowsSchema.optional(),
      /** What is wrong with the SQL, with the columns that exist. */
      error: z.string().max(8_000).optional(),
      /** If the source lacks a requested table: the tables that it has. */
      tables: z.array(name).optional(),
      /** Tables with a common ancestor, such as the commits of two clones, have an `id` in common. */
      identities: z
        .array(
          z.object({
            table: name,
            id: z.string().max(64),
            /** Its last commit, or its primary server. Without it, every table with this `id` is a copy. */
            head: z.string().max(64).optional(),
            /** Its latest earlier heads. A table with one of these, or with the same head, is a copy. */
            ancestors: z.array(z.string().max(64)).max(1_000).optional(),
          }),
        )
        .optional(),
    },
  ),
  open: operation('open', placeShape, { records: linesSchema }),
  follow: operation(
    'follow',
    {
      ...lineFilterShape,
      cursor: z
        .string()
        .max(2 ** 20)
        .optional(),
    },
    {
      records: linesSchema,
      cursor: z.string().max(2 ** 20),
      hasMore: z.boolean(),
      /** What is wrong with the pattern. */
      error: name.optional(),
    },
  ),
};

type Schemas = typeof operationSchemas;
export type OperationName = keyof Schemas;
export type OperationRequest<Name extends OperationName = OperationName> = z.infer<Schemas[Name]['request']>;
export type OperationReply<Name extends OperationName = OperationName> = z.infer<Schemas[Name]['reply']>;

export const operationRequestSchema = z.union(Object.values(operationSchemas).map(({ request }) => request));

/** Among the guarantees of a source that answers this operation. */
export const operationTag = (kind: string) => `amp/source:${kind}`;
export const operationTags = Object.keys(operationSchemas).map(operationTag);
