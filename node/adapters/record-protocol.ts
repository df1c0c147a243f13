/**
 * The DHT record protocol `/amp/<mesh>/record/1`, with one request per stream. The client sends one frame and
 * half-closes. The node that holds the records replies with frames and closes.
 */
import type { Stream } from '@libp2p/interface';
import { encodeFrames, FrameReader } from './frame-reader.ts';
import { recordBytesMax, recordsPerKeyMax } from './record-store.ts';

export const recordKeyBytes = 32;
const requestBytesMax = 1 + recordKeyBytes + recordBytesMax;
const putCode = 1;
const getCode = 2;

export type RecordRequest =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly record: Uint8Array }
  | { readonly type: 'get'; readonly key: Uint8Array };

export interface RecordHandler {
  put(key: Uint8Array, record: Uint8Array): boolean;
  get(key: Uint8Array): readonly Uint8Array[];
}

/**
 * Sends a request to a record holder. A put returns one byte, 1 if stored. Rejects on a broken stream or oversized
 * reply.
 */
export async function askHolder(
  stream: Stream,
  request: RecordRequest,
  signal: AbortSignal,
): Promise<readonly Uint8Array[]> {
  return whileOpen(stream, signal, async () => {
    const answer = readFrames(stream, recordBytesMax, recordsPerKeyMax);
    // If sending throws, the reply promise also rejects, with nobody awaiting it.
    answer.catch(() => undefined);
    stream.send(encodeFrames([encodeRequest(request)]));
    const [frames] = await Promise.all([answer, stream.close({ signal })]);
    return frames;
  });
}

/** Serves one request. Rejects and resets the stream if the request is malformed. */
export async function serveRecordRequest(
  stream: Stream,
  handler: RecordHandler,
  signal: AbortSignal,
): Promise<void> {
  await whileOpen(stream, signal, async () => {
    const [frame] = await readFrames(stream, requestBytesMax, 1);
    const request = frame === undefined ? undefined : decodeRequest(frame);
    if (request === undefined) throw new Error('not a record request');
    const answer =
      request.type === 'put'
        ? [Uint8Array.of(handler.put(request.key, request.record) ? 1 : 0)]
        : handler.get(request.key);
    if (answer.length > 0) stream.send(encodeFrames(answer));
    await stream.close({ signal });
  });
}

/** Runs `work` and resets the stream on any error or timeout, so that it is never left half-open. */
export async function whileOpen<T>(stream: Stream, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  const abort = () => stream.abort(new Error('the request timed out'));
  signal.addEventListener('abort', abort);
  try {
    return await work();
  } catch (error) {
    stream.abort(error instanceof Error ? error : new Error(String(error)));
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/**
 * Reads all frames until the remote side closes. It uses events because the stream's iterator misses an end that
 * occurred before iteration began, which happens with fast peers.
 */
export function readFrames(
  stream: Stream,
  bytesMax: number,
  countMax: number,
): Promise<readonly Uint8Array[]> {
  const { promise, resolve, reject } = Promise.withResolvers<readonly Uint8Array[]>();
  const reader = new FrameReader(bytesMax);
  const frames: Uint8Array[] = [];
  const finish = () => {
    if (reader.bufferedBytes > 0) reject(new Error('the stream ended within a frame'));
    else resolve(frames);
  };
  stream.addEventListener('message', ({ data }) => {
    const complete = reader.push(data.subarray());
    if (complete === undefined) reject(new Error('a frame is too long'));
    else if (frames.push(...complete) > countMax) reject(new Error('too many frames'));
  });
  stream.addEventListener('end', finish);
  stream.addEventListener('close', ({ error }) => reject(error ?? new Error('the stream closed early')));
  if (stream.readableEnded) finish();
  return promise;
}

function encodeRequest(request: RecordRequest): Uint8Array {
  const record = request.type === 'put' ? request.record : new Uint8Array();
  const bytes = new Uint8Array(1 + recordKeyBytes + record.length);
  bytes[0] = request.type === 'put' ? putCode : getCode;
  bytes.set(request.key, 1);
  bytes.set(record, 1 + recordKeyBytes);
  return bytes;
}

function decodeRequest(bytes: Uint8Array): RecordRequest | undefined {
  if (bytes.length < 1 + recordKeyBytes) return undefined;
  const key = bytes.slice(1, 1 + recordKeyBytes);
  if (bytes[0] === putCode) return { type: 'put', key, record: bytes.slice(1 + recordKeyBytes) };
  return bytes[0] === getCode && bytes.length === 1 + recordKeyBytes ? { type: 'get', key } : undefined;
}
