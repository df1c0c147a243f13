/** Gives a running command the mesh operations over loopback HTTP, under its agent's identity and without a token. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express, { type NextFunction, type Request, type Response } from 'express';
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { actOnlyForOthers, reasonOf } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { askOptions } from '../../../protocol/job/ask-options.ts';
import { searchDocuments } from '../../documents/client/index.ts';
import { composeAnswer } from '../../jobs/answer/index.ts';
import { askOrRecall } from '../../jobs/ask/index.ts';
import { meshOperations, type Operation, operation } from '../../llm/tools/mesh-operations.ts';

const operations: Readonly<Record<string, Operation>> = {
  ...meshOperations,
  ask: operation({
    input: z.strictObject({ question: z.string().trim().min(1).max(60_000), ...askOptions }),
    async run({ question: query, budget = {}, ...options }, { agent, signal }) {
      const isBudgeted = Object.keys(budget).length > 0;
      const result = await askOrRecall(agent, { ...options, query, signal, ...(isBudgeted && { budget }) });
      const { text, open } = composeAnswer(result);
      return { end: result.end, text, open };
    },
  }),
  search_documents: operation({
    input: z.strictObject({ query: z.string(), limit: z.int().min(1).max(20).default(5) }),
    run: ({ query, limit }, { agent, signal }) => searchDocuments(agent, query, { limit, signal }),
  }),
};

/** The URL contains a secret, and works only until `run` ends. Calls that are still open then are cancelled. */
export async function withMeshEndpoint<Value>(
  agent: Agent,
  run: (url: string) => Promise<Value>,
): Promise<Value> {
  actOnlyForOthers(agent);
  agent.calls.chooser = 'llm';
  const secret = randomUUID();
  const app = express();
  // `curl -d` labels its body as a form.
  app.post(
    `/${secret}/:name`,
    express.json({ limit: '1mb', type: () => true }),
    async (request, response) => {
      const name = String(request.params.name);
      if (!Object.hasOwn(operations, name)) {
        throw new AmpError('AMP-1502', `The operations are ${Object.keys(operations).join(', ')}.`);
      }
      const input = operations[name]!.input.safeParse(request.body ?? {});
      if (!input.success) throw new AmpError('AMP-1502', z.prettifyError(input.error));
      const closed = new AbortController();
      response.once('close', () => closed.abort());
      response.json(await operations[name]!.run(input.data, { agent, signal: closed.signal }));
    },
  );
  app.use((error: unknown, _request: Request, response: Response, _next: NextFunction) => {
    // Express exposes the errors of a body that it cannot parse.
    const usual = fieldsOf(error).expose === true ? 'AMP-1502' : 'AMP-1522';
    response
      .status(400)
      .json({ code: error instanceof AmpError ? error.code : usual, error: reasonOf(error) });
  });
  const server = app.listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    return await run(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${secret}`);
  } finally {
    server.close().closeAllConnections();
  }
}
