/** Decodes a stream of bytes. Its start decides the encoding. */
import iconv from 'iconv-lite';
import { decodeText, decodeUtf8, nameBinary } from '../../protocol/text/index.ts';
import { type DatasetInit, refuse } from './dataset.ts';

export interface TextStream {
  /** Enough of the text's start to find a header. */
  readonly start: string;
  /** The whole text. */
  readonly chunks: AsyncIterable<string>;
}

/** The size limit of a file that must be parsed at once. It equals the most that a batch can store. */
export const wholeBytesMax = 256 * 2 ** 20;
const startBytes = 2 ** 20;
const lineFeed = 0x0a;

export async function collectBytes(name: string, bytes: AsyncIterable<Uint8Array>, bytesMax: number) {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of bytes) {
    length += chunk.length;
    if (length > bytesMax) {
      refuse(`${name} is larger than ${bytesMax / 2 ** 20} MiB.`, 'Save it as JSON Lines or Parquet.');
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

export async function streamText(
  name: string,
  bytes: AsyncGenerator<Uint8Array>,
  init: DatasetInit,
): Promise<TextStream> {
  let head = Buffer.alloc(0);
  while (head.length < startBytes) {
    const next = await bytes.next();
    if (next.done) break;
    head = Buffer.concat([head, next.value]);
  }

  async function* decodeRest(start: string, decode: Decode): AsyncGenerator<string> {
    try {
      yield start;
      for await (const chunk of bytes) yield decode(chunk);
      yield decode();
    } finally {
      await bytes.return(undefined);
    }
  }

  try {
    const encoding = findEncoding(name, head, init);
    const decode = encoding === 'utf-8' ? openUtf8Decoder(name) : openDecoder(encoding);
    const start = decode(head);
    return { start, chunks: decodeRest(start, decode) };
  } catch (error) {
    await bytes.return(undefined);
    throw error;
  }
}

/** Decodes the next chunk. A call without a chunk ends the text. */
type Decode = (chunk?: Uint8Array) => string;

function findEncoding(name: string, head: Buffer, init: DatasetInit): string {
  const { encoding: stated, refusesGuess, onNote } = init;
  // A cut through a character would look like another encoding. No byte of one is below 0x80 in UTF-8.
  const end = head.length < startBytes ? head.length : head.findLastIndex((byte) => byte < 0x80) + 1;
  const sample = head.subarray(0, end);
  const decoded = decodeText(sample, stated) ?? refuse(`${name} is no text: it is ${nameBinary(head)}.`);

  if (stated !== undefined && decoded.text.length === sample.length) return stated;
  if (stated === undefined && !decoded.encoding.startsWith('utf-')) {
    if (refusesGuess && decoded.notes.length > 0) {
      refuse(
        `${name} is not UTF-8, and its encoding cannot be detected reliably.`,
        'Save it as UTF-8, or state its encoding, such as --encoding windows-1252 for Excel in Western Europe and America.',
      );
    }
    onNote(`${name} is not UTF-8, and is read as ${decoded.encoding}. If that is wrong, state its encoding.`);
  }
  return decoded.encoding;
}

function openDecoder(encoding: string): Decode {
  const decoder = iconv.getDecoder(encoding);
  return (chunk) => (chunk === undefined ? (decoder.end() ?? '') : decoder.write(Buffer.from(chunk)));
}

function openUtf8Decoder(name: string): Decode {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let lineCount = 0;

  return (chunk = undefined) => {
    const bytes = chunk ?? new Uint8Array();
    try {
      const text = decoder.decode(bytes, { stream: chunk !== undefined });
      for (let at = bytes.indexOf(lineFeed); at >= 0; at = bytes.indexOf(lineFeed, at + 1)) lineCount += 1;
      return text;
    } catch (cause) {
      // The chunk may begin inside a character of the one before.
      const from = lineCount === 0 ? 0 : bytes.findIndex((byte) => byte >> 6 !== 0b10);
      const lines = Buffer.from(bytes.subarray(from)).toString('latin1').split('\n');
      const at = lines.findIndex((line) => decodeUtf8(Buffer.from(line, 'latin1')) === undefined);
      const what = `Line ${lineCount + Math.max(0, at) + 1} of ${name} is not UTF-8.`;
      return refuse(what, 'Save the whole file as UTF-8, or state its encoding.', cause);
    }
  };
}
