/** Takes what waits for consent out of the inputs of one request. */
import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { OperationRequest, SourceRequest } from '../../../protocol/sources/index.ts';
import { matchesFilter } from '../../documents/client/index.ts';
import { normalizeField } from '../../masking/masker/fields.ts';
import type { Listing } from '../serve/open-exit.ts';
import { toWaitingGaps } from './describe-waiting.ts';
import type { Review } from './folder-consent.ts';
import type { ReadableFile } from './formats.ts';
import { qualify } from './judge-tables.ts';
import { hasTables } from './read-shape.ts';

type Request = SourceRequest | OperationRequest;

/** A query reports only the waiting columns that it uses, and does so when it loads them. */
export function restrictColumns(
  listing: Listing,
  request: Request,
  { waitingColumns, maskedColumns }: Pick<Review, 'waitingColumns' | 'maskedColumns'>,
): Listing {
  const waiting = waitingColumns.map(qualify);
  const isNamed = request.kind !== 'query' && request.kind !== 'open';
  return {
    ...listing,
    gaps: [...(listing.gaps ?? []), ...(isNamed ? toWaitingGaps(waiting) : [])],
    waitingColumns: waiting,
    mask: [...waiting, ...maskedColumns.map(qualify)],
  };
}

export async function restrictFiles(
  listing: Listing,
  request: Request,
  path: string | undefined,
  review: (files: readonly ReadableFile[]) => Promise<Review>,
): Promise<Listing> {
  const files = listing.inputs.filter(
    (input) => input.path !== undefined && matchesFilter(input, { path }),
  ) as ReadableFile[];
  const verdicts = await review(files);
  const waiting = new Set(verdicts.waitingFiles.map(({ file }) => file));

  const sql = request.kind === 'query' ? normalizeField(request.sql) : undefined;
  const { tables = [], others = [] } = Object.groupBy(verdicts.waitingFiles, (file) =>
    sql !== undefined && hasTables(file) ? 'tables' : 'others',
  );
  const named = tables.filter(({ file }) =>
    sql!.includes(normalizeField(basename(file).replace(/\..*/, ''))),
  );

  const restricted = {
    ...listing,
    inputs: listing.inputs.filter(({ file }) => !waiting.has(file)),
    gaps: [...(listing.gaps ?? []), ...toWaitingGaps(others.map(({ file }) => file))],
    tableGaps: toWaitingGaps(named.map(({ file }) => file)),
    isStillAllowed: async () =>
      verdicts.shapes.length === 0 || isDeepStrictEqual(verdicts, await review(files)),
  };
  return restrictColumns(restricted, request, verdicts);
}
