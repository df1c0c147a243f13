/** Returns the filter that a message requires its receivers to match, if it has one. */
import { filterSchema, type QueryFilter } from '../../../discovery/query.ts';
import { matchSchema } from '../../../protocol/decode.ts';
import { accept, type Checked } from '../../../protocol/errors.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { needsMark } from '../../../protocol/own-marks.ts';

export function readNeeds({ ext }: Envelope): Checked<QueryFilter | undefined> {
  return ext?.[needsMark] === undefined ? accept(undefined) : matchSchema(filterSchema, ext[needsMark]);
}
