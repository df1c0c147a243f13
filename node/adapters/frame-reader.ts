/** Length-prefixed framing for byte streams: a four-byte big-endian length, then the payload. */

export const frameHeaderBytes = 4;

/** Encodes messages as consecutive frames in one buffer. */
export function encodeFrames(messages: readonly Uint8Array[]): Uint8Array {
  const length = messages.reduce((sum, message) => sum + frameHeaderBytes + message.length, 0);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  let offset = 0;
  for (const message of messages) {
    view.setUint32(offset, message.length);
    bytes.set(message, offset + frameHeaderBytes);
    offset += frameHeaderBytes + message.length;
  }
  return bytes;
}

/**
 * Splits stream chunks into frames. It allocates only for received bytes, never for the length that a header claims.
 */
export class FrameReader {
  readonly #bytesMax: number;
  #chunks: Uint8Array[] = [];
  #bufferedBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Number of buffered bytes of an incomplete frame. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Adds a chunk and returns the completed frames in order, or `undefined` if a frame exceeds the size limit. */
  push(chunk: Uint8Array): readonly Uint8Array[] | undefined {
    this.#chunks.push(chunk);
    this.#bufferedBytes += chunk.length;
    const neededBytes = this.#peekNeededBytes();
    if (neededBytes > frameHeaderBytes + this.#bytesMax) return undefined;
    if (this.#bufferedBytes < neededBytes) return [];
    return this.#cut(this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks));
  }

  /** Returns the size of the first frame including its header, or the header size if the header is incomplete. */
  #peekNeededBytes(): number {
    if (this.#bufferedBytes < frameHeaderBytes) return frameHeaderBytes;
    let length = 0;
    let seen = 0;
    for (const chunk of this.#chunks) {
      for (let i = 0; i < chunk.length && seen < frameHeaderBytes; i++, seen++) {
        length = length * 256 + chunk[i]!;
      }
    }
    return frameHeaderBytes + length;
  }

  #cut(bytes: Uint8Array): readonly Uint8Array[] | undefined {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const frames: Uint8Array[] = [];
    let offset = 0;
    while (bytes.length - offset >= frameHeaderBytes) {
      const length = view.getUint32(offset);
      if (length > this.#bytesMax) return undefined;
      const end = offset + frameHeaderBytes + length;
      if (end > bytes.length) break;
      // Copy the bytes, because a view would retain the whole chunk for as long as one small message lives.
      frames.push(new Uint8Array(bytes.subarray(offset + frameHeaderBytes, end)));
      offset = end;
    }
    this.#chunks = offset < bytes.length ? [bytes.subarray(offset)] : [];
    this.#bufferedBytes = bytes.length - offset;
    return frames;
  }
}
