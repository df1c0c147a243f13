/** A vLLM server that answers each prompt with 500 tokens. As in a real engine, one step gives every stream its next token. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endings } from '../parties.ts';

export const model = 'mock-8b';
/** The model of a server without gauges. */
export const plainModel = 'plain-8b';
export const tokenCount = 500;

const head = { id: 'chatcmpl-0123456789abcdef0123456789abcdef', created: 1, model };
const usage = { prompt_tokens: 500, completion_tokens: tokenCount, total_tokens: 500 + tokenCount };
const writeEvent = (fields: object) =>
  `data: ${JSON.stringify({ ...head, object: 'chat.completion.chunk', ...fields })}\n\n`;
const writeDelta = (delta: object, reason: string | null) =>
  writeEvent({ choices: [{ index: 0, delta, finish_reason: reason }] });

/** LiteLLM ends a stream that repeats one token. */
const tokens = ['tok ', 'tok,'].map((content) => writeDelta({ content }, null));
const streamEnd = `${tokens[1]}${writeDelta({}, 'stop')}${writeEvent({ choices: [], usage })}data: [DONE]\n\n`;

/** Resolves with its origin. */
export async function startMockServer(endings: Endings, tokenMs: number, name = model): Promise<string> {
  const tokensLeft = new Map<ServerResponse, number>();
  let replyCount = 0;
  let wholeCount = 0;
  let writtenCount = 0;

  function step(): void {
    writtenCount += tokensLeft.size;
    for (const [response, count] of tokensLeft) {
      if (count > 1) {
        tokensLeft.set(response, count - 1);
        response.write(tokens[count % 2]);
      } else {
        tokensLeft.delete(response);
        response.end(streamEnd);
      }
    }
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const reply = (body: object) =>
      response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
    if (request.url === '/health') return reply({});
    if (request.url === '/v1/models') return reply({ data: [{ id: name, max_model_len: 131_072 }] });
    if (request.url === '/metrics' && name === model) {
      const running = `vllm:num_requests_running ${tokensLeft.size + wholeCount}`;
      return response.end(`${running}\nvllm:generation_tokens_total ${writtenCount}\n`);
    }
    if (request.url !== '/v1/chat/completions') return response.writeHead(404).end('{}');

    const { stream } = (await json(request)) as { stream?: boolean };
    if (stream) {
      return tokensLeft.set(response.writeHead(200, { 'content-type': 'text/event-stream' }), tokenCount);
    }

    const message = { role: 'assistant', content: `${++replyCount} ${'tok '.repeat(tokenCount)}` };
    const choices = [{ index: 0, message, finish_reason: 'stop' }];
    wholeCount += 1;
    await sleep(tokenMs);
    wholeCount -= 1;
    writtenCount += tokenCount;
    return reply({ ...head, object: 'chat.completion', choices, usage });
  }

  const timer = setInterval(step, tokenMs);
  const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) =>
    serve(request, response).catch(() => response.destroy()),
  );
  endings.push(() => {
    clearInterval(timer);
    server.close().closeAllConnections();
  });

  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
