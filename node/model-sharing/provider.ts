/** The serving side of a shared model: admits a call, waits for a slot and for budget, and relays the answer. */
import { once } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../protocol/brand.ts';
import type { ErrorCode } from '../../protocol/errors.ts';
import { credentialSchema, type Identity, isInAudience } from '../../protocol/privacy/index.ts';
import {
  type InferenceRoute,
  inferenceRoutes,
  type ModelFacts,
  type ModelServer,
  maxTokensRefusal,
} from '../../protocol/shared-models.ts';
import type { ModelService } from '../llm-scheduler/index.ts';
import type { CallerIdentities } from './callers.ts';
import {
  askForUsage,
  findForbiddenField,
  limitAnswer,
  measureDemand,
  parseRequest,
} from './inference-request.ts';
import type { Allowance, Ledger, TokenCounts } from './ledger.ts';
import type { OnRequest } from './tunnel.ts';
import { post, readAnswer } from './upstream.ts';
import {
  type CallHead,
  decodeHead,
  parseJson,
  readAll,
  requestBytesMax,
  statusPath,
  toErrorBody,
  wireHeaders,
} from './wire.ts';

export interface ProviderComponents {
  /** By the DID of the agent that announces them. */
  readonly servers: ReadonlyMap<string, ModelServer>;
  readonly scheduler: ModelService;
  readonly identities: CallerIdentities;
  ledgerOf(server: ModelServer): Ledger;
  nameOf(node: string): string;
}

interface Call {
  readonly stream: ServerHttp2Stream;
  readonly route: InferenceRoute;
  readonly head: CallHead;
  readonly server: ModelServer;
  readonly model: ModelFacts;
  readonly allowance: Allowance;
  readonly signal: AbortSignal;
  /** The models that have refused `max_tokens`, by their server's URL and their name. */
  readonly refusingMaxTokens: Set<string>;
  /** What it has used so far. It is absent until the LLM server is called. */
  used?: TokenCounts;
  isComplete?: boolean;
}

/** A caller that neither sends its prompt nor reads its answer for this long loses its slot. */
const stallMs = 120_000;
/** A cancelled answer that was not streamed is charged at this rate. */
const unseenTokensPerSecond = 100;

const mayCall = (server: ModelServer, identity: Identity) =>
  identity.limits === undefined && isInAudience(server, identity);

export function createProvider(parts: ProviderComponents): OnRequest {
  const { servers, scheduler, identities } = parts;
  const refusingMaxTokens = new Set<string>();

  /** Returns the call's server and caller, or refuses it. */
  function admit(stream: ServerHttp2Stream, head: CallHead, from: NodeId) {
    const server = servers.get(head.server);
    const model = server?.models.find(({ name }) => name === head.model);
    if (server?.isHosted !== head.isHosted || model === undefined)
      return refuse(stream, 404, 'AMP-2701', `The model ${head.model} is no longer shared here.`);
    const identity = identities.verify(head.credential, from);
    if (identity === undefined || !mayCall(server, identity))
      return refuse(stream, 403, 'AMP-2702', `The model ${head.model} is not shared with you.`);
    // A node can make any number of keys, so those of no known person share its budget.
    return { server, model, lane: identity.person ?? identity.signer!, caller: identity.person ?? from };
  }

  /** Each server's load. Its audience also learns what is left of the budgets. */
  function readStatus(headers: IncomingHttpHeaders, from: NodeId) {
    const given = parseJson(Buffer.from(String(headers[wireHeaders.credential]), 'base64url'));
    const credential = credentialSchema.safeParse(given).data;
    const identity = credential && identities.verify(credential, from);
    const all = [...servers].map(([agent, server]) => {
      const budgets =
        identity && server.budget && mayCall(server, identity)
          ? parts.ledgerOf(server).readBudgets(server, identity.person ?? from)
          : undefined;
      return [agent, { ...scheduler.loadOf(server.url), budgets }];
    });
    return Object.fromEntries(all);
  }

  async function serve(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, from: NodeId): Promise<void> {
    if (headers[':path'] === statusPath)
      return respond(stream, 200, JSON.stringify(readStatus(headers, from)));
    const route = inferenceRoutes.find((one) => one === headers[':path']);
    const head = decodeHead(headers);
    if (route === undefined || head === undefined)
      return refuse(stream, 400, 'AMP-1502', 'The call is invalid.');
    const admitted = admit(stream, head, from);
    if (admitted === undefined) return;
    const { server, model, caller, lane } = admitted;
    const ledger = parts.ledgerOf(server);
    const allow = () => ledger.allow(server, caller, model, head.demand);
    const isRefused = (verdict: ReturnType<typeof allow>): verdict is { usedUp: string } => {
      if (verdict === 'wait' || !('usedUp' in verdict)) return false;
      refuse(stream, 429, 'AMP-2703', verdict.usedUp, { 'x-should-retry': 'false' });
      return true;
    };
    if (isRefused(allow())) return;

    const closed = new AbortController();
    const granted = Promise.withResolvers<Allowance | undefined>();
    let settle: ReturnType<Ledger['reserve']> | undefined;
    stream.once('close', () => {
      closed.abort();
      granted.resolve(undefined);
    });
    const slot = scheduler.acquire(server.url, {
      agent: lane,
      priority: head.isBackground ? 'idle' : 'normal',
      canStart: () => allow() !== 'wait',
      grant() {
        const verdict = allow();
        // The audience may have changed while the call waited.
        if (isRefused(verdict) || admit(stream, head, from) === undefined) return granted.resolve(undefined);
        settle = ledger.reserve(caller, model, verdict as Allowance);
        granted.resolve(verdict as Allowance);
      },
    });
    let call: Call | undefined;
    try {
      if (settle === undefined) inform(stream, 102, server);
      const allowance = await granted.promise;
      if (allowance === undefined || closed.signal.aborted) return;
      inform(stream, 100, server);
      call = { stream, route, head, server, model, allowance, signal: closed.signal, refusingMaxTokens };
      await run(call, ledger);
    } finally {
      const { used, isComplete } = call ?? {};
      const cost = settle?.(used) ?? 0;
      const tokens = used && { tokens: used.input + used.output, written: used.output };
      slot.end(
        tokens && { ...tokens, model: model.name, cost, isFailed: !isComplete, name: parts.nameOf(caller) },
      );
    }
  }

  function inform(stream: ServerHttp2Stream, status: 100 | 102, { url }: ModelServer): void {
    const { running, waiting } = scheduler.loadOf(url);
    if (isOpen(stream))
      stream.additionalHeaders({ ':status': status, [wireHeaders.load]: running + waiting });
  }

  return (stream, headers, from) => {
    // A reset is how a caller cancels, and `close` follows.
    stream.on('error', () => undefined);
    serve(stream, headers, from).catch((error: Error) => stream.destroy(error));
  };
}

