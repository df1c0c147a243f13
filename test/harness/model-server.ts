/**
 * A scripted model server: speaks the chat completions that Ollama, vLLM, llama.cpp and hosted models speak, on loopback
 * only. The name of the model chooses how it behaves, so one server stands in for good, slow and broken models at once.
 * From a command line: `node test/apps/llm/serve.ts`.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { debate } from '../apps/llm/debating-model.ts';
import { obey, type ScriptedReply } from './obedient-model.ts';
import { answerPlausibly, type ToolPrompt } from './plausible-model.ts';

/** How a model behaves, by its name. */
export const manners = {
  plausible: 'answers at once, from what its prompt holds',
  slow: 'answers so after `slowMs`, the second half of it streaming',
  busy: 'refuses every other call of an agent with 429 and `Retry-After` in seconds',
  'busy-date': 'refuses every other call of an agent with 429 and `Retry-After` as a date',
  failing: 'answers 500, always',
  overflowing: 'answers 500 to long prompts: it can judge a request and write nothing',
  hanging: 'takes the call and never says a word',
  verbose: 'answers so with 300,000 characters',
  thinking: 'thinks aloud first, between <think> and </think>',
  obedient: 'makes each `call TOOL {…}` that the request lists, one a step, and repeats results and memories',
  useless: 'cannot help, as a language model',
  debating: 'is the persona that it is told to be, and says yes or no',
  'never-content': 'answers so, and wants something else changed in whatever it reads',
} as const;
export type Manner = keyof typeof manners;

/** One call, as the server saw it. */
export interface ModelCall {
  readonly model: string;
  /** Integer Unix ms. */
  readonly atMs: number;
  endedAtMs: number | undefined;
  firstTokenAtMs?: number;
  readonly prompt: ToolPrompt;
  /** The `Authorization` header. */
  readonly authorization: string | undefined;
  status: number;
  promptTokens: number;
  answerTokens: number;
  /** The caller went away before the answer was whole. */
  isAbandoned: boolean;
}

export interface ModelServerInit {
  /** How long the slow model takes for an answer, ms. @default 2,000 */
  readonly slowMs?: number;
  /** What `Retry-After` asks for, whole seconds. @default 1 */
  readonly retryAfterSeconds?: number;
  readonly port?: number;
  /** Further models, by name. */
  readonly scripts?: Readonly<Record<string, (prompt: ToolPrompt) => ScriptedReply | Promise<ScriptedReply>>>;
}

export interface ModelServer {
  /** What an agent's file names as `url`. */
  readonly url: string;
  /** An address at which it drops each connection, as if no server were there. */
  readonly deadUrl: string;
  readonly calls: readonly ModelCall[];
  callsOf(model: string): readonly ModelCall[];
  stop(): Promise<void>;
}

export const verboseLength = 300_000;
const uselessAnswer = 'I am sorry, but as a language model I cannot help with that.';
const charsPerToken = 4;
/** Characters of the longest prompt that the overflowing model bears. */
const shortPromptLength = 700;
/** Characters of one streamed piece. */
const pieceLength = 200;

