/** The exit of a source in code. Its agent sends its data to its own node, so that SQL and masking work in any language. */
import * as z from 'zod';
import {
  codeColumnTypes,
  isSourceRequest,
  operationRequestSchema,
  type SourceReply,
  sourceReplySchema,
  sourceRequestSchema,
} from '../../../protocol/sources/index.ts';
import { maskCredentials } from '../../masking/credentials.ts';
import type { Input } from '../kinds/index.ts';
import { openScanner } from '../scan/open-scanner.ts';
import { openExit } from './open-exit.ts';
import { releaseRecords } from './release-records.ts';

const cell = z.union([z.string(), z.number(), z.boolean()]).transform(String).nullable();
const typeNames = Object.keys(codeColumnTypes) as (keyof typeof codeColumnTypes)[];

export const evaluationSchema = z.object({
  name: z.string().min(1).max(64),
  request: z.union([sourceRequestSchema, operationRequestSchema]),
  tables: z
    .array(
      z
        .object({
          name: z.string(),
          columns: z.array(z.tuple([z.string(), z.enum(typeNames)])),
          rows: z.array(z.array(cell)),
        })
        .refine(
          ({ columns, rows }) => columns.length > 0 && rows.every(({ length }) => length === columns.length),
        ),
    )
    .default([]),
  log: z.array(z.string()).optional(),
  /** The source's own reply, which only needs masking. */
  reply: sourceReplySchema.optional(),
});

const scanner = openScanner();
/** Such a cursor holds only a time and a count, and every replica must be able to read it. */
const cursorKey = new Uint8Array(32);

export async function evaluateCode(
  { name, request, tables, log, reply }: z.infer<typeof evaluationSchema>,
  signal: AbortSignal,
): Promise<SourceReply> {
  const inputs = tables.map(({ name: file, columns, rows }): Input => {
    const typed = columns.map(([column, type]) => ({ name: column, type: codeColumnTypes[type] }));
    return { kind: 'rows', file, columns: typed, rows };
  });
  if (log !== undefined) {
    inputs.push({ kind: 'output', file: name, text: log.map((line) => line.replace(/\n?$/, '\n')).join('') });
  }
  const exit = openExit({ allowsQueries: true, listInputs: () => ({ inputs }) }, { cursorKey, scanner });

  if (!isSourceRequest(request)) {
    return { records: [], result: JSON.stringify(await exit.operate(request, signal)) };
  }
  return reply === undefined ? exit.records(request) : maskReply(reply);
}

/** Code matches in its own way, so its records are not compared with the request again. */
async function maskReply({ records, notices = [] }: SourceReply): Promise<SourceReply> {
  const masked: SourceReply['records'] = [];
  for (const { change, place, ...record } of records) {
    masked.push({
      ...record,
      change: change && (await maskCredentials(change)),
      place: place && (await maskCredentials(place)),
    });
  }
  const gaps = notices.map((text) => ({ severity: 'assumed' as const, text }));
  return releaseRecords({ kind: 'changes' }, { records: masked, read: [], gaps });
}
