/** Files and contributions as text for a prompt. */

import { oneLine } from '../../protocol/fence.ts';
import type { Contribution } from '../../protocol/job/job-view.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import type { Situation } from '../job/index.ts';
import type { Block } from './prompt.ts';

/** Larger files are named and not read: a model sees the beginning of a few pages at most. Judgement. */
const fileBytesMax = 4 * 1024 * 1024;

/** Types that hold no text; of others the bytes tell. */
const wordless = /^(image|audio|video|font)\/(?!svg)|^application\/(pdf|zip|vnd\.openxmlformats)/;

export function canBeShown({ bytes, mediaType }: FileReference): boolean {
  return bytes <= fileBytesMax && !wordless.test(mediaType);
}

export async function quoteFile(file: FileReference, { read }: Pick<Situation, 'read'>): Promise<Block> {
  const label = `file ${oneLine(file.name, 100)} (${oneLine(file.mediaType, 60)}, ${file.bytes} bytes)`;
  if (file.bytes > fileBytesMax) return `(The ${label} is too large to be shown here.)`;
  const text = decodeSavedText(await read(file));
  // A zero byte stands in no text: pictures, archives, programs.
  if (text.slice(0, 4_096).includes('\0')) return `(The ${label} is no text and cannot be shown here.)`;
  const lineCount = text.trimEnd().split('\n').length;
  return { label: `${label}, ${lineCount} lines`, text };
}

/** Prose as it is; of data what reads as text, else all of it. */
export function textOf(content: Contribution['content']): string {
  if (typeof content === 'string') return content;
  const text = content.markdown ?? content.text;
  return typeof text === 'string' ? text : JSON.stringify(content, null, 1);
}

/** What a model says instead of a text, in one line. */
export const signalWords = { cannot: 'CANNOT' } as const;

/** What follows the word on the first line, when the answer begins with it; small models decorate it and talk on. */
export function lineAfter(word: string, text: string): string | undefined {
  return new RegExp(`^\\W*${word}\\b[\\s:*]*(.*)`).exec(text)?.[1]?.trim();
}
