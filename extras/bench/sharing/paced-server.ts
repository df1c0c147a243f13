/** A mock LLM server that streams `max_tokens` tokens at a fixed rate, and a client that times its stream. */
import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export async function startPacedServer(model: string, tokenMs: number, token = 'word ') {
  const state = { runningCount: 0 };
  const server = createServer(async (incoming, response) => {
    if (incoming.url === '/v1/models') return void response.end(JSON.stringify({ data: [{ id: model }] }));
    if (incoming.method !== 'POST') return void response.writeHead(404).end();
    const { max_tokens: count } = (await json(incoming)) as { max_tokens: number };
    const head = { id: 'chatcmpl-1', object: 'chat.completion.chunk', created: 1, model };
    const eventOf = (choice: object) =>
      `data: ${JSON.stringify({ ...head, choices: [{ index: 0, ...choice }] })}\n\n`;
    // LiteLLM ends a stream whose chunks are all the same.
    const pieceOf = (at: number) =>
      eventOf({ delta: { role: 'assistant', content: `${token}${at}` }, finish_reason: null });
    const startedAtMs = performance.now();
    const closed = once(response, 'close');
    state.runningCount += 1;
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    for (let at = 0; at < count && !response.closed; at += 1) {
      if (!response.write(pieceOf(at))) await Promise.race([once(response, 'drain'), closed]);
      const waitMs = startedAtMs + (at + 1) * tokenMs - performance.now();
      if (waitMs > 0) await sleep(waitMs);
    }
    state.runningCount -= 1;
    response.end(`${eventOf({ delta: {}, finish_reason: 'stop' })}data: [DONE]\n\n`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  return { url, state, stop: () => server.close().closeAllConnections() };
}

export interface Target {
  readonly url: string;
  readonly key: string;
}

const agent = new Agent({ keepAlive: true, timeout: 2_000 });
let callCount = 0;

export async function openStream(
  { url, key }: Target,
  model: string,
  tokens: number,
  history: readonly object[] = [],
): Promise<IncomingMessage> {
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' };
  const messages = [{ role: 'user', content: `Question ${++callCount}` }, ...history];
  const sent = request(`${url}/chat/completions`, { method: 'POST', headers, agent });
  sent.end(JSON.stringify({ model, messages, stream: true, max_tokens: tokens }));
  return (await once(sent, 'response'))[0];
}

/** Returns the time to the first token. @throws Error unless every token arrives */
export async function timeStream(
  target: Target,
  model: string,
  tokens: number,
  history?: readonly object[],
): Promise<number> {
  const startedAtMs = performance.now();
  let [text, firstMs] = ['', 0];
  for await (const chunk of (await openStream(target, model, tokens, history)).setEncoding('utf8')) {
    text += chunk;
    if (firstMs === 0 && text.includes('word ')) firstMs = performance.now() - startedAtMs;
  }
  if (text.split('word ').length - 1 !== tokens || !text.includes('[DONE]'))
    throw new Error(`A stream of ${target.url} is incomplete: ${text.slice(-200)}`);
  return firstMs;
}

export const closeConnections = () => agent.destroy();
