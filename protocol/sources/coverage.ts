/** What a source has read for one request, and what it has not. Every reply includes this coverage. */
import * as z from 'zod';
import { countOf } from '../formatting/count-of.ts';
import { oneLine } from '../models/fence.ts';
import { severities } from './severities.ts';

const readMax = 16;
const gapsMax = 8;
const gapCharsMax = 400;

/** Unix ms, within the range of `Date`. */
export const timeSchema = z.number().min(-8e15).max(8e15);
export const windowShape = { since: timeSchema.optional(), until: timeSchema.optional() };

const gapSchema = z.object({ severity: z.enum(severities).catch('unread'), text: z.string().max(1_000) });
export type Gap = z.infer<typeof gapSchema>;

const readPartSchema = z.object({ name: z.string().max(4_096), ...windowShape });
/** A file or table, with the first and the last time that was read in it. */
export type ReadPart = z.infer<typeof readPartSchema>;

export const coverageSchema = z.object({
  read: z.array(readPartSchema).max(64),
  /** Includes the files and tables for which `read` had no room. */
  readCount: z.int().min(0),
  gaps: z.array(gapSchema).max(64),
});
export type Coverage = z.infer<typeof coverageSchema>;

export const bySeverity = (a: Gap, b: Gap) => severities.indexOf(a.severity) - severities.indexOf(b.severity);

/** Orders the gaps, and fits both lists into a reply. A last gap counts those that had no room. */
export function toCoverage(read: readonly ReadPart[], gaps: readonly Gap[]): Coverage {
  const distinct = [...new Map(gaps.map((gap) => [gap.text, gap])).values()].sort(bySeverity);
  const rest = distinct.splice(gapsMax);
  if (rest.length > 0) {
    distinct.push({
      severity: rest[0]!.severity,
      text: `Not shown: ${countOf(rest.length, 'more notice')}.`,
    });
  }

  return {
    read: read.slice(0, readMax).map((part) => ({ ...part, name: oneLine(part.name, 200) })),
    readCount: read.length,
    gaps: distinct.map(({ severity, text }) => ({ severity, text: oneLine(text, gapCharsMax) })),
  };
}
