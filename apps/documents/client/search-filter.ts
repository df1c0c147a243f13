/** Limits a search to some owners, paths or dates. */

import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';
import { isAgentNamed } from '../../../protocol/identity/agent-name.ts';
import { oneLine } from '../../../protocol/models/fence.ts';

export interface DocumentFilter {
  /** A file or folder at any depth, in any case. `*` matches any characters, as in `contracts/*.pdf`. */
  readonly path?: string | undefined;
  /** The earliest date of a document: `YYYY`, `YYYY-MM` or `YYYY-MM-DD`. */
  readonly since?: string | undefined;
  /** The latest date of a document. `2025` includes all of that year. */
  readonly until?: string | undefined;
}

const date = z
  .string()
  .regex(/^\d{4}(-(0[1-9]|1[0-2])(-(0[1-9]|[12]\d|3[01]))?)?$/, 'must be YYYY, YYYY-MM or YYYY-MM-DD')
  .optional();
export const filterSchema = z.object({
  path: z.string().min(1, 'must not be empty').max(1_000, 'is too long').optional(),
  since: date,
  until: date,
});

/**
 * Returns the fields of the filter that are set, and no others.
 * @throws AmpError AMP-1502
 */
export function checkFilter(given: DocumentFilter): DocumentFilter {
  const { data, error } = filterSchema.safeParse(given);
  const { since = '', until } = data ?? {};
  if (until !== undefined && since.slice(0, until.length) > until) {
    throw new AmpError('AMP-1502', `The filter "since" (${since}) is after "until" (${until}).`);
  }
  if (error === undefined) {
    return Object.fromEntries(Object.entries(data).filter(([, value]) => value !== undefined));
  }
  const { path, message } = error.issues[0]!;
  throw new AmpError('AMP-1502', `The filter "${String(path[0])}" ${oneLine(message, 100)}.`);
}

/** A document without a date matches no filter on dates. */
export function matchesFilter(
  { file, date }: { readonly file: string; readonly date?: string | undefined },
  { path, since, until }: DocumentFilter,
): boolean {
  const isAfterStart = since === undefined || (date !== undefined && date >= since);
  const isBeforeEnd = until === undefined || (date !== undefined && date.slice(0, until.length) <= until);
  return isAfterStart && isBeforeEnd && (path === undefined || matchesPath(file, path));
}

/** `wanted` is a DID, or a name with or without the number that ampmesh appends. */
export function isOwnerNamed(
  { agent, name }: { readonly agent: string; readonly name: string },
  wanted: string,
): boolean {
  return agent === wanted || isAgentNamed(fold(name), fold(wanted));
}

const fold = (text: string) => text.normalize('NFC').toLowerCase();

/** Matches without a regular expression, so that no pattern can make an owner backtrack. */
function matchesPath(file: string, pattern: string): boolean {
  const names = fold(pattern)
    .replaceAll('**/', '*')
    .split('/')
    .filter((name) => name !== '' && name !== '.');
  const path = `/${fold(file)}/`;
  let from = 0;
  return ['', ...names, '']
    .join('/')
    .split('*')
    .every((part) => {
      const at = path.indexOf(part, from);
      from = at + part.length;
      return at >= 0;
    });
}
