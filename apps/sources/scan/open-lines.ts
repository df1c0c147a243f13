/** The decoded and masked lines of any input, in blocks. Queries, following and citations all read lines through this. */
import { type MaskInit, maskCredentials } from '../../masking/credentials.ts';
import { maskFile } from '../../masking/mask-file.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { cutBetweenMessages, isContainerLog } from '../kinds/log/container-lines.ts';
import { decodeLines, type OpenText } from '../kinds/log/open-text.ts';
import { chooseLogFormat } from '../kinds/log/read-log.ts';
import type { TimeFormat } from '../kinds/log/timestamps.ts';
import { yieldTurn } from './turns.ts';

/** Also the longest line. An append changes only the last block. */
export const blockBytes = 4 * 2 ** 20;
/** Longer than a private key with a log's prefix on each line. */
const beforeBytes = 24_000;
const newline = 10;

/** Whole lines, apart from the last one of a file. It is valid until the next block is read. */
export interface Block {
  readonly bytes: Buffer;
  readonly position: number;
  /** The bytes before the block, because a credential may begin there. */
  readonly before: Buffer;
}

export interface OpenLines {
  readonly text: OpenText;
  readonly format: TimeFormat | undefined;
  /** Reads up to the size that a file had when it was opened. `start` must begin a line. */
  readBlocks(start?: number): AsyncGenerator<Block>;
  /** One text for each line of the block. */
  mask(block: Block): Promise<string[]>;
}

/** Resolves with `undefined` if the input has no lines. */
export async function withLines<Result>(
  input: Input,
  init: MaskInit,
  use: (lines: OpenLines) => Promise<Result>,
): Promise<Result | undefined> {
  const { lines } = kindOf(input);
  const text = lines?.open(input);
  if (text === undefined) return undefined;

  try {
    // Choosing costs more than opening, and a comparison of files needs no format.
    let chosen: { readonly format: TimeFormat | undefined } | undefined;
    function chooseFormat(): TimeFormat | undefined {
      chosen ??= { format: lines!.kind === 'text' ? undefined : chooseLogFormat(text!, input) };
      return chosen.format;
    }
    const { head } = text;

    async function mask({ bytes, before, position }: Block): Promise<string[]> {
      const format = chooseFormat()?.share ? chooseFormat() : undefined;
      const isContainer = format !== undefined && isContainerLog(head);
      // Lines without times may be a table, whose header says which cells are secret.
      const header = format === undefined ? head.slice(0, head.indexOf('\n') + 1) : '';

      const startsAtFileStart = position === before.length;
      const firstWholeLineAt = format && startsAtFileStart ? 0 : before.indexOf(newline) + 1;
      const earlier = before.subarray(firstWholeLineAt);
      const lead = before.length === 0 ? '' : header + decodeLines(earlier);
      // A follower may have stopped between the pieces of a message.
      const whole = isContainer ? decodeLines(Buffer.concat([earlier, bytes])) : lead + decodeLines(bytes);
      const masked = await (format ? maskCredentials(whole, init) : maskFile(input.file, whole, init));
      // The result has only the block's own lines: no lead, and no empty text after a final line break.
      const leadLineCount = lead.split('\n').length - 1;
      const sliceEnd = bytes.at(-1) === newline ? -1 : undefined;
      return masked.split('\n').slice(leadLineCount, sliceEnd);
    }

    return await use({
      text,
      get format() {
        return chooseFormat();
      },
      mask,
      readBlocks: (start = 0) => readBlocks(text, start),
    });
  } finally {
    text.close();
  }
}

async function* readBlocks(text: OpenText, start: number): AsyncGenerator<Block> {
  const end = text.canSeek ? text.bytes : Infinity;
  if (start >= end) return;
  const buffer = Buffer.allocUnsafe(Math.min(blockBytes, end - start));
  let before = await readBefore(text, start);
  let position = start;
  let filled = 0;

  for (let isLast = false; !isLast;) {
    await yieldTurn();
    const count = await text.read(buffer.subarray(filled, end - position), position + filled);
    filled += count;
    isLast = count === 0 || position + filled === end;
    if (!isLast && filled < buffer.length) continue;

    // Rotation by truncation can leave zeros at the start of a log.
    let zeros = 0;
    while (zeros < filled && buffer[zeros] === 0) zeros += 1;
    const cut = isLast ? filled : cutBetweenMessages(buffer, buffer.lastIndexOf(newline) + 1) || zeros;
    if (cut === 0 && !isLast) throw new Error(`it has a line of more than ${blockBytes / 2 ** 20} MiB`);

    const bytes = buffer.subarray(zeros, cut);
    if (bytes.length > 0) yield { bytes, position: position + zeros, before };
    before = Buffer.from(bytes.subarray(-beforeBytes));
    buffer.copyWithin(0, cut, filled);
    filled -= cut;
    position += cut;
  }
}

/** The last bytes before `end`. A stream is read up to there. */
export async function readBefore(text: OpenText, end: number): Promise<Buffer> {
  let position = text.canSeek ? Math.max(0, end - beforeBytes) : 0;
  const buffer = Buffer.allocUnsafe(Math.min(blockBytes, end - position));
  let last: Buffer = Buffer.alloc(0);

  while (position < end) {
    const count = await text.read(buffer.subarray(0, end - position), position);
    if (count === 0) break;
    last = Buffer.concat([last, buffer.subarray(0, count).subarray(-beforeBytes)]).subarray(-beforeBytes);
    position += count;
  }
  return last;
}
