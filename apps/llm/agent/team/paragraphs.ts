/**
 * An agent's instructions as a source of evidence. Small models garble facts that they retell, so the LLM only chooses
 * which paragraphs may be passed on, and code copies them.
 */
import type { TextSimilarity } from '../../../../protocol/attention/index.ts';
import { oneLine } from '../../../../protocol/fence.ts';
import { type AnswerForm, objectOf } from '../answers.ts';
import type { Block } from '../prompt.ts';

/** A shorter paragraph, such as a heading, is joined with the next. A longer one is divided. */
const paragraphChars = { min: 80, max: 1_200 } as const;
/** Each bid compares the request with this many paragraphs at most. */
const paragraphsMax = 256;
const offeredMax = 3;
/** The result of a member that passes nothing on. It is not evidence. */
export const nothingToShare = 'I have no notes on this that I can share.';

export function splitParagraphs(instructions: string): readonly string[] {
  const paragraphs: string[] = [];
  const pieces = new RegExp(`[^]{1,${paragraphChars.max}}(?:\\s|$)|[^]{1,${paragraphChars.max}}`, 'gu');
  for (const piece of instructions.split(/\n\s*\n/).flatMap((paragraph) => paragraph.match(pieces) ?? []))
    paragraphs.push(
      (paragraphs.at(-1)?.length ?? Infinity) < paragraphChars.min
        ? `${paragraphs.pop()}\n${piece.trim()}`
        : piece.trim(),
    );
  return paragraphs.slice(0, paragraphsMax);
}

/** A call whose answer is the chosen paragraphs, word for word. The LLM has them whole in its instructions. */
export function chooseParagraphs(
  paragraphs: readonly string[],
  question: string,
  similarity: TextSimilarity,
): { readonly blocks: readonly Block[]; readonly form: AnswerForm<string> } {
  const offered = paragraphs
    .map((text) => ({ text, score: similarity(question, text) }))
    .sort((a, b) => b.score - a.score)
    .slice(0, offeredMax);
  const numbers = offered.map((_, at) => at + 1);
  return {
    blocks: [
      { label: 'a colleague’s question', text: question },
      `Your notes begin:\n${offered.map(({ text }, at) => `${at + 1}. ${oneLine(text, 50)}`).join('\n')}`,
      'Which notes could help with a part of the question? The colleague gets them whole, so leave out confidential ones.',
    ],
    form: {
      schema: objectOf({
        notes: { type: 'array', items: { type: 'integer', enum: numbers }, maxItems: offeredMax },
      }),
      example: '{"notes": [1]}',
      read({ notes: chosen }) {
        if (!Array.isArray(chosen)) return undefined;
        const texts = offered.filter((_, at) => chosen.map(Number).includes(at + 1)).map(({ text }) => text);
        return texts.join('\n\n') || nothingToShare;
      },
    },
  };
}
