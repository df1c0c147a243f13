/** One account at a provider with all three APIs. It fails as a test tells it, and bills the usage that it has stated. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type Json, type Output, type Reply, replyWriters, type Tokens } from './replies.ts';

export const price: Tokens = {
  in: 3,
  out: 15,
  cacheRead: 0.3,
  cacheWrite: 3.75,
  cacheWriteLong: 6,
  reasoning: 20,
};
const tokens: Tokens = {
  in: 100,
  out: 40,
  cacheRead: 20_000,
  cacheWrite: 700,
  cacheWriteLong: 300,
  reasoning: 200,
};
const costOf = (...kinds: (keyof Tokens)[]) =>
  kinds.reduce((sum, kind) => sum + tokens[kind] * price[kind], 0) / 1e6;
const inputCost = costOf('in', 'cacheRead', 'cacheWrite', 'cacheWriteLong');
export const callCost = inputCost + costOf('out', 'reasoning');

export const streamPoints = ['headers', 'opening', 'first content', 'all content'] as const;

export interface Step extends Output {
  readonly status?: number;
  readonly retryAfter?: number;
  /** `reset` destroys the connection, and `end` closes the reply as if it were complete. */
  readonly fault?: 'error' | 'reset' | 'end' | 'silence';
  readonly after?: (typeof streamPoints)[number];
}

export interface ProviderCall {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Json;
}

export type MockProvider = Awaited<ReturnType<typeof startMockProvider>>;

export async function startMockProvider(models: readonly string[]) {
  const account = randomUUID();
  const server = createServer(async (request, response) => {
    const path = request.url!.split('?')[0]!;
    const send = (status: number, body: object) => void response.writeHead(status).end(JSON.stringify(body));
    const refuse = (status: number, code: string) =>
      send(status, { type: 'error', error: { type: code, code, message: code } });
    response.setHeaders(
      new Headers({ 'content-type': 'application/json', 'request-id': 'req_1', 'x-request-id': 'req_1' }),
    );
    if (path === '/v1/models') return send(200, { data: models.map((id) => ({ id })) });
    if (request.method !== 'POST') return refuse(404, 'not_found_error');

    const sent = await text(request);
    const call = { path, headers: request.headers, body: JSON.parse(sent) };
    provider.calls.push(call);
    if (path === '/v1/messages' && call.body.context_management && !call.headers['anthropic-beta']) {
      return refuse(400, 'missing_beta');
    }
    if (new RegExp(`sealed:(?!${account})`).test(sent)) return refuse(400, 'invalid_encrypted_content');
    if (path.endsWith('_tokens')) return send(200, { input_tokens: 7 });

    const step = provider.decide(call);
    if (step.retryAfter !== undefined) response.setHeader('retry-after', step.retryAfter);
    if (step.status !== undefined) return refuse(step.status, `error_${step.status}`);

    const reply = replyWriters[path]!(call.body, step, tokens, `sealed:${account}:${randomUUID()}`);
    if (step.fault === undefined) {
      provider.bill += callCost;
    } else if (path === '/v1/messages' && call.body.stream && step.after !== 'headers') {
      provider.bill += inputCost;
    }
    sendReply(response, call.body.stream === true, reply, step);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');

  const provider = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    calls: [] as ProviderCall[],
    bill: 0,
    decide: (_call: ProviderCall): Step => ({ text: 'Green tea' }),
    stop: () => server.close().closeAllConnections(),
  };
  return provider;
}

function sendReply(response: ServerResponse, isStream: boolean, reply: Reply, step: Step): void {
  if (isStream) response.setHeader('content-type', 'text/event-stream');
  response.flushHeaders();

  if (isStream) for (const event of listEvents(reply, step)) response.write(toEvent(event));
  else if (step.fault === undefined) response.write(JSON.stringify(reply.whole));
  else if (step.fault === 'error') response.write(JSON.stringify(reply.error.response ?? reply.error));

  // The client gets time to read what was sent.
  if (step.fault === 'reset') setTimeout(() => response.destroy(), 30);
  else if (step.fault !== 'silence') response.end();
}

function listEvents({ opening, content, closing, error }: Reply, { fault, after = 'opening' }: Step): Json[] {
  if (fault === undefined) return [...opening, ...content, ...closing];
  const sent = {
    headers: [],
    opening,
    'first content': [...opening, content[0]],
    'all content': [...opening, ...content],
  };
  return [...sent[after], ...(fault === 'error' ? [error] : [])];
}

function toEvent(event: Json): string {
  const name = event.type === undefined ? '' : `event: ${event.type}\n`;
  return `${name}data: ${typeof event === 'string' ? event : JSON.stringify(event)}\n\n`;
}
