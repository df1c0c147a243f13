/**
 * Long content for agents that speak plain JSON: what they say too long for a message goes into a blob, and what they
 * hear has it back in its place, as far as one message on their socket can hold it. An agent that named the feature in
 * its join does both itself.
 */
import type { WebSocket } from 'ws';
import { readAgentMessage } from '../../protocol/decode.ts';
import { AmpError, type Refusal } from '../../protocol/errors.ts';
import { type JsonObject, longJsonSizes, readJsonObject } from '../../protocol/json.ts';
import { limits } from '../../protocol/limits.ts';
import {
  type BlobPort,
  beginningsOf,
  createSenderOrder,
  fitsMessage,
  type LongDelivery,
  longKey,
  longReferenceOf,
  packLong,
  unpackLong,
} from '../../protocol/long-content/index.ts';
import { isEnvelopeType } from '../../protocol/messages.ts';

export interface LongContentRelayComponents {
  readonly socket: Pick<WebSocket, 'bufferedAmount'>;
  readonly reader: Pick<WebSocket, 'pause' | 'resume'>;
  readonly blobs: BlobPort;
}

export interface LongContentRelayInit {
  /** More waits to be read than this: the next long message waits too. */
  readonly bufferedBytesMax: number;
  /** The agent said something. */
  readonly onSaid: (text: string) => void;
  readonly onRefused: (refusal: Refusal, text: string) => void;
}

export interface LongContentRelay {
  say(text: string): void;
  /** Call `next` with a delivery as the agent reads it: at once, but for long ones and what their senders said after them. */
  hear(text: string, next: (text: string) => void): void;
  stop(): void;
}

/** What common WebSocket clients take in one message. */
export const socketBytesMax = 1024 * 1024;
/** A blob that does not come in this time is left out: the agent reads how the message begins. */
const fetchMs = 10_000;
const drainCheckMs = 20;
export const tooLong: Refusal = {
  code: 'AMP-1002',
  message: `The message is longer than ${limits.messageBytesMax} bytes.`,
  path: '',
};

export function createLongContentRelay(
  { socket, reader, blobs }: LongContentRelayComponents,
  init: LongContentRelayInit,
): LongContentRelay {
  const order = createSenderOrder();
  let isStopped = false;
  let packing: Promise<void> | undefined;
  let lastWhole: Promise<unknown> = Promise.resolve();

  async function pack(text: string): Promise<void> {
    if (Buffer.byteLength(text) > limits.messageBytesMax) return init.onRefused(tooLong, text);
    const read = fitsMessage(text) ? undefined : readLong(text);
    const checked = read === undefined ? undefined : readAgentMessage(JSON.stringify(beginningsOf(read)));
    // Before its content is encrypted and written to disk: a wrong message costs little.
    if (checked?.ok === false) return init.onRefused(checked.refusal, text);
    let packed = text;
    try {
      if (read !== undefined) packed = JSON.stringify(await packLong(read, text, blobs));
    } catch (error) {
      if (!(error instanceof AmpError)) throw error;
      const { code, facts } = error;
      return init.onRefused({ code, message: error.what, path: String(facts.path ?? '') }, text);
    }
    if (!isStopped) init.onSaid(packed);
  }

  /** One long message after the other, so that memory holds one: a node may deliver a whole mailbox at once. */
  function unpack(message: JsonObject & LongDelivery, text: string): Promise<string> {
    const whole = lastWhole.then(async () => {
      while (!isStopped && socket.bufferedAmount > init.bufferedBytesMax) await pause(drainCheckMs);
      if (isStopped) return text;
      const given = unpackLong(message, blobs).then(JSON.stringify, () => text);
      const found = await Promise.race([given, pause(fetchMs).then(() => text)]);
      return Buffer.byteLength(found) > socketBytesMax ? text : found;
    });
    lastWhole = whole;
    return whole;
  }

  return {
    say(text) {
      if (packing === undefined && fitsMessage(text)) return init.onSaid(text);
      reader.pause();
      const mine = (packing ?? Promise.resolve()).then(() => pack(text));
      packing = mine;
      void mine.finally(() => {
        if (packing !== mine) return;
        packing = undefined;
        reader.resume();
      });
    },
    hear(text, next) {
      if (order.isIdle && !text.includes(longKey)) return next(text);
      const message = JSON.parse(text) as JsonObject & LongDelivery;
      const reference = longReferenceOf(message);
      const isLong = reference !== undefined && reference.bytes <= socketBytesMax;
      order.pass(message.from, isLong ? unpack(message, text) : text, next);
    },
    stop() {
      isStopped = true;
    },
  };
}

/** A message to other agents that the node will sign: only that may be changed. */
function readLong(text: string): JsonObject | undefined {
  const read = readJsonObject(text, limits.messageBytesMax, longJsonSizes);
  const isDraft = read.ok && isEnvelopeType(String(read.value.type)) && read.value.sig === undefined;
  return isDraft ? read.value : undefined;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}
