/** The whole web back end: it serves the page, and passes each request on to the node with the user's id. */
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { buildSync } from 'esbuild';

const { NODE_URL = 'http://127.0.0.1:7700', WEB_TOKEN, PORT = '8080' } = process.env;
const page = readFileSync(`${import.meta.dirname}/page.html`);
const entryPoints = [`${import.meta.dirname}/page.ts`];
const script = buildSync({ entryPoints, bundle: true, format: 'esm', write: false }).outputFiles[0]!.text;

/** A cookie stands in for your login. Never take the user from the browser's word in a real product. */
const readUser = ({ headers }: IncomingMessage) => /(?:^|;\s*)user=([^;]+)/.exec(headers.cookie ?? '')?.[1];

async function serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const { pathname, searchParams } = new URL(request.url!, NODE_URL);
  if (pathname === '/page.js') {
    return response.writeHead(200, { 'content-type': 'text/javascript' }).end(script);
  }
  if (pathname !== '/chat') return response.writeHead(200, { 'content-type': 'text/html' }).end(page);

  const user = readUser(request);
  if (user === undefined) return response.writeHead(401).end('Log in first.');

  // When the browser leaves, so does this request, which stops the turn.
  const left = new AbortController();
  response.once('close', () => left.abort());

  const isStop = request.method === 'DELETE';
  const path = isStop ? `chat/calls/${encodeURIComponent(searchParams.get('message') ?? '')}` : 'chat';
  const query = new URLSearchParams({
    protocol: 'ag-ui',
    user: decodeURIComponent(user),
    ...(isStop && { key: searchParams.get('thread') ?? '' }),
  });
  const reply = await fetch(`${NODE_URL}/skills/${path}?${query}`, {
    method: isStop ? 'DELETE' : 'POST',
    headers: { authorization: `Bearer ${WEB_TOKEN}` },
    body: isStop ? null : await text(request),
    signal: left.signal,
  });
  // Without the second header, nginx holds the events back until the run ends.
  response.writeHead(reply.status, {
    'content-type': reply.headers.get('content-type') ?? 'text/plain',
    'x-accel-buffering': 'no',
  });
  return pipeline(reply.body ?? [], response);
}

createServer((request, response) => {
  serve(request, response).catch((error: Error) => {
    if (!response.destroyed) console.error(error);
    response.destroy();
  });
}).listen(Number(PORT), '127.0.0.1', () => console.log(`The desk is at http://127.0.0.1:${PORT}/?user=ada`));
