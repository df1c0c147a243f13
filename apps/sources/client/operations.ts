/** One row for each operation of an asker: its checked request, and what runs it. HTTP and `self.sources` use this table. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { checkOptions } from '../../../client/internal.ts';
import {
  contextLinesMax,
  identifiersMax,
  lineFilterShape,
  placeShape,
  queryLimits,
  type Sources,
  sqlSchema,
} from '../../../protocol/sources/index.ts';
import type { AskAccess } from './ask-sources.ts';
import { readCatalogue } from './catalogue.ts';
import { findRecords, openRecord } from './find-records.ts';
import { followRecords } from './follow-records.ts';
import { grepSources } from './grep-sources.ts';
import { runWithProvisional } from './provisional.ts';
import { querySources } from './query-sources.ts';

const namedQueriesMax = 8;
const matchesMax = 10_000;
const waitMsMax = 60_000;

const text = z.string().min(1).max(1_000).optional();
const selectors = { on: text, owner: text, silenceMs: z.int().min(0).optional() };
const scope = { ...selectors, since: text, until: text };
const files = { path: text, timeoutMs: z.int().min(1).max(queryLimits.timeoutMsMax).optional() };
const namedQueries = z
  .record(z.string().regex(/^[a-z_]\w{0,63}$/i), sqlSchema)
  .refine(
    (queries) => Object.keys(queries).length > 0 && Object.keys(queries).length <= namedQueriesMax,
    `expected 1 to ${namedQueriesMax} queries`,
  );

/** The operations on all sources that `agent` may use. Each throws AmpError AMP-1502 for an invalid request. */
export function connectSources(agent: Agent, access: AskAccess = {}): Sources {
  function define<Request, Result>(
    shape: z.ZodRawShape,
    run: (agent: Agent, request: Request, access: AskAccess) => Promise<Result>,
  ) {
    return async (request = {} as Request) => {
      checkOptions('The request', request, shape);
      const { silenceMs = access.silenceMs, ...rest } = request as Request & Pick<AskAccess, 'silenceMs'>;
      return runWithProvisional({ ...access, silenceMs }, (own) => run(agent, rest as Request, own));
    };
  }

  const find = (kind: 'lookup' | 'match' | 'changes', shape: z.ZodRawShape) =>
    define({ ...scope, ...shape }, (_, request: object, own) =>
      findRecords(agent, { ...request, kind }, own),
    );
  const open = define({ ...placeShape, machine: text, source: text }, openRecord);

  return {
    catalogue: define({ ...scope, ...files }, readCatalogue),
    query: define(
      {
        ...scope,
        ...files,
        sql: z.union([sqlSchema, namedQueries]),
        whole: z.boolean().optional(),
        explain: z.boolean().optional(),
        merge: sqlSchema.optional(),
        contains: text,
      },
      querySources,
    ),
    grep: define(
      {
        ...scope,
        ...files,
        ...lineFilterShape,
        context: z.int().min(0).max(contextLinesMax).optional(),
        limit: z.int().min(1).max(matchesMax).optional(),
      },
      grepSources,
    ),
    follow: define(
      {
        ...selectors,
        ...files,
        ...lineFilterShape,
        cursor: z.string().optional(),
        waitMs: z.int().min(0).max(waitMsMax).optional(),
      },
      followRecords,
    ),
    // A record has further fields.
    open: ({ machine, source, file, line, place, context }) =>
      open({ machine, source, file, line, place, context }),
    lookup: find('lookup', { identifiers: z.array(z.string().min(2).max(200)).min(1).max(identifiersMax) }),
    match: find('match', { text: z.string().max(2_000) }),
    changes: find('changes', { since: z.string() }),
  };
}
