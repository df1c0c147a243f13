/** Runs a call that has its slot: reads the prompt, calls the LLM server, and relays the answer. */

import { once } from 'node:events';
import type { OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { isDeepStrictEqual } from 'node:util';
import type { FailureCause } from '../../protocol/calls/index.ts';
import { apiOf } from '../../protocol/models/apis/index.ts';
import { ServerExchange, type ServerReply } from './ask-server.ts';
import { toCauseHeaders } from './forwarded-reply.ts';
import { type InferenceRequest, parseRequest, readRequest } from './inference-request.ts';
import { end, isOpen, refuse } from './replies.ts';
import type { Call } from './served-call.ts';
import { type CallHead, readAll, requestBytesMax, type Used, wireHeaders } from './wire.ts';

/** A caller that neither sends its prompt nor reads its answer for this long loses its slot. */
const stallMs = 120_000;

export async function runCall(call: Call): Promise<void> {
  const { stream, route, head } = call;
  const api = apiOf(route);
  const body = await unlessStalled(
    stream,
    readAll(stream.iterator({ destroyOnReturn: false }), requestBytesMax),
  );
  // The caller took another server's slot.
  if (!isOpen(stream) || body.length === 0) return void stream.close();

  const fields = parseRequest(body);
  const request = fields && readRequest(route, body, fields, head.headers);
  if (fields === undefined || request === undefined || !isAnnounced(request, head)) {
    return refuse(stream, api, 400, 'AMP-1502', 'The request is not the one that was announced.');
  }
  if (request.forbidden !== undefined) return refuse(stream, api, 400, 'AMP-1502', request.forbidden);
  call.onSending();

  const exchange = new ServerExchange(call, request, fields);
  let cause: FailureCause | undefined;
  try {
    const reply = await exchange.ask();
    cause = reply.cause;
    await passOn(call, reply, exchange);
  } catch (error) {
    if (isOpen(stream)) exchange.noteBreak();
    cause = reportBreak(call, error as NodeJS.ErrnoException, exchange.used);
  } finally {
    const { used } = exchange;
    const isUnbilled = used.input + used.output === 0 && cause !== undefined && cause.fault !== 'input';
    call.isComplete = exchange.isComplete;
    call.hasFailed = exchange.hasFailed;
    call.cachedTokens = exchange.cachedTokens;
    call.replyMs = exchange.replyMs;
    if (request.kind !== 'count' && !isUnbilled) call.used = used;
  }
}

function isAnnounced({ demand }: InferenceRequest, head: CallHead): boolean {
  const { prompt, serviceTier, ...older } = demand;
  return isDeepStrictEqual(head.demand.prompt === undefined ? older : demand, head.demand);
}

async function passOn(call: Call, reply: ServerReply, exchange: ServerExchange): Promise<void> {
  const { stream, route, model, signal } = call;
  const { status, cause, pieces } = reply;

  // The reply to a wrong key often quotes a part of it.
  const isUnauthorized = [401, 403].includes(status) && cause?.fault === 'account';
  if (isUnauthorized || (status >= 300 && status < 400)) {
    const why = `The server of ${model.name} answered ${status}. Its owner must check its key and URL.`;
    const headers = toCauseHeaders({ fault: 'account', isCommon: true, reason: why });
    return refuse(stream, apiOf(route), 502, 'AMP-2704', why, headers);
  }

  // If the reply states no pause, the pacer chooses the pause.
  if (cause?.fault === 'rate') call.onLimited(Date.now(), cause.retryAfterMs || undefined);

  const headers = {
    ':status': status,
    ...reply.headers,
    ...(cause && toCauseHeaders(cause)),
    ...(cause?.fault === 'rate' && { [wireHeaders.paced]: 1 }),
    ...(cause?.fault === 'service' && { [wireHeaders.down]: 1 }),
    ...(Array.isArray(pieces) && { [wireHeaders.used]: JSON.stringify(exchange.used) }),
  };
  await relay(stream, headers, pieces, signal);
}

function reportBreak({ stream, route, model }: Call, error: NodeJS.ErrnoException, used: Used): FailureCause {
  const reason = error.code ?? error.message;
  const why = `The server of ${model.name} does not answer (${reason}).`;
  const cause = { fault: 'service', retryAfterMs: 0, reason: why } as const;

  if (stream.headersSent) {
    end(stream, encodeURIComponent(`its server stopped answering (${reason})`));
  } else {
    refuse(stream, apiOf(route), 502, 'AMP-2704', why, {
      ...toCauseHeaders(cause),
      [wireHeaders.down]: reason === 'ECONNRESET' ? 'ended' : 1,
      [wireHeaders.used]: JSON.stringify(used),
    });
  }
  return cause;
}

/** The head waits for the first piece, because until then the call can still move to another server. */
async function relay(
  stream: ServerHttp2Stream,
  head: OutgoingHttpHeaders,
  pieces: ServerReply['pieces'],
  signal: AbortSignal,
): Promise<void> {
  for await (const piece of pieces) {
    if (!stream.headersSent) stream.respond(head, { waitForTrailers: true });
    if (!stream.write(piece, 'latin1')) await unlessStalled(stream, once(stream, 'drain', { signal }));
  }
  if (!stream.headersSent) throw new Error('an empty stream');
  end(stream, 'complete');
}

function unlessStalled<Result>(stream: ServerHttp2Stream, waiting: Promise<Result>): Promise<Result> {
  const timer = setTimeout(() => stream.destroy(new Error('stalled')), stallMs);
  return waiting.finally(() => clearTimeout(timer));
}
