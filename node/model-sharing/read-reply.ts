/** Reads a model's reply, whole or streamed, into a `Completion`. */
import { compareText } from '../../protocol/bytes.ts';
import type { Completion, ModelApi } from './apis/index.ts';
import { parseJson } from './wire.ts';

/** The size limit of an answer that is not streamed, and of one event. */
export const answerBytesMax = 128 * 2 ** 20;

export const isEventStream = (headers: { readonly 'content-type'?: string | undefined }) =>
  headers['content-type']?.startsWith('text/event-stream') === true;

export function createReplyReader(api: ModelApi) {
  const completion: Completion = { text: '', calls: new Map(), accountState: [], contentCount: 0 };
  const add = api.openReply(completion);
  let rest = '';
  let keptChars = 0;

  /** Reads one server-sent event, and returns its data. */
  function readEvent(event: string): object {
    const lines = event.split('\n').filter((line) => line.startsWith('data:'));
    const data = lines
      .map((line) => line.slice('data:'.length))
      .join('\n')
      .trim();
    if (data === api.endMarker) completion.isEnded = true;
    if (!data.startsWith('{')) return {};

    // An endless stream must not fill the memory. Its usage and its end are still read.
    keptChars += data.length;
    if (keptChars > answerBytesMax) {
      keptChars = 0;
      completion.text = '';
      completion.calls.clear();
      completion.accountState.length = 0;
    }

    const parsed = Object(parseJson(data));
    add(parsed);
    return parsed;
  }

  /** Returns the events that this piece of a stream completes. @throws Error if one is too large */
  function split(piece: string): string[] {
    rest += piece;
    if (rest.length > answerBytesMax) throw new Error('an event is too large');
    if (!piece.includes('\n')) return [];

    const events: string[] = [];
    let start = 0;
    for (const { index, 0: blankLine } of rest.matchAll(/\n\r?\n/g)) {
      events.push(rest.slice(start, index + blankLine.length));
      start = index + blankLine.length;
    }
    rest = rest.slice(start);
    return events;
  }

  /** Reads and returns what follows a stream's last blank line. */
  function end(): string {
    readEvent(rest);
    if (!completion.isEnded && completion.stop === undefined)
      completion.fault ??= { status: 502, message: 'its stream ended early' };
    completion.isEnded = true;
    return rest;
  }

  function readWhole(text: string): Completion {
    const first = text.trimStart()[0];
    if (first === '{') add(Object(parseJson(text)));
    else if (first === undefined) completion.fault = { status: 502, message: 'its reply is empty' };
    // llama.cpp answers several prompts with a list.
    else if (first === '[') completion.contentCount = 1;
    // Some servers send events under another content type.
    else for (const event of split(`${text}\n\n`)) readEvent(event);

    completion.isEnded = true;
    return completion;
  }

  return { completion, split, readEvent, readParsed: add, end, readWhole };
}

/** What votes and feedback compare: the tool calls as JSON, or else the text. */
export function answerOf({ calls, text }: Completion): string {
  const called = [...calls.values()]
    .map(({ name, input }) => ({ name, arguments: parseJson(input || '{}') ?? input }))
    .sort((a, b) => compareText(a.name, b.name));
  return called.length === 0 ? text : JSON.stringify(called.length === 1 ? called[0] : called);
}

/** Says why a reply that has not failed is still no answer. Asking again would not help. */
export function explainNoAnswer({ refusal, isFiltered }: Completion): string | undefined {
  if (refusal !== undefined) return `it refused to answer: ${refusal}`;
  return isFiltered ? 'its content filter stopped the answer' : undefined;
}

/** The tokens of an answer so far, for a server that does not state them. `wholeChars` is 0 for a stream. */
export function estimateOutput({ contentCount, text }: Completion, wholeChars: number): number {
  return Math.max(contentCount, Math.ceil((wholeChars || text.length) / 4));
}
