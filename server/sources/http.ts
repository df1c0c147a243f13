/** `POST /sources/OPERATION`. An agent with the client's token asks the sources, so their audiences apply. */
import { promisify } from 'node:util';
import express, { type Request, type Response } from 'express';
import * as z from 'zod';
import { connectSources } from '../../apps/sources/client/index.ts';
import { runSql } from '../../apps/sources/sql/sql-process.ts';
import type { IntegrationHandler } from '../../node/http/integrations.ts';
import { parseEnvironment, qualify } from '../../protocol/environment.ts';
import { AmpError } from '../../protocol/errors.ts';
import { queryLimits, rowsSchema, type Sources, sqlSchema } from '../../protocol/sources/index.ts';
import { accessOfCall, type Callers } from '../callers/callers.ts';
import { openDelegate } from '../callers/delegate.ts';

/** The parts of a merge also name their machines and sources. */
const readJson = promisify(express.json({ type: () => true, limit: 2 * queryLimits.totalBytesMax }));
/** Each holds its body in memory. */
const computingMax = 16;
/** Further requests wait with their bodies unread. One question sends several to each source in code. */
const waitingMax = 256;

const mergeSchema = z.object({ sql: sqlSchema, tables: z.record(z.string(), z.array(rowsSchema).min(1)) });

/** These compute over the data in the request, and read no source. */
const computations = {
  merge: (body: unknown, signal: AbortSignal) =>
    runSql('merge', mergeSchema.parse(body), { timeoutMs: queryLimits.mergeMs, signal }),
  async evaluate(body: unknown, signal: AbortSignal) {
    const { evaluateCode, evaluationSchema } = await import('../../apps/sources/serve/evaluate-code.ts');
    return evaluateCode(evaluationSchema.parse(body), signal);
  },
};

export function openSourcesIntegration(callers: Callers): IntegrationHandler {
  const delegateOf = callers.keep('sources', (caller) => ({
    ...openDelegate(caller, { onMessage: () => undefined, onReceipt: () => undefined }),
    isBusy: () => false,
  }));
  let computingCount = 0;
  const waiting: (() => void)[] = [];

  async function compute(name: keyof typeof computations, read: () => Promise<unknown>, signal: AbortSignal) {
    if (waiting.length >= waitingMax) throw new AmpError('AMP-1431', 'This node is busy with other queries.');
    if (computingCount < computingMax) computingCount += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));

    try {
      signal.throwIfAborted();
      return await computations[name](await read(), signal);
    } catch (cause) {
      if (cause instanceof AmpError) throw cause;
      const reason =
        cause instanceof z.ZodError ? z.prettifyError(cause).slice(0, 500) : (cause as Error).message;
      throw new AmpError(
        'AMP-1502',
        name === 'merge' ? `The merge failed: ${reason}.` : `${reason}.`,
        {},
        cause,
      );
    } finally {
      const next = waiting.shift();
      if (next === undefined) computingCount -= 1;
      else next();
    }
  }

  async function serve(request: Request, response: Response, signal: AbortSignal): Promise<unknown> {
    const name = String(request.params.operation);
    if (name === 'merge' || name === 'evaluate')
      return compute(name, () => readBody(request, response), signal);

    const environment = parseEnvironment(request.query.environment?.toString());
    const ownName = qualify('agent', `http-${accessOfCall(response).name}`.slice(0, 40), environment);
    const sources = connectSources(await (await delegateOf(response, ownName)).agent(), { signal });
    if (!Object.hasOwn(sources, name))
      throw new AmpError('AMP-1502', `The operations are ${Object.keys(sources).join(', ')}.`);
    return sources[name as keyof Sources]((await readBody(request, response)) as never);
  }

  return async (request, response) => {
    const closed = new AbortController();
    response.once('close', () => closed.abort());

    try {
      response.json(await serve(request, response, closed.signal));
    } catch (error) {
      if (closed.signal.aborted) return;
      if (!(error instanceof AmpError)) throw error;
      const status = error.code === 'AMP-1502' ? 400 : error.code === 'AMP-1431' ? 429 : 502;
      response.status(status).json({ code: error.code, error: error.what });
    }
  };
}

async function readBody(request: Request, response: Response): Promise<unknown> {
  await readJson(request, response).catch((cause: Error) => {
    throw new AmpError('AMP-1502', `The body cannot be read: ${cause.message}.`, {}, cause);
  });
  return request.body ?? {};
}
