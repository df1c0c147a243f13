/** An LLM provider with OpenAI's Chat Completions and Responses APIs, whole or streamed. Each call has 100 tokens. */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

type Json = ReturnType<typeof JSON.parse>;

export interface Asked {
  readonly system: string;
  /** The user's latest message, and the results of tools since then. */
  readonly text: string;
  readonly results: readonly string[];
  readonly userMessageCount: number;
}

export interface Move {
  readonly words: string;
  readonly tool?: { readonly name: string; readonly input: object };
  /** The time for each word. */
  readonly wordMs?: number;
  readonly status?: number;
  /** A stream ends after its first word, as if that were all. */
  readonly breaksOff?: boolean;
}

export interface ProviderCall extends Asked {
  isEnded: boolean;
  /** The client has left before the end. */
  isCut: boolean;
}

export function createProvider(script: (asked: Asked) => Move) {
  const calls: ProviderCall[] = [];

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    if (request.url === '/v1/models') return response.end(JSON.stringify({ data: [{ id: 'scripted' }] }));
    if (request.method !== 'POST' || !/^\/v1\/(responses|chat\/completions)$/.test(request.url!)) {
      return response.writeHead(404).end('{}');
    }

    const body: Json = await json(request);
    const asked = readRequest(body);
    const move = script(asked);
    response.setHeader(
      'content-type',
      body.stream && !move.status ? 'text/event-stream' : 'application/json',
    );
    if (move.status) {
      return response.writeHead(move.status).end(JSON.stringify({ error: { message: move.words } }));
    }

    const call = { ...asked, isEnded: false, isCut: false };
    calls.push(call);
    response.once('close', () => {
      call.isCut = !call.isEnded;
    });

    const reply = request.url === '/v1/responses' ? toResponse(move) : toCompletion(move, body);
    for (const { event, isWord } of reply.events) {
      if (isWord) await sleep(move.wordMs ?? 5);
      if (body.stream) {
        response.write(`${event.type ? `event: ${event.type}\n` : ''}data: ${JSON.stringify(event)}\n\n`);
      }
      if (isWord && move.breaksOff) return response.end();
    }
    call.isEnded = !call.isCut;
    return response.end(body.stream ? reply.end : JSON.stringify(reply.whole));
  }

  return { calls, serve };
}

function readRequest({ messages, input, instructions = '' }: Json): Asked {
  const turns: Json[] = messages ?? (typeof input === 'string' ? [{ role: 'user', content: input }] : input);
  const textOf = ({ content, output = content }: Json = {}): string =>
    Array.isArray(output) ? output.map((part) => part.text).join('') : (output ?? '');
  const askedAt = turns.findLastIndex(({ role }) => role === 'user');

  return {
    system: instructions + textOf(turns.find(({ role }) => role === 'system' || role === 'developer')),
    text: textOf(turns[askedAt]),
    results: turns
      .slice(askedAt)
      .filter(({ role, type }) => role === 'tool' || type === 'function_call_output')
      .map(textOf),
    userMessageCount: turns.filter(({ role }) => role === 'user').length,
  };
}

interface Reply {
  readonly events: readonly { readonly event: Json; readonly isWord?: boolean }[];
  readonly end: string;
  readonly whole: object;
}

const splitWords = (words: string) => words.split(/(?<= )/);
/** Like a real model, it gives each tool call a new id. */
const makeCallId = () => `call_${randomUUID().slice(0, 8)}`;

function toCompletion({ words, tool }: Move, { stream_options: options }: Json): Reply {
  const head = { id: randomUUID(), created: 1, model: 'scripted' };
  const usage = { prompt_tokens: 80, completion_tokens: 20, total_tokens: 100 };
  const called = tool && { name: tool.name, arguments: JSON.stringify(tool.input) };
  const calls = called && {
    tool_calls: [{ index: 0, id: makeCallId(), type: 'function', function: called }],
  };
  const reason = tool ? 'tool_calls' : 'stop';
  const chunk = (fields: object) => ({ event: { ...head, object: 'chat.completion.chunk', ...fields } });
  const piece = (delta: object, finish: string | null = null) =>
    chunk({ choices: [{ index: 0, delta, finish_reason: finish }] });
  const message = { role: 'assistant', content: words, ...calls };

  return {
    events: [
      ...splitWords(words).map((content) => ({ ...piece({ role: 'assistant', content }), isWord: true })),
      ...(calls ? [piece(calls)] : []),
      piece({}, reason),
      ...(options?.include_usage ? [chunk({ choices: [], usage })] : []),
    ],
    end: 'data: [DONE]\n\n',
    whole: {
      ...head,
      object: 'chat.completion',
      choices: [{ index: 0, message, finish_reason: reason }],
      usage,
    },
  };
}

function toResponse({ words, tool }: Move): Reply {
  const content = [{ type: 'output_text', text: words, annotations: [] }];
  const message = {
    type: 'message',
    id: `msg_${randomUUID()}`,
    role: 'assistant',
    status: 'completed',
    content,
  };
  const called = tool && { name: tool.name, arguments: JSON.stringify(tool.input), call_id: makeCallId() };
  const items = called
    ? [message, { type: 'function_call', id: `fc_${randomUUID()}`, status: 'completed', ...called }]
    : [message];
  const head = { id: `resp_${randomUUID()}`, object: 'response', created_at: 1, model: 'scripted' };
  const whole = {
    ...head,
    status: 'completed',
    output: items,
    usage: { input_tokens: 80, output_tokens: 20, total_tokens: 100 },
  };
  const word = (delta: string) => ({
    event: {
      type: 'response.output_text.delta',
      item_id: message.id,
      output_index: 0,
      content_index: 0,
      delta,
    },
    isWord: true,
  });

  return {
    events: [
      { event: { type: 'response.created', response: { ...head, status: 'in_progress', output: [] } } },
      ...items.flatMap((item, at) => [
        { event: { type: 'response.output_item.added', output_index: at, item } },
        ...(item === message ? splitWords(words).map(word) : []),
        { event: { type: 'response.output_item.done', output_index: at, item } },
      ]),
      { event: { type: 'response.completed', response: whole } },
    ],
    end: '',
    whole,
  };
}
