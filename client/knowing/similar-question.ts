/** An earlier question that is not surely the same: the asker is shown it, and decides. */
import { rewordedCharsMax } from './same-question.ts';
import { listBases } from './same-word.ts';
import { joints, wordings } from './wordings.ts';

/** Of the telling words of both, the share that they have in common. Judgement. */
const sharedMin = 0.4;
const grammar = new Set([...joints, 'many', 'much', 'we', 'our']);

/** The nearest whose answer is still kept, and how to get that, in words. */
export function describeSimilar(
  question: string,
  earlier: readonly string[],
  isKept: (question: string) => boolean,
): string | undefined {
  if (question.length > rewordedCharsMax) return undefined;
  const asked = listTelling(question);
  const nearest = earlier
    .filter((text) => text.length <= rewordedCharsMax)
    .map((text) => {
      const words = listTelling(text);
      const bases = new Set(words.flatMap(listBases));
      const sharedCount = asked.filter((word) => listBases(word).some((base) => bases.has(base))).length;
      return { text, share: (2 * sharedCount) / (asked.length + words.length) };
    })
    .filter(({ share }) => share >= sharedMin)
    .sort((a, b) => b.share - a.share)
    .find(({ text }) => isKept(text));
  if (nearest === undefined) return undefined;
  const [then, now] = [listOnlyIn(nearest.text, question), listOnlyIn(question, nearest.text)];
  const difference = then + now === '' ? 'the order of its words' : `${then || '…'} / ${now || '…'}`;
  return `an earlier question differs in ${difference}. If it asks the same, add --same-as with its words: "${nearest.text}"`;
}

function listOnlyIn(text: string, other: string): string {
  const split = (one: string) =>
    one
      .toLowerCase()
      .split(/[?.,!]*(?:\s+|$)/)
      .filter(Boolean);
  const others = new Set(split(other));
  return split(text)
    .filter((word) => !others.has(word))
    .join(' ');
}

function listTelling(text: string): readonly string[] {
  const words = (text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []).map((word) => wordings.get(word) ?? word);
  return words.filter((word) => word !== '-' && !grammar.has(word));
}
