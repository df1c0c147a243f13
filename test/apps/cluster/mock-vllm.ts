/**
 * A program that behaves like `vllm serve`: it opens its port only when it has loaded, wants `VLLM_API_KEY`, and finishes its
 * open requests after SIGTERM. Usage: `node mock-vllm.ts PORT FOLDER`.
 *
 * FOLDER has its rules in `rules.json`, which it reads at each use. It appends what it does to `log.jsonl` there.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export interface MockRules {
  /** It keeps loading while this is set. */
  readonly isLoading?: boolean;
  readonly loadMs?: number;
  readonly replyMs?: number;
  /** It prints this and fails, instead of loading. */
  readonly error?: string;
}

export interface MockEntry {
  readonly kind: 'start' | 'request' | 'reply';
  readonly pid: number;
  readonly env?: NodeJS.ProcessEnv;
}

interface ChatRequest {
  readonly stream?: boolean;
  readonly response_format?: { readonly json_schema?: { readonly schema: { readonly properties: object } } };
}

const [port, folder] = process.argv.slice(2) as [string, string];
const model = 'mock-8b';
const usage = { prompt_tokens: 30, completion_tokens: 10, total_tokens: 40 };
const readRules = (): MockRules => JSON.parse(readFileSync(join(folder, 'rules.json'), 'utf8'));
const record = (entry: Omit<MockEntry, 'pid'>) =>
  appendFileSync(join(folder, 'log.jsonl'), `${JSON.stringify({ ...entry, pid: process.pid })}\n`);
let runningCount = 0;

async function chat(
  { stream, response_format: format }: ChatRequest,
  response: ServerResponse,
): Promise<void> {
  record({ kind: 'request' });
  runningCount += 1;
  await sleep(readRules().replyMs ?? 0);
  runningCount -= 1;
  if (response.closed) return;

  const [field] = Object.keys(format?.json_schema?.schema.properties ?? {});
  const message = { role: 'assistant', content: field ? JSON.stringify({ [field]: 'B' }) : 'It is B.' };
  const choice = { index: 0, finish_reason: 'stop' };
  record({ kind: 'reply' });

  if (!stream) return send(response, 200, { id: 'c', model, choices: [{ ...choice, message }], usage });
  const chunk = JSON.stringify({ id: 'c', model, choices: [{ ...choice, delta: message }], usage });
  response.writeHead(200, { 'content-type': 'text/event-stream' }).end(`data: ${chunk}\n\ndata: [DONE]\n\n`);
}

function send(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { url, headers } = request;
  if (url === '/metrics') return void response.end(`vllm:num_requests_running ${runningCount}\n`);
  if (!url?.startsWith('/v1/')) return send(response, 404, {});
  if (headers.authorization !== `Bearer ${process.env.VLLM_API_KEY}`) return send(response, 401, {});
  if (url === '/v1/chat/completions') return chat((await json(request)) as ChatRequest, response);
  send(response, 200, { data: [{ id: model, owned_by: 'vllm', max_model_len: 32_768 }] });
}

record({ kind: 'start', env: process.env });
console.log('Loading weights');
if (readRules().error !== undefined) {
  console.error(readRules().error);
  process.exit(1);
}
await sleep(readRules().loadMs ?? 0);
while (readRules().isLoading) await sleep(200);

const server = createServer((request, response) => serve(request, response).catch(() => response.destroy()));
server.listen(Number(port), '127.0.0.1');
process.on('SIGTERM', () => {
  server.close(() => process.exit());
  setInterval(() => server.closeIdleConnections(), 20);
});
