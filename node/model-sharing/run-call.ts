/** Runs a call that has its slot: reads the prompt, calls the LLM server, and relays the answer. */

import { once } from 'node:events';
import type { OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { isDeepStrictEqual } from 'node:util';
import { unseenTokensPerSecond } from '../../protocol/budget/grants.ts';
import { apiOf, parseJson, pickReplyHeaders, type RequestFields } from '../../protocol/models/apis/index.ts';
import type { TokenCounts } from '../../protocol/models/model-prices.ts';
import type { InferenceRoute, ModelFacts, ModelServer } from '../../protocol/models/shared-models.ts';
import type { Allowance } from './allowance.ts';
import { readPauseMs } from './forwarded-reply.ts';
import { type InferenceRequest, parseRequest, readRequest } from './inference-request.ts';
import type { OnRefused } from './pacer.ts';
import { end, isOpen, refuse } from './replies.ts';
import { type Post, readAnswer } from './upstream.ts';
import { type CallHead, readAll, requestBytesMax, wireHeaders } from './wire.ts';

export interface Call {
  readonly stream: ServerHttp2Stream;
  readonly route: InferenceRoute;
  readonly head: CallHead;
  readonly server: ModelServer;
  readonly model: ModelFacts;
  readonly allowance: Allowance;
  readonly signal: AbortSignal;
  readonly post: Post;
  /** The fields that the model has refused in earlier calls. */
  readonly refusedFields: Set<string>;
  /** Stores the call's reservation, if it has a budget. */
  readonly onSending: () => void;
  readonly onLimited: OnRefused;
  /** What it has used so far. It is absent until the LLM server is called, and after a rate limit. */
  used?: TokenCounts;
  isComplete?: boolean;
  /** The time until the LLM server began its reply. */
  replyMs?: number;
}

/** How far the call to the LLM server has come. */
interface Outcome {
  readonly startedAtMs: number;
  status?: number;
  answer?: ReturnType<typeof readAnswer>;
  /** The server's connection failed while the caller was still there. */
  isBroken?: boolean;
  isLimited?: boolean;
}

/** A caller that neither sends its prompt nor reads its answer for this long loses its slot. */
const stallMs = 120_000;

export async function runCall(call: Call): Promise<void> {
  const { stream, route, head, model, signal } = call;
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

  const outcome: Outcome = { startedAtMs: Date.now() };
  try {
    const { response, answer, isLimited } = await callServer(call, request, fields);
    const status = response.statusCode!;
    call.replyMs = Date.now() - outcome.startedAtMs;
    outcome.status = status;
    outcome.answer = answer;
    outcome.isLimited = isLimited;
    if (isLimited) call.onLimited(Date.now(), readPauseMs(response.headers));
    // The reply to a wrong key often quotes a part of it.
    if ([401, 403].includes(status) || (status >= 300 && status < 400)) {
      response.destroy();
      return refuse(
        stream,
        api,
        502,
        'AMP-2704',
        `The server of ${model.name} answered ${status}. Its owner must check its key and URL.`,
      );
    }
    const paced = isLimited && { [wireHeaders.paced]: 1 };
    const headers = { ':status': status, ...pickReplyHeaders(api, response.headers), ...paced };
    await relay(stream, headers, answer.pieces, signal);
  } catch (error) {
    outcome.isBroken = isOpen(stream);
    const reason = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
    if (stream.headersSent) {
      end(stream, encodeURIComponent(`its server stopped answering (${reason})`));
    } else {
      refuse(stream, api, 502, 'AMP-2704', `The server of ${model.name} does not answer (${reason}).`, {
        [wireHeaders.down]: reason === 'ECONNRESET' ? 'ended' : 1,
      });
    }
  } finally {
    const { isEnded = false, fault } = outcome.answer?.completion ?? {};
    call.isComplete = isEnded && fault === undefined && outcome.status! < 300;
    if (request.kind !== 'count' && !outcome.isLimited) call.used = countUsed(call, request, outcome);
  }
}

function isAnnounced(request: InferenceRequest, { demand }: CallHead): boolean {
  return isDeepStrictEqual(request.demand, demand);
}

/** Sends the request, and again as long as its API can adapt it to the server's refusal. */
async function callServer(call: Call, request: InferenceRequest, fields: RequestFields) {
  const { route, server, model, allowance, refusedFields, signal } = call;
  const sent = { ...fields, model: model.name };
  const prepared = request.api.prepare(sent, {
    route,
    provider: model.api,
    outputMax: allowance.outputMax,
    refusedFields,
  });

  for (;;) {
    const response = await call.post(server, request, JSON.stringify(sent), signal);
    const status = response.statusCode!;
    const refusal = [400, 422, 429].includes(status) ? await readAll(response, requestBytesMax) : undefined;
    if (refusal !== undefined && status !== 429 && prepared.adapt?.(String(refusal))) continue;

    const isLimited =
      status === 429 && response.headers['x-should-retry'] !== 'false' && !lacksCredit(refusal!);
    return { response, isLimited, answer: readAnswer(response, server, request.api, prepared, refusal) };
  }
}

/** OpenAI answers an account without credit with a 429 too, and waiting does not help that. */
function lacksCredit(refusal: Buffer): boolean {
  const { code, type } = Object(Object(parseJson(String(refusal))).error);
  return code === 'insufficient_quota' || type === 'insufficient_quota';
}

/** The usage that the server has stated, or else an estimate. A server that fails is paid only for what it has sent. */
function countUsed(
  { allowance }: Call,
  { demand, isStream }: InferenceRequest,
  { startedAtMs, status = 0, answer, isBroken }: Outcome,
): TokenCounts {
  const { usage, isUsagePartial, fault, contentCount = 0 } = answer?.completion ?? {};
  if (usage !== undefined && !isUsagePartial) return usage;

  const hasFailed = isBroken === true || fault !== undefined || status >= 300;
  if (hasFailed && contentCount === 0) return usage ?? { input: 0, output: 0 };

  const unseen = isStream ? 0 : ((Date.now() - startedAtMs) / 1_000) * unseenTokensPerSecond;
  const written = Math.ceil(answer?.estimateOutput() || unseen) * Math.sign(demand.answers);
  const output = allowance.outputMax === undefined ? written : Math.min(written, allowance.output);
  return { input: hasFailed ? 0 : demand.input, ...usage, output };
}

/** The head waits for the first piece, because until then the call can still move to another server. */
async function relay(
  stream: ServerHttp2Stream,
  head: OutgoingHttpHeaders,
  pieces: AsyncIterable<string>,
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
