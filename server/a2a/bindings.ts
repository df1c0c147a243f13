/** A2A over JSON-RPC and REST, using the SDK's transports with workarounds for a node's needs. */
import {
  A2A_ERROR_CODE,
  ContentTypeNotSupportedError,
  RequestMalformedError,
  toRestErrorBody,
} from '@a2a-js/sdk/errors';
import {
  type A2ARequestHandler,
  JsonRpcTransportHandler,
  ServerCallContext,
  validateVersion,
} from '@a2a-js/sdk/server';
import { restHandler, UserBuilder } from '@a2a-js/sdk/server/express';
import express, { type Request, type Response } from 'express';

const mediaTypes = ['application/json', 'application/a2a+json'];
/** The request size limit. Files are sent inline as base64, and the SDK's own parser stops at 100 kB. */
const bodyLimit = '24mb';
const parseBody = express.json({ type: mediaTypes, limit: bodyLimit, strict: false });
/** Proxies and clients drop a stream that is silent for minutes. */
const heartbeatMs = 15_000;

/** Parses the request body. Returns an error with its HTTP status if the body is invalid. */
async function readBody(
  request: Request,
  response: Response,
): Promise<{ status: number; error: Error } | undefined> {
  if (request.get('content-type') !== undefined && request.is(mediaTypes) === false) {
    return { status: 415, error: new ContentTypeNotSupportedError(`Send ${mediaTypes.join(' or ')}.`) };
  }
  const failure = await new Promise<{ status?: number } | undefined>((done) =>
    parseBody(request, response, done),
  );
  if (failure === undefined) return undefined;
  const status = failure.status ?? 400;
  return {
    status,
    error: new RequestMalformedError(
      status === 413 ? `A request can be at most ${bodyLimit}.` : 'The body is not valid JSON.',
    ),
  };
}

function keepStreamAlive(response: Response): void {
  const timer = setInterval(
    () => response.headersSent && !response.writableEnded && response.write(':\n\n'),
    heartbeatMs,
  );
  if (response.closed) clearInterval(timer);
  response.once('close', () => clearInterval(timer));
  // A revoked token ends the stream between two writes.
  response.on('error', () => response.destroy());
}

/** The SDK's route for Express would print each caller's mistake, in the caller's words, into the node's log. */
export async function answerJsonRpc(
  methods: A2ARequestHandler,
  request: Request,
  response: Response,
): Promise<void> {
  const fail = (error: unknown, more = {}) => ({
    jsonrpc: '2.0',
    id: request.body?.id ?? null,
    error: { ...JsonRpcTransportHandler.mapToJSONRPCError(error), ...more },
  });
  const wrong = await readBody(request, response);
  if (wrong?.status === 400) {
    return void response.json(fail(wrong.error, { code: A2A_ERROR_CODE.PARSE_ERROR }));
  }
  if (wrong !== undefined) return void response.status(wrong.status).json(fail(wrong.error));
  const write = (event: unknown) => response.write(`data: ${JSON.stringify(event)}\n\n`);
  try {
    // Without the header, a method name with a slash means version 0.3, and any other means 1.0.
    const requestedVersion = request.get('a2a-version') || (/\//.test(request.body?.method) ? '0.3' : '1.0');
    validateVersion(requestedVersion, await methods.getAgentCard(), 'JSONRPC');
    const answer = await new JsonRpcTransportHandler(methods).handle(
      request.body,
      new ServerCallContext({ requestedVersion }),
    );
    if (!(Symbol.asyncIterator in answer)) return void response.json(answer);
    keepStreamAlive(response);
    for await (const event of answer) {
      if (!response.headersSent) {
        response.set({ 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
      }
      write(event);
    }
  } catch (error) {
    if (!response.headersSent) return void response.json(fail(error));
    write(fail(error));
  }
  response.end();
}

export async function answerRest(
  methods: A2ARequestHandler,
  request: Request,
  response: Response,
): Promise<void> {
  const wrong = await readBody(request, response);
  if (wrong !== undefined) {
    return void response.status(wrong.status).json(toRestErrorBody(wrong.error, wrong.status));
  }
  // Version 0.3 has other paths.
  request.headers['a2a-version'] ||= '1.0';
  // The SDK uses a media type that was introduced after 1.0. Send it only to clients that ask for it.
  response.json = (body) => response.type(request.accepts(mediaTypes) || 'json').send(JSON.stringify(body));
  keepStreamAlive(response);
  const route = restHandler({ requestHandler: methods, userBuilder: UserBuilder.noAuthentication });
  route(request, response, () =>
    response.status(404).json({ error: 'There is no A2A endpoint at this address.' }),
  );
}