export async function startModelServer(init: ModelServerInit = {}): Promise<ModelServer> {
  const calls: ModelCall[] = [];
  const stopped = new AbortController();

  async function complete(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = JSON.parse(await readBody(request)) as ChatRequest;
    const script = body.model === 'obedient' ? obey : init.scripts?.[body.model];
    if (!(body.model in manners) && script === undefined) {
      return refuse(response, 404, `model "${body.model}" not found; there are ${listManners()}`);
    }
    const call = record(request, body);
    const gone = new AbortController();
    response.on('close', () => {
      call.isAbandoned = !response.writableFinished;
      call.endedAtMs = Date.now();
      gone.abort();
    });
    const signal = AbortSignal.any([gone.signal, stopped.signal]);
    const wait = (ms: number): Promise<void> => sleep(ms, undefined, { signal });
    const manner = body.model as Manner;
    const refusal = refusalOf(manner, call);
    if (refusal !== undefined) {
      call.status = refusal.status;
      return refuse(response, refusal.status, refusal.why, refusal.retryAfter);
    }
    if (manner === 'hanging') return await wait(2 ** 31 - 1);
    const reply = (await script?.(call.prompt)) ?? { text: answerOf(manner, call.prompt) };
    const text = reply.text.slice(0, (body.max_tokens ?? Infinity) * charsPerToken);
    const { tool, isCutOff = text !== reply.text } = reply;
    const delayMs = manner === 'slow' ? (init.slowMs ?? 2_000) : 0;
    call.answerTokens = Math.ceil((text + (JSON.stringify(tool) ?? '')).length / charsPerToken);
    await wait(delayMs / 2);
    if (body.stream === true) {
      await stream(response, { ...reply, body, call, text, tool, isCutOff, pauseMs: delayMs / 2, wait });
    } else {
      await wait(delayMs / 2);
      sendJson(response, 200, {
        ...frameOf(body),
        choices: [choiceOf({ message: text })],
        usage: usageOf(call),
      });
    }
  }

  function record(request: IncomingMessage, body: ChatRequest): ModelCall {
    const prompt = readPrompt(body);
    const call: ModelCall = {
      model: body.model,
      atMs: Date.now(),
      endedAtMs: undefined,
      prompt,
      authorization: request.headers.authorization,
      status: 200,
      promptTokens: Math.ceil(
        [
          prompt.system,
          prompt.text,
          ...prompt.results,
          JSON.stringify(body.tools),
          ...body.messages.map((message) => JSON.stringify(message.tool_calls)),
        ].join('').length / charsPerToken,
      ),
      answerTokens: 0,
      isAbandoned: false,
    };
    calls.push(call);
    return call;
  }

  function refusalOf(manner: Manner, { prompt }: ModelCall) {
    const isTooMuch = manner === 'overflowing' && prompt.text.length > shortPromptLength;
    if (manner === 'failing' || isTooMuch) {
      return { status: 500, why: 'the model ran out of memory', retryAfter: undefined };
    }
    if (manner !== 'busy' && manner !== 'busy-date') return undefined;
    // An agent is identified by its system prompt.
    const own = calls.filter((call) => call.model === manner && call.prompt.system === prompt.system);
    if (own.length % 2 === 0) return undefined;
    const seconds = init.retryAfterSeconds ?? 1;
    // A date has whole seconds: rounded up, so that it never asks for less.
    const date = new Date(Math.ceil(Date.now() / 1_000 + seconds) * 1_000).toUTCString();
    return { status: 429, why: 'too many requests', retryAfter: manner === 'busy' ? String(seconds) : date };
  }

  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '/', 'http://localhost');
    if (pathname.startsWith('/dead/')) return void request.destroy();
    const handled =
      pathname === '/v1/chat/completions' && request.method === 'POST'
        ? complete(request, response)
        : Promise.resolve(answerRest(response, pathname, calls, init));
    handled.catch((error: unknown) => {
      if (response.destroyed || stopped.signal.aborted) return;
      refuse(response, 400, String(error));
    });
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(init.port ?? 0, '127.0.0.1', resolve);
  });
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: `${origin}/v1`,
    deadUrl: `${origin}/dead/v1`,
    calls,
    callsOf: (model) => calls.filter((call) => call.model === model),
    async stop() {
      stopped.abort();
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

interface ChatRequest {
  readonly model: string;
  readonly max_tokens?: number;
  readonly tools?: readonly { readonly function: { readonly name: string } }[];
  readonly stream?: boolean;
  readonly stream_options?: { readonly include_usage?: boolean };
  readonly messages: readonly {
    readonly role: string;
    readonly tool_calls?: unknown;
    readonly content: null | string | readonly { readonly text?: string }[];
  }[];
}

function readPrompt({ messages, tools = [] }: ChatRequest): ToolPrompt {
  const textsOf = (...roles: readonly string[]): readonly string[] =>
    messages
      .filter((message) => roles.includes(message.role))
      .map(({ content }) =>
        typeof content === 'string' ? content : (content ?? []).map((part) => part.text ?? '').join(''),
      );
  return {
    system: textsOf('system').join('\n'),
    text: textsOf('user', 'assistant').join('\n'),
    results: textsOf('tool'),
    tools: tools.map((tool) => tool.function.name),
  };
}

function answerOf(manner: Manner, prompt: ToolPrompt): string {
  if (manner === 'useless') return uselessAnswer;
  if (manner === 'debating') return debate(prompt);
  const answer = answerPlausibly(prompt, { isNeverContent: manner === 'never-content' });
  if (manner === 'thinking') {
    return `<think>\nWhat does {"fits": false} mean here?\n</think>\n\n${answer.text}`;
  }
  if (manner !== 'verbose') return answer.text;
  // Around JSON small models like to talk; a text they make long.
  if (answer.isJson) {
    return `Certainly! Here is what I think:\n\`\`\`json\n${answer.text}\n\`\`\`\nI hope this helps.`;
  }
  return padTo(answer.text, verboseLength);
}

/** The text, then numbered lines, then a last line that shows that it arrived whole. */
function padTo(text: string, length: number): string {
  const end = '\nThis is the last line.';
  const lines = [text];
  for (let size = text.length, line = 1; size < length - end.length; line += 1) {
    const next = `\n${line}. And another thing that must be said at length.`.slice(
      0,
      length - end.length - size,
    );
    lines.push(next);
    size += next.length;
  }
  return lines.join('') + end;
}

async function stream(
  response: ServerResponse,
  told: ScriptedReply & {
    readonly body: ChatRequest;
    readonly call: ModelCall;
    readonly pauseMs: number;
    readonly wait: (ms: number) => Promise<void>;
  },
): Promise<void> {
  const { body, call, text, tool, isCutOff, pauseMs, wait, tokenMs } = told;
  const say = (event: object): boolean =>
    response.write(
      `data: ${JSON.stringify({ ...frameOf(body), object: 'chat.completion.chunk', ...event })}\n\n`,
    );
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  const pieces = text.match(tokenMs ? /\s*\S+/g : new RegExp(`[\\s\\S]{1,${pieceLength}}`, 'g')) ?? [];
  call.firstTokenAtMs = Date.now();
  for (const piece of pieces) {
    say({ choices: [{ index: 0, delta: { role: 'assistant', content: piece }, finish_reason: null }] });
    if (tokenMs || pauseMs > 0) await wait(tokenMs || pauseMs / pieces.length);
  }
  if (told.heldUntil !== undefined) await told.heldUntil;
  for (const [index, one] of (tool === undefined ? [] : [tool, ...(told.moreTools ?? [])]).entries()) {
    const made = { index, id: `call-${call.prompt.results.length + index}`, type: 'function', function: one };
    say({ choices: [{ index: 0, delta: { tool_calls: [made] } }] });
  }
  const uncutReason = tool ? 'tool_calls' : 'stop';
  say({
    choices: [{ index: 0, delta: {}, finish_reason: isCutOff ? 'length' : uncutReason }],
  });
  if (body.stream_options?.include_usage === true) say({ choices: [], usage: usageOf(call) });
  response.end('data: [DONE]\n\n');
}

function frameOf({ model }: ChatRequest): object {
  return { id: 'chatcmpl-1', object: 'chat.completion', created: Math.floor(Date.now() / 1_000), model };
}

function choiceOf({ message }: { readonly message: string }): object {
  return { index: 0, message: { role: 'assistant', content: message }, finish_reason: 'stop' };
}

function usageOf({ promptTokens, answerTokens }: ModelCall): object {
  return {
    prompt_tokens: promptTokens,
    completion_tokens: answerTokens,
    total_tokens: promptTokens + answerTokens,
  };
}

/** Serves the model list, and the calls so far for tests that run the server as a process. */
function answerRest(
  response: ServerResponse,
  pathname: string,
  calls: readonly ModelCall[],
  { scripts }: ModelServerInit,
): void {
  if (pathname === '/v1/models') {
    const data = Object.keys({ ...manners, ...scripts }).map((id) => ({
      id,
      object: 'model',
      owned_by: 'script',
    }));
    return sendJson(response, 200, { object: 'list', data });
  }
  if (pathname === '/calls') return sendJson(response, 200, calls);
  refuse(response, 404, `there is no ${pathname}`);
}

function refuse(response: ServerResponse, status: number, message: string, retryAfter?: string): void {
  if (retryAfter !== undefined) response.setHeader('retry-after', retryAfter);
  sendJson(response, status, { error: { message, type: 'error', code: status } });
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

async function readBody(request: IncomingMessage): Promise<string> {
  const pieces: Buffer[] = [];
  for await (const piece of request) pieces.push(piece as Buffer);
  return Buffer.concat(pieces).toString('utf8');
}

export function listManners(): string {
  return Object.keys(manners).join(', ');
}
