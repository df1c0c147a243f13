/** `/runs`, `/scores`, and the routes that start a batch. The runs of a token belong to a key that is derived from it. */
import { pipeline } from 'node:stream/promises';
import type { Request, Response } from 'express';
import * as z from 'zod';
import {
  batchLimits,
  batchShape,
  inputStates,
  type RunShown,
  type Runs,
  retryShape,
  toResultLine,
  toResultsCsv,
} from '../../apps/runs/index.ts';
import { checkOptions } from '../../client/define/index.ts';
import { parseEnvironment } from '../../protocol/identity/environment.ts';
import { readInput } from './read-request.ts';
import { readScores, runsShape } from './scores.ts';

interface Exchange {
  readonly request: Request;
  readonly response: Response;
  /** Aborts when the client has left. */
  readonly signal: AbortSignal;
}

/** Proxies close a silent connection after about a minute. */
const waitMsMax = 50_000;

const whole = z
  .string()
  .regex(/^\d{1,12}$/, 'expected a whole number')
  .transform(Number)
  .optional();
const queryShape = {
  environment: z.string().optional(),
  waitMs: whole,
  after: whole,
  count: whole,
  states: z
    .string()
    .transform((text) => text.split(','))
    .pipe(z.array(z.enum(inputStates)))
    .optional(),
};
const startShape = { inputs: z.array(z.unknown()), ...batchShape };
const judgeShape = {
  runs: runsShape,
  expect: z.string().optional(),
  field: z.string().optional(),
  budget: batchShape.budget,
};
const batchLimit = { bytesMax: batchLimits.bytesMax / 4, todo: 'Split the inputs.' };

/** @throws AmpError AMP-1502 */
export function readRunQuery({ query: given, route }: Request) {
  // The scores have a query of their own.
  const query = route.path === '/scores' ? { environment: given.environment } : given;
  checkOptions('The query', query, queryShape);
  const read = z.object(queryShape).parse(query);
  return { ...read, environment: parseEnvironment(read.environment) };
}
type RunQuery = ReturnType<typeof readRunQuery>;

export async function serveRuns(runs: Runs, query: RunQuery, exchange: Exchange): Promise<unknown> {
  const { request, response } = exchange;
  const { name = '', run = '' } = request.params as Partial<Record<'name' | 'run', string>>;

  switch (request.route.path) {
    case '/skills/:name/batches': {
      const body = await readInput(request, response, true, batchLimit);
      checkOptions('The body', body, startShape);
      const { inputs, ...init } = z.object(startShape).parse(body);
      const id = await runs.startBatch(name, inputs, init as never);
      return response.status(202).location(`/runs/${id}`).json({ id });
    }
    case '/skills/:name/verdicts': {
      const body = await readInput(request, response, true);
      checkOptions('The body', body, judgeShape);
      const { runs: batches, ...init } = z.object(judgeShape).parse(body);
      const { judgeBatches } = await import('../../apps/scores/index.ts');
      const id = await judgeBatches(runs, batches, name, init as never);
      return response.status(202).location(`/runs/${id}`).json({ id });
    }
    case '/scores':
      return response.json(await readScores(runs, request.query));
    case '/runs':
      return response.json({ runs: await runs.list() });
    case '/runs/:run/results':
      return sendResults(runs, run, query, exchange);
    case '/runs/:run/cancel':
      await runs.cancel(run);
      return response.status(202).end();
    case '/runs/:run/retry': {
      const body = await readInput(request, response, true);
      checkOptions('The body', body, retryShape);
      let unknownCount = 0;
      const id = await runs.retry(run, { ...(body as object), onUnknown: (count) => (unknownCount = count) });
      return response.status(202).json({ id, unknownCount });
    }
    default: {
      if (request.method === 'DELETE') {
        await runs.delete(run);
        return response.status(204).end();
      }
      const shown = await showAfterWait(runs, run, query.waitMs, exchange.signal);
      return response.json({ ...shown, bill: await runs.bill(shown.id) });
    }
  }
}

/** With `waitMs`, it answers once the run has ended or paused, or else after that time. */
async function showAfterWait(
  runs: Runs,
  run: string,
  waitMs: number | undefined,
  closed: AbortSignal,
): Promise<RunShown> {
  if (!waitMs) return runs.show(run);

  const late = AbortSignal.timeout(Math.min(waitMs, waitMsMax));
  try {
    return await runs.follow(run, { signal: AbortSignal.any([closed, late]) });
  } catch (error) {
    if (error !== late.reason) throw error;
    return runs.show(run);
  }
}

/**
 * Throws if the run is unknown, or if its results are in a folder that cannot be read. Call this before streaming
 * results, because the HTTP status cannot change after the first line.
 */
export async function requireResults(
  runs: Runs,
  idOrName: string,
  init?: Parameters<Runs['results']>[1],
): Promise<RunShown> {
  const run = await runs.show(idOrName, ['batch']);
  if (run.kind === 'batch' && run.batch.shards !== undefined) {
    // Reading the first result reveals a problem with the folder.
    await runs.results(run.id, init)[Symbol.asyncIterator]().next();
  }
  return run;
}

async function sendResults(
  runs: Runs,
  run: string,
  { after, states, count = Infinity }: RunQuery,
  { request, response }: Exchange,
) {
  const { id } = await requireResults(runs, run, { after, states });

  async function* listInputs() {
    let leftCount = count;
    if (leftCount === 0) return;
    for await (const input of runs.results(id, { after, states })) {
      yield input;
      if (--leftCount === 0) return;
    }
  }
  if (request.accepts('application/jsonl', 'text/csv') === 'text/csv') {
    return response.type('text/csv').send(toResultsCsv(await Array.fromAsync(listInputs())));
  }

  // After an error the connection is destroyed, so that no client takes a cut list for the whole.
  response.type('application/jsonl');
  return pipeline(
    listInputs,
    async function* (inputs) {
      for await (const input of inputs) yield toResultLine(input);
    },
    response,
  );
}
