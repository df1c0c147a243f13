/** Returns the new log lines of all machines. The cursor holds every position, so a source keeps no state for a follower. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { sleep } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type FollowRequest, type FollowResult, lacksData } from '../../../protocol/sources/index.ts';
import { type AskAccess, askSources, sumCoverage } from './ask-sources.ts';
import { selectSources } from './select-sources.ts';

/** Sources are polled, so that each batch passes their audience, and a follower that leaves costs them nothing. */
const pollMs = 1_000;
const readMs = 10_000;

const lostSource = {
  severity: 'cut',
  text: 'It is no longer followed: it was removed, is not selected, or does not share with you any more.',
} as const;

const cursorSchema = z.object({
  startedAt: z.number(),
  /** Each source's own cursor, by its id. */
  positions: z.record(z.string(), z.string()),
  /** The machine and the name of each source whose loss has not been reported. A stored cursor of 0.8.0 has none. */
  names: z.record(z.string(), z.tuple([z.string(), z.string()])).default({}),
});

/**
 * Store the result's cursor after handling its records: delivery is then at least once. A source that is offline keeps its
 * position. Lines that were lost for good are a gap of the severity `cut`, which is reported once.
 * @throws AmpError AMP-1502 for an invalid cursor
 */
export async function followRecords(
  agent: Agent,
  request: FollowRequest = {},
  access: AskAccess = {},
): Promise<FollowResult> {
  const untilMs = Date.now() + (request.waitMs ?? 0);
  let result = await readBatch(agent, request, access);

  const hasNews = ({ records, coverage }: FollowResult) =>
    records.length > 0 || coverage.gaps.some(({ severity }) => severity === 'cut');
  while (request.cursor !== undefined && !hasNews(result) && Date.now() < untilMs) {
    if (!result.hasMore) await sleep(Math.min(pollMs, untilMs - Date.now()), access.signal);
    result = await readBatch(agent, { ...request, cursor: result.cursor }, access);
  }
  return result;
}

async function readBatch(agent: Agent, request: FollowRequest, access: AskAccess): Promise<FollowResult> {
  const { text, pattern, ignoreCase, path, timeoutMs = readMs } = request;
  const { startedAt, positions, names } = readCursor(request.cursor);
  // A source that joins later sends the lines since the start.
  const since = request.cursor === undefined ? undefined : startedAt;
  const common = { kind: 'follow', text, pattern, ignoreCase, path, timeoutMs, since } as const;

  const selection = await selectSources(agent, request, access);
  const outcomes = await askSources(
    agent,
    selection,
    ({ id }) => ({ ...common, cursor: positions[id] }),
    access,
  );
  const [error] = outcomes.flatMap(({ reply }) => reply?.error ?? []);
  if (error !== undefined) throw new AmpError('AMP-1502', `The pattern is invalid: ${error}.`);
  for (const { from, reply } of outcomes) if (reply !== undefined) positions[from.id] = reply.cursor;
  for (const { from, reply } of outcomes) {
    if (reply !== undefined) names[from.id] = [from.machine, from.source];
  }

  // An outsider does not learn of a private source, so it is not even among the missing ones.
  const present = new Set([...selection.missing, ...outcomes.map(({ from }) => from)].map(({ id }) => id));
  const lost = Object.entries(selection.gaps.some(lacksData) ? {} : names).filter(([id]) => !present.has(id));
  const gaps = lost.map(([, [machine, source]]) => ({ machine, source, ...lostSource }));
  for (const [id] of lost) delete names[id];

  return {
    records: outcomes.flatMap(
      ({ from: { machine, source }, reply }) =>
        reply?.records.map((record) => ({ machine, source, ...record })) ?? [],
    ),
    cursor: JSON.stringify({ startedAt, positions, names }),
    hasMore: outcomes.some(({ reply }) => reply?.hasMore),
    coverage: sumCoverage(selection, outcomes, gaps),
  };
}

function readCursor(cursor: string | undefined): z.infer<typeof cursorSchema> {
  if (cursor === undefined) return { startedAt: Date.now(), positions: {}, names: {} };
  try {
    return cursorSchema.parse(JSON.parse(cursor));
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      'The cursor is invalid.',
      {},
      cause,
      'Pass the cursor of the last result.',
    );
  }
}
