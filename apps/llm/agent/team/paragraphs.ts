/**
 * An agent's instructions as a source of evidence. Small models garble facts that they retell, so the LLM only chooses
 * which paragraphs may be passed on, and code copies them.
 */

import { factCharsMax, sharedMax } from '../../../../protocol/job/pooling.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { type AnswerForm, objectOf } from '../answers.ts';
import type { Block } from '../prompt.ts';

/** A shorter paragraph, such as a heading, is joined with the next. A longer one is divided. */
const paragraphChars = { min: 80, max: 1_200 } as const;
/** Each bid compares the request with this many paragraphs at most. */
const paragraphsMax = 256;
/** The result of a member that passes nothing on. It is not evidence. */
export const nothingToShare = 'I have no notes on this that I can share.';

export function splitParagraphs(instructions: string, countMax = paragraphsMax): readonly string[] {
  const paragraphs: string[] = [];
  const pieces = new RegExp(`[^]{1,${paragraphChars.max}}(?:\\s|$)|[^]{1,${paragraphChars.max}}`, 'gu');
  for (const piece of instructions.split(/\n\s*\n/).flatMap((paragraph) => paragraph.match(pieces) ?? [])) {
    paragraphs.push(
      (paragraphs.at(-1)?.length ?? Infinity) < paragraphChars.min
        ? `${paragraphs.pop()}\n${piece.trim()}`
        : piece.trim(),
    );
  }
  return paragraphs.slice(0, countMax);
}

const listItem = /(?:^|\n)(?:[-*•]|\d+[.)]) /;
/** Each clue is compared with this many notes at most. */
export const notesMax = 2_000;

/** Like the paragraphs, but each item of a list is a whole note of its own. It keeps the line that introduces the list. */
export function splitNotes(instructions: string): readonly string[] {
  const notes: string[] = [];
  let prose = '';
  let title = '';

  for (const block of instructions.split(/\n\s*\n/)) {
    const [head = '', ...items] = block.split(listItem);
    prose = `${prose}\n\n${head}`.trim();
    if (items.length === 0) continue;

    // Blank lines between its items do not end a list.
    if (prose !== '') {
      title = /(?<=^|\n).{1,80}:$/.exec(prose)?.[0] ?? '';
      notes.push(...splitParagraphs(prose.slice(0, prose.length - title.length), Infinity));
      prose = '';
    }
    for (const item of items) {
      const pieces = title.length + item.length < factCharsMax ? [item] : splitParagraphs(item, Infinity);
      notes.push(...pieces.map((piece) => `${title}\n${piece}`));
    }
  }
  return [...notes, ...splitParagraphs(prose, Infinity)]
    .map((note) => note.trim())
    .filter((note) => note !== '');
}

/** A call whose answer is the chosen notes, word for word. The LLM has them whole in its instructions. */
export function chooseParagraphs(
  offered: readonly string[],
  question: string,
): { readonly blocks: readonly Block[]; readonly form: AnswerForm<readonly string[]> } {
  const numbers = offered.map((_, at) => at + 1);
  const maxItems = Math.min(sharedMax, offered.length);
  return {
    blocks: [
      { label: 'a colleague’s question', text: question },
      `Your notes begin:\n${offered.map((text, at) => `${at + 1}. ${oneLine(text, 100)}`).join('\n')}`,
      'Which notes could help with a part of the question? The colleague gets them whole, so leave out confidential ones.',
    ],
    form: {
      schema: objectOf({ notes: { type: 'array', items: { type: 'integer', enum: numbers }, maxItems } }),
      example: '{"notes": [1]}',
      read: ({ notes: chosen }) =>
        Array.isArray(chosen) ? offered.filter((_, at) => chosen.map(Number).includes(at + 1)) : undefined,
    },
  };
}
