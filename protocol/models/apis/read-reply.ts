/** Reads a model's reply, whole or streamed, into a `Completion`. */
import { createParser } from 'eventsource-parser';
import { compareText } from '../../bytes.ts';
import { parseJson } from './common-fields.ts';
import type { Completion, Json, ModelApi } from './model-api.ts';

/** The size limit of an answer that is not streamed, and of one event. */
export const answerBytesMax = 128 * 2 ** 20;

export const isEventStream = (headers: { readonly 'content-type'?: string | undefined }) =>
  headers['content-type']?.startsWith('text/event-stream') === true;

const blankLine = /\n\r?\n/;

export type ReplyReader = ReturnType<typeof createReplyReader>;

/** One server-sent event or comment. */
interface ReadEvent {
  /** The event's text as the server sent it. */
  readonly text: string;
  readonly data: Json;
}

export function createReplyReader(api: ModelApi, onText?: (delta: string) => void) {
  const completion: Completion = { text: '', calls: new Map(), accountState: [], contentCount: 0 };
  const add = api.openReply(completion, addText);
  const parser = createParser({ onEvent: ({ data }) => readData(data.trim()) });
  let open = { text: '', data: {} };
  /** The end of the open event, where a blank line may have begun. */
  let tail = '';
  let keptChars = 0;

  function addText(delta: string): void {
    completion.text += delta;
    if (delta !== '') onText?.(delta);
  }

  function readData(data: string): void {
    if (data === api.endMarker) completion.isEnded = true;
    if (!data.startsWith('{')) return;

    // An endless stream must not fill the memory. Its usage and its end are still read.
    keptChars += data.length;
    if (keptChars > answerBytesMax) {
      keptChars = 0;
      completion.text = '';
      completion.calls.clear();
      completion.accountState.length = 0;
    }

    open.data = Object(parseJson(data));
    add(open.data);
  }

  /** Reads a piece of a stream, and returns the events that it completes. @throws Error if one is too large */
  function read(piece: string): ReadEvent[] {
    const events: ReadEvent[] = [];

    // The parser states no positions, and a relay needs the text of each event.
    for (let rest = piece; rest !== '';) {
      const searched = tail + rest;
      const blankAt = searched.search(blankLine);
      const length = blankAt < 0 ? rest.length : searched.indexOf('\n', blankAt + 1) + 1 - tail.length;
      const text = rest.slice(0, length);
      rest = rest.slice(length);
      tail = blankAt < 0 ? searched.slice(-2) : '';

      open.text += text;
      if (open.text.length > answerBytesMax) throw new Error('an event is too large');
      parser.feed(text);
      if (blankAt < 0) break;

      events.push(open);
      open = { text: '', data: {} };
    }
    return events;
  }

  /** Reads and returns what follows a stream's last blank line. */
  function end(): string {
    parser.feed('\n\n');
    if (!completion.isEnded && completion.stop === undefined && completion.fault === undefined) {
      completion.fault = { status: 502, message: 'its stream ended early' };
      completion.isBroken = true;
    }
    completion.isEnded = true;
    return open.text;
  }

  function readWhole(text: string): Completion {
    const first = text.trimStart()[0];
    if (first === '{') add(Object(parseJson(text)));
    else if (first === undefined) completion.fault = { status: 502, message: 'its reply is empty' };
    // llama.cpp answers several prompts with a list.
    else if (first === '[') completion.contentCount = 1;
    // Some servers send events under another content type.
    else parser.feed(`${text}\n\n`);

    completion.isEnded = true;
    return completion;
  }

  return { completion, read, readParsed: add, end, readWhole };
}

/** What votes and feedback compare: the tool calls as JSON, or else the text. */
export function answerOf({ calls, text }: Completion): string {
  const called = [...calls.values()]
    .map(({ name, input }) => ({ name, arguments: parseJson(input || '{}') ?? input }))
    .sort((a, b) => compareText(a.name, b.name));
  if (called.length === 0) return text;
  return JSON.stringify(called.length === 1 ? called[0] : called);
}

/** Says why a reply that has not failed is still no answer. Asking again would not help. */
export function explainNoAnswer({ refusal, isFiltered }: Completion): string | undefined {
  if (refusal !== undefined) return `it refused to answer: ${refusal}`;
  return isFiltered ? 'its content filter stopped the answer' : undefined;
}

/** Why the reply has ended, in the words of OpenTelemetry's GenAI conventions. */
export function finishReasonOf({ fault, isEnded, isFiltered, stop, calls }: Completion) {
  if (fault !== undefined || (!isEnded && !stop)) return 'error';
  if (isFiltered) return 'content_filter';
  if (stop === 'limit') return 'length';
  return calls.size > 0 ? 'tool_call' : 'stop';
}

/** The tokens of an answer so far, for a server that does not state them. `wholeChars` is 0 for a stream. */
export function estimateOutput({ contentCount, text }: Completion, wholeChars: number): number {
  return Math.max(contentCount, Math.ceil((wholeChars || text.length) / 4));
}
