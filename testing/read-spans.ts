/** Reads exported spans: OTLP's JSON, as a collector writes it, or the replies of Phoenix's API. */
import * as z from 'zod';
import { fail } from '../client/define/index.ts';

export interface ExportedSpan {
  readonly traceId: string;
  readonly startMs: number;
  readonly attributes: Readonly<Record<string, unknown>>;
}

const otlpSpan = z
  .object({
    traceId: z.string(),
    startTimeUnixNano: z.coerce.number(),
    attributes: z.array(z.object({ key: z.string(), value: z.record(z.string(), z.unknown()) })).default([]),
  })
  .transform(({ traceId, startTimeUnixNano, attributes }) => ({
    traceId,
    startMs: startTimeUnixNano / 1e6,
    attributes: Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]])),
  }));

const phoenixSpan = z
  .object({
    context: z.object({ trace_id: z.string() }),
    start_time: z.string(),
    attributes: z.record(z.string(), z.unknown()),
  })
  .transform(({ context, start_time, attributes }) => ({
    traceId: context.trace_id,
    startMs: Date.parse(start_time),
    attributes,
  }));

const spanForm = z.union([otlpSpan, phoenixSpan]);

/** Returns them in the order of their start. */
export function readSpans(exported: string): readonly ExportedSpan[] {
  if (typeof exported !== 'string') fail('`readTrace` takes the text of a file.', 'debug');
  const documents = parseDocuments(exported.replace(/^\ufeff/, ''));
  // A viewer's API returns one page at a time.
  if (documents.length === 1 && z.object({ next_cursor: z.string() }).safeParse(documents[0]).success) {
    fail('The text has only one page of the spans. Export them with a larger `limit`.', 'debug');
  }

  return findSpans(documents).sort((a, b) => a.startMs - b.startMs);
}

function parseDocuments(text: string): unknown[] {
  try {
    return [JSON.parse(text)];
  } catch {
    return text.split('\n').flatMap((line, at) => (line.trim() === '' ? [] : [parseLine(line, at + 1)]));
  }
}

function parseLine(line: string, number: number): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    const todo = '`readTrace` takes the whole text of a file, not its path.';
    return fail(`Line ${number} of the spans is no JSON: ${(error as Error).message}. ${todo}`, 'debug');
  }
}

function findSpans(value: unknown): ExportedSpan[] {
  if (typeof value !== 'object' || value === null) return [];
  const { data: span } = spanForm.safeParse(value);
  return span ? [span] : Object.values(value).flatMap(findSpans);
}
