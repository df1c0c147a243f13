/** Calls an LLM server, and reads its answer: whole events only, with its usage, and without the owner's key. */
import { Agent as HttpAgent, type IncomingMessage, request as requestHttp } from 'node:http';
import type { ModelServer } from '../../protocol/shared-models.ts';
import { mayUseProxy } from '../adapters/proxy-fetch.ts';
import type { TokenCounts } from './ledger.ts';
import { parseJson, readAll } from './wire.ts';

/** The size limit of an answer that is not streamed, and of one event. */
const answerBytesMax = 128 * 2 ** 20;
/** Shorter values are placeholders such as "ollama". */
const secretLengthMin = 8;
const agentOptions = { keepAlive: true, timeout: 4_000 };

const agents: { http?: HttpAgent; https?: HttpAgent; proxy?: HttpAgent } = {};

/** It has no timeout, because a slow server may read a prompt for an hour. The caller's `signal` ends the call. */
export async function post(
  server: ModelServer,
  route: string,
  body: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const https = server.url.startsWith('https:') ? await import('node:https') : undefined;
  const way = mayUseProxy(server.url) ? 'proxy' : 'https';
  if (https === undefined) agents.http ??= new HttpAgent(agentOptions);
  else
    agents[way] ??= new https.Agent({ ...agentOptions, ...(way === 'proxy' && { proxyEnv: process.env }) });
  const agent = agents[https === undefined ? 'http' : way];
  const headers = { ...server.headers, 'content-type': 'application/json', 'accept-encoding': 'identity' };
  return new Promise((resolve, reject) => {
    let isAnswered = false;
    const sent = (https?.request ?? requestHttp)(`${server.url}${route}`, {
      method: 'POST',
      headers,
      agent,
      signal,
    });
    sent.once('response', (response) => {
      isAnswered = true;
      resolve(response);
    });
    sent.on('error', (error: NodeJS.ErrnoException) => {
      // The server closed an idle connection just as it was used again.
      if (!isAnswered && sent.reusedSocket && error.code === 'ECONNRESET')
        resolve(post(server, route, body, signal));
      else reject(error);
    });
    sent.end(body);
  });
}

/** Texts are Latin-1, which keeps every byte as it is. `read` is the body, if the caller has read it already. */
export function readAnswer(
  response: IncomingMessage,
  { headers }: ModelServer,
  hidesUsage: boolean,
  read?: Buffer,
) {
  const secrets = Object.entries(headers)
    .flatMap(([name, value]) => (name === 'anthropic-version' ? [] : value))
    .map((value) => value.replace(/^Bearer /, ''))
    .filter((value) => value.length >= secretLengthMin);
  const hide = (text: string) => secrets.reduce((rest, secret) => rest.replaceAll(secret, '***'), text);
  const isStream =
    read === undefined && response.headers['content-type']?.startsWith('text/event-stream') === true;
  const seen: { usage?: TokenCounts | undefined; isPartial?: boolean; estimate: number } = { estimate: 0 };

  /** Returns false for an event that has nothing but a usage that the caller did not ask for. */
  function readUsage(json: string): boolean {
    const event = Object(parseJson(json));
    const usage = Object(event.usage ?? event.response?.usage ?? event.message?.usage);
    // Anthropic counts cached tokens apart, and may state the input only in its first event.
    const cached = (usage.cache_read_input_tokens ?? 0) + (usage.cache_creation_input_tokens ?? 0);
    const stated =
      usage.prompt_tokens ?? (usage.input_tokens === undefined ? undefined : usage.input_tokens + cached);
    const input = stated ?? seen.usage?.input;
    const written = usage.completion_tokens ?? usage.output_tokens ?? 0;
    // Gemini counts reasoning only in the total.
    const output = Math.max(written, (usage.total_tokens ?? 0) - input);
    if ([input, output].every((count) => Number.isSafeInteger(count) && count >= 0) && input + output > 0)
      seen.usage = { input, output };
    // The first event of a stream does not know the length of the answer.
    seen.isPartial = event.type === 'message_start';
    return !(hidesUsage && event.choices?.length === 0 && event.usage);
  }

  async function* readEvents(): AsyncGenerator<string> {
    let rest = '';
    for await (const chunk of response.setEncoding('latin1') as AsyncIterable<string>) {
      rest += chunk;
      if (rest.length > answerBytesMax) throw new Error('an event is too large');
      if (!chunk.includes('\n')) continue;
      const events = rest.split(/(?<=\n\r?\n)/);
      rest = /\n\r?\n$/.test(rest.slice(-3)) ? '' : events.pop()!;
      seen.estimate += events.length;
      const kept = events.filter(
        (event) => !/"usage":\s*\{/.test(event) || readUsage(event.slice(event.indexOf('data:') + 5)),
      );
      if (kept.length > 0) yield hide(kept.join(''));
    }
    if (rest !== '') yield hide(rest);
  }

  async function* readWhole(): AsyncGenerator<string> {
    const text = (read ?? (await readAll(response, answerBytesMax))).toString('latin1');
    seen.estimate = Math.ceil(text.length / 4);
    readUsage(text);
    yield hide(text);
  }

  return { pieces: isStream ? readEvents() : readWhole(), seen };
}
