/** The cause that a client reads from a model's failed reply. The clock stands at the start of 1970. */
import { expect, test } from 'vitest';
import type { FailureCause } from '../../../protocol/calls/index.ts';
import { causeOfReply } from '../../../protocol/models/reply-cause.ts';
import { readCases } from './read-cases.ts';

interface Row {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly cause: FailureCause;
}

test.each(Object.entries(readCases<Record<string, Row>>('replies')))(
  '%s',
  (_, { status, headers, cause }) => {
    expect(causeOfReply(status, (name) => headers?.[name], 0)).toEqual(cause);
  },
);