async function run(call: Call, ledger: Ledger): Promise<void> {
  const { stream, route, head, server, model, allowance, signal } = call;
  const body = await unlessStalled(
    stream,
    readAll(stream.iterator({ destroyOnReturn: false }), requestBytesMax),
  );
  // The caller took another server's slot.
  if (!isOpen(stream) || body.length === 0) return void stream.close();
  const fields = parseRequest(body);
  if (fields === undefined || !isDeepStrictEqual(measureDemand(route, body, fields), head.demand))
    return refuse(stream, 400, 'AMP-1502', 'The request is not the one that was announced.');
  const forbidden = findForbiddenField(fields);
  if (forbidden !== undefined) return refuse(stream, 400, 'AMP-1502', forbidden);
  fields.model = model.name;
  const modelKey = `${server.url} ${model.name}`;
  // OpenAI's own API takes the newer name for every model, which spares the first refusal.
  const takesNewerName = model.api === 'openai' || call.refusingMaxTokens.has(modelKey);
  limitAnswer(route, fields, takesNewerName, allowance.outputMax);
  if (server.budget !== undefined) ledger.flush();

  const { stream_options } = fields;
  const hidesUsage = askForUsage(route, fields);
  const startedAtMs = Date.now();
  let answer: ReturnType<typeof readAnswer> | undefined;
  let status = 0;
  try {
    let response = await post(server, route, JSON.stringify(fields), signal);
    let refusal: Buffer | undefined;
    while ([400, 422].includes(response.statusCode!)) {
      refusal = await readAll(response, requestBytesMax);
      if ('max_tokens' in fields && route === '/chat/completions' && maxTokensRefusal.test(String(refusal))) {
        call.refusingMaxTokens.add(modelKey);
        limitAnswer(route, fields, true, allowance.outputMax);
      } else if (hidesUsage && fields.stream_options !== stream_options) {
        // Some servers do not know `stream_options`.
        fields.stream_options = stream_options;
      } else break;
      [response, refusal] = [await post(server, route, JSON.stringify(fields), signal), undefined];
    }
    status = response.statusCode!;
    // The reply to a wrong key often quotes a part of it.
    if ([401, 403].includes(status) || (status >= 300 && status < 400)) {
      response.destroy();
      return refuse(
        stream,
        502,
        'AMP-2704',
        `The server of ${model.name} answered ${status}. Its owner must check its key and URL.`,
      );
    }
    answer = readAnswer(response, server, hidesUsage, refusal);
    const { 'content-type': type, 'retry-after': retryAfter } = response.headers;
    await relay(
      stream,
      { ':status': status, 'content-type': type, 'retry-after': retryAfter },
      answer.pieces,
      signal,
    );
    call.isComplete = status < 300;
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
    if (stream.headersSent) end(stream, encodeURIComponent(`its server stopped answering (${reason})`));
    else
      refuse(stream, 502, 'AMP-2704', `The server of ${model.name} does not answer (${reason}).`, {
        [wireHeaders.down]: 1,
      });
  } finally {
    const unseen = fields.stream === true ? 0 : ((Date.now() - startedAtMs) / 1_000) * unseenTokensPerSecond;
    const written = Math.ceil(answer?.seen.estimate || unseen) * Math.sign(head.demand.answers);
    const output = server.budget === undefined ? written : Math.min(written, allowance.output);
    const isCharged = status === 0 ? signal.aborted : status < 300;
    const { usage, isPartial } = answer?.seen ?? {};
    call.used =
      (usage && isPartial ? { ...usage, output } : usage) ??
      (isCharged ? { input: head.demand.input, output } : { input: 0, output: 0 });
  }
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

const isOpen = (stream: ServerHttp2Stream) => !stream.closed && !stream.destroyed;

function end(stream: ServerHttp2Stream, how: string, text = ''): void {
  if (!isOpen(stream)) return;
  stream.once('wantTrailers', () => isOpen(stream) && stream.sendTrailers({ [wireHeaders.end]: how }));
  stream.end(text);
}

function respond(
  stream: ServerHttp2Stream,
  status: number,
  json: string,
  more?: OutgoingHttpHeaders,
): undefined {
  if (!isOpen(stream) || stream.headersSent) return;
  stream.respond(
    { ':status': status, 'content-type': 'application/json', ...more },
    { waitForTrailers: true },
  );
  end(stream, 'complete', json);
}

function refuse(
  stream: ServerHttp2Stream,
  status: number,
  code: ErrorCode,
  why: string,
  more?: OutgoingHttpHeaders,
) {
  return respond(stream, status, JSON.stringify(toErrorBody(status, code, why)), more);
}
