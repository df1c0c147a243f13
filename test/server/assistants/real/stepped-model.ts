/** A model that a test steps by hand. It speaks the APIs of OpenAI, Anthropic and Gemini. */
import { EventEmitter, on, once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { price } from '../../../node/model-sharing/model-apis/mock-provider.ts';
import { type Json, type Output, replyWriters } from '../../../node/model-sharing/model-apis/replies.ts';

const tokens = { ...price, cacheRead: 0, cacheWrite: 0 };

export async function startSteppedModel() {
  const events = new EventEmitter();
  const requests = on(events, 'request');
  let reply: (output: Output) => void;

  const server = createServer(async (request, response) => {
    const path = request.url!.split('?')[0]!;
    const body = JSON.parse((await text(request)) || '{}');
    if (replyWriters[path] === undefined && !path.endsWith('streamGenerateContent')) {
      return void response.writeHead(404).end();
    }

    const send = (output: Output) => sendReply(response, path, body, output);
    // Requests without tools ask for titles and the like.
    if (body.tools?.length) events.emit('request', body, send);
    else send({ text: 'A title' });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');

  /** Waits for the next request. Returns its text, and that text without the results of tools. */
  async function next() {
    const [body, send] = (await requests.next()).value!;
    reply = send;
    const { tools: _, ...prompt } = body;
    const isResult = (value: Json) =>
      value?.role === 'tool' || value?.functionResponse || /^tool_result$|_call_output$/.test(value?.type);
    return {
      all: JSON.stringify(prompt),
      trusted: JSON.stringify(prompt, (_key, value) => (isResult(value) ? null : value)),
    };
  }

  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    next,
    endTurn: () => reply({ text: 'Done' }),
    call(tool: NonNullable<Output['tool']>) {
      reply({ tool });
      return next();
    },
  };
}

function sendReply(response: ServerResponse, path: string, body: Json, output: Output): void {
  const written = replyWriters[path]?.(body, output, tokens, '');
  const part = output.tool ? { functionCall: { name: output.tool.name, args: output.tool.input } } : output;
  const events: Json[] = written
    ? [...written.opening, ...written.content, ...written.closing]
    : [{ candidates: [{ content: { role: 'model', parts: [part] }, finishReason: 'STOP' }] }];

  response.writeHead(200, { 'content-type': 'text/event-stream' });
  for (const event of events) {
    if (event.type) response.write(`event: ${event.type}\n`);
    response.write(`data: ${typeof event === 'string' ? event : JSON.stringify(event)}\n\n`);
  }
  response.end();
}
