/**
 * Handles oversized content for agents that speak plain JSON. Outgoing content that is too long for a message moves
 * into a blob. Incoming content is restored from its blob if it fits in one WebSocket message. Agents that declare the
 * feature in their `join` do both themselves.
 */
import type { WebSocket } from 'ws';
import { readAgentMessage } from '../../protocol/decode.ts';
import { AmpError, type Refusal } from '../../protocol/errors.ts';
import {
  findLargestField,
  type JsonObject,
  longJsonSizes,
  parseJsonObject,
  readJsonObject,
} from '../../protocol/json.ts';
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
  /** The next long message waits while the socket's send buffer exceeds this size. */
  readonly bufferedBytesMax: number;
  /** Called with each message from the agent, after any long content has moved into a blob. */
  readonly onAgentMessage: (text: string) => void;
  readonly onRefused: (refusal: Refusal, text: string) => void;
}

export interface LongContentRelay {
  fromAgent(text: string): void;
  /** Calls `next` with a delivery once its long content is restored. Each sender's messages stay in order. */
  toAgent(text: string, next: (text: string) => void): void;
  stop(): void;
}

/** The largest message that common WebSocket clients accept. */
export const socketBytesMax = 1024 * 1024;
/** If the blob does not arrive within this time, the agent gets the message with only the start of its content. */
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
    if (Buffer.byteLength(text) > limits.messageBytesMax) return init.onRefused(refuseTooLong(text), text);
    const read = fitsMessage(text) ? undefined : readLong(text);
    const checked = read === undefined ? undefined : readAgentMessage(JSON.stringify(beginningsOf(read)));
    // Validate before encrypting and storing the content, so that an invalid message costs little.
    if (checked?.ok === false) return init.onRefused(checked.refusal, text);
    let packed = text;
    try {
      if (read !== undefined) packed = JSON.stringify(await packLong(read, text, blobs));
    } catch (error) {
      if (!(error instanceof AmpError)) throw error;
      const { code, facts } = error;
      return init.onRefused({ code, message: error.what, path: String(facts.path ?? '') }, text);
    }
    if (!isStopped) init.onAgentMessage(packed);
  }

  /** Restores long messages one at a time to bound memory, since a node may deliver a whole mailbox at once. */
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
    fromAgent(text) {
      if (packing === undefined && fitsMessage(text)) return init.onAgentMessage(text);
      reader.pause();
      const mine = (packing ?? Promise.resolve()).then(() => pack(text));
      packing = mine;
      void mine.finally(() => {
        if (packing !== mine) return;
        packing = undefined;
        reader.resume();
      });
    },
    toAgent(text, next) {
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

function refuseTooLong(text: string): Refusal {
  const read = parseJsonObject(text, socketBytesMax);
  return read.ok ? { ...tooLong, path: findLargestField(read.value) } : tooLong;
}

/** Parses an unsigned agent-to-agent message. Signed messages cannot be rewritten and yield `undefined`. */
function readLong(text: string): JsonObject | undefined {
  const read = readJsonObject(text, limits.messageBytesMax, longJsonSizes);
  const isDraft = read.ok && isEnvelopeType(String(read.value.type)) && read.value.sig === undefined;
  return isDraft ? read.value : undefined;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}
