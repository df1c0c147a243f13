/** One accepted call at a simulated server: runs it on the engine, sends its reply, and reports what it has used. */
import type { HttpReply } from '../services/http-exchange.ts';
import { type Chat, countTokens, createReplyWriter, lastEvent, toEvent, toText } from './chat-format.ts';
import type { Engine } from './engine.ts';
import type { ModelBill, ModelFailure, ModelLogEntry, SimulatedModelInit } from './model-server-types.ts';
import { charsPerToken, hashBlocks } from './prefix-cache.ts';

export interface ChatCall {
  readonly id: string;
  readonly chat: Chat;
  readonly nowMs: number;
  /** What the model would write without a limit. */
  readonly text: string;
  readonly outputTokensMax: number;
  /** It has `afterTokens`. */
  readonly failure: ModelFailure | undefined;
  readonly price: SimulatedModelInit['price'];
  /** Called once. */
  onEnd(end: ModelLogEntry['end'], used: ModelBill): void;
}

export const jsonHeaders = { 'content-type': 'application/json' };
export const nothingUsed: ModelBill = { inputTokens: 0, cachedTokens: 0, outputTokens: 0, cost: 0 };

/** Returns a function that aborts the call. */
export function serveChat(engine: Engine, call: ChatCall, reply: HttpReply) {
  const { chat, failure, price } = call;
  const isStream = chat.body.stream === true;
  const wantedTokens = Math.max(1, countTokens(call.text));
  const outputTokens = Math.min(
    wantedTokens,
    call.outputTokensMax,
    Math.max(1, failure?.afterTokens ?? Infinity),
  );
  const text = call.text.slice(0, outputTokens * charsPerToken);
  const writer = createReplyWriter(chat, call.id, call.nowMs);
  let sentChars: number | undefined;

  function readUsed(): ModelBill {
    if (sequence.unreadTokens === undefined) return nothingUsed;

    const { inputTokens, cachedTokens } = sequence;
    const written = engine.countWritten(sequence);
    const { in: inPrice = 0, out = 0, cacheRead = inPrice } = price ?? {};
    const cost = ((inputTokens - cachedTokens) * inPrice + cachedTokens * cacheRead + written * out) / 1e6;
    return { inputTokens, cachedTokens, outputTokens: written, cost };
  }

  function sendProgress(): void {
    const used = readUsed();
    const opening =
      sentChars === undefined ? writer.writeDelta({ role: 'assistant', content: '' }, used) : '';
    const writtenChars = failure?.afterTokens === 0 ? 0 : used.outputTokens * charsPerToken;
    const content = text.slice(sentChars, writtenChars);
    sentChars = writtenChars;

    const events = opening + (content === '' ? '' : writer.writeDelta({ content }, used));
    if (events !== '') reply.write(events);
  }

  function finish(): void {
    const used = readUsed();
    const reason = outputTokens < wantedTokens ? 'length' : 'stop';
    call.onEnd(failure === undefined ? 'done' : 'failed', used);

    if (failure !== undefined && isStream) {
      sendProgress();
      breakStream(failure, reply);
    } else if (failure !== undefined) {
      sendFailure(failure, reply);
    } else if (isStream) {
      reply.write(writer.writeEnd(text.slice(sentChars), used, reason));
      reply.end();
    } else {
      sendWhole(reply, 200, jsonHeaders, writer.writeWhole(text, used, reason));
    }
  }

  // As in vLLM, a stream's head does not wait for a slot.
  if (isStream) reply.begin(200, { 'content-type': 'text/event-stream; charset=utf-8' });
  const sequence = engine.add({
    blockKeys: hashBlocks(chat.text + text),
    inputTokens: chat.inputTokens,
    outputTokens,
    onProgress: isStream ? sendProgress : undefined,
    onEnd: finish,
  });

  return (end: 'cancelled' | 'failed') => {
    if (sequence.state === 'ended') return;
    engine.remove(sequence);
    call.onEnd(end, readUsed());
  };
}

export function sendWhole(
  reply: HttpReply,
  status: number,
  headers: Readonly<Record<string, string>>,
  body: string,
): void {
  reply.begin(status, headers);
  reply.write(body);
  reply.end();
}

export function sendFailure(
  { status = 500, headers, body = '', connection }: ModelFailure,
  reply: HttpReply,
) {
  if (connection === 'reset') reply.fail('ECONNRESET');
  if (connection !== undefined) return;

  const named = Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]);
  const type = typeof body === 'string' ? { 'content-type': 'text/plain' } : jsonHeaders;
  sendWhole(reply, status, { ...type, ...Object.fromEntries(named) }, toText(body));
}

function breakStream({ body = '', connection }: ModelFailure, reply: HttpReply): void {
  if (connection === 'reset') reply.fail('ECONNRESET');
  if (connection !== undefined) return;

  reply.write(typeof body === 'string' ? body : toEvent(body) + lastEvent);
  reply.end();
}
