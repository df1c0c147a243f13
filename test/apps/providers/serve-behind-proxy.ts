/**
 * `node serve-behind-proxy.ts FOLDER`, in a network namespace without a route: a proxy at port 3128 that leads every host
 * name to the strict mocks. It reads `key.pem` and `cert.pem` in FOLDER, and appends each call to `calls.jsonl`.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer as createProxy } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createAnthropicApi } from './strict-anthropic.ts';
import { createGeminiApi } from './strict-gemini.ts';
import { createChatApi } from './strict-openai.ts';

const folder = process.argv[2]!;
const openApis = () => ({
  'api.openai.com/v1': createChatApi('openai'),
  'api.anthropic.com/v1': createAnthropicApi(),
  'generativelanguage.googleapis.com/v1beta/openai': createChatApi('gemini'),
  'generativelanguage.googleapis.com/v1beta': createGeminiApi(),
});
let apis = openApis();
// Empties the prompt caches.
process.on('SIGHUP', () => {
  apis = openApis();
});

const [key, cert] = ['key.pem', 'cert.pem'].map((file) => readFileSync(join(folder, file)));
const server = createServer({ key, cert }, async (request, response) => {
  const { url: path = '', headers, method } = request;
  const sent = await text(request);
  const api = Object.entries(apis).find(([base]) => `${headers.host}${path}`.startsWith(base))?.[1];
  const reply = api?.({ path, headers, body: JSON.parse(sent || '{}') }) ?? { status: 404, json: {} };
  if (method === 'POST') {
    appendFileSync(join(folder, 'calls.jsonl'), `${JSON.stringify({ ...reply, events: undefined, sent })}\n`);
  }
  if ('status' in reply) {
    return void response
      .writeHead(reply.status, { 'content-type': 'application/json' })
      .end(JSON.stringify(reply.json));
  }
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  response.end(reply.events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
});
createProxy()
  .on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 Connection Established\r\n\r\n');
    server.emit('connection', socket);
  })
  .listen(3128, '127.0.0.1', () => process.stdout.write('ready\n'));
