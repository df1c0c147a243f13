/** Checks an answer's quotations against the passages that it was written from. */
import type { Excerpt } from '../passage.ts';

/**
 * Text in quotation marks of any language, or a line after `>`. An apostrophe as in `don't` is no
 * quotation mark.
 */
const quotation =
  /"([^"\n]+)"|„([^“”\n]+)[“”]|“([^”\n]+)”|«([^»\n]+)»|「([^」\n]+)」|(?<![\p{L}\p{N}])['‘]((?:[^'‘’\n]|(?<=\p{L})['’](?=\p{L})){1,500})['’](?![\p{L}\p{N}])|^> ?(.+)$/gmu;
const code = /```[\s\S]*?```|`[^`\n]*`/g;
/** Shorter text in quotation marks is usually a term or a title. */
const quotationCharsMin = 12;

/** A dash directly before a number or its currency sign. After a word or a number, it is a hyphen or marks a range. */
const minusSign = /(?<![\p{L}\p{N}%)-]|[\d%] )[-−–](?=(?:\p{Sc} ?)?\.?\d)/u;

interface Normalized {
  /** Only letters and digits, in lower case. */
  readonly text: string;
  /** The positions in `text` at which a negative number begins. */
  readonly negatives: readonly number[];
}

/**
 * Quotations in `answer` that occur in no source. Case, spacing and punctuation are ignored, but a number must keep its
 * minus sign. An ellipsis may skip text.
 */
export function findFalseQuotations(
  answer: string,
  sources: readonly Pick<Excerpt, 'text'>[],
): readonly string[] {
  const texts = sources.map(({ text }) => normalize(text));
  return [...answer.replaceAll(code, '').matchAll(quotation)]
    .map((match) => match.slice(1).find((group) => group !== undefined)!)
    .filter((quoted) => {
      const parts = quoted.split(/…|\.{3}/).map(normalize);
      const isInSource = texts.some((source) => containsInOrder(source, parts));
      if (isInSource) return false;

      // A short text in quotation marks is often a term, so it counts only if it has lost a source's minus sign.
      const isLong = normalize(quoted).text.length >= quotationCharsMin;
      const hasLostSign = () => texts.some(({ text }) => containsInOrder({ text, negatives: [] }, parts));
      return isLong || hasLostSign();
    });
}

function containsInOrder({ text, negatives }: Normalized, parts: readonly Normalized[]): boolean {
  const losesSign = (part: Normalized, at: number) =>
    negatives.some(
      (negative) =>
        negative >= at && negative < at + part.text.length && !part.negatives.includes(negative - at),
    );

  let from = 0;
  return parts.every((part) => {
    let at = text.indexOf(part.text, from);
    while (at >= 0 && losesSign(part, at)) at = text.indexOf(part.text, at + 1);
    from = at + part.text.length;
    return at >= 0;
  });
}

function normalize(written: string): Normalized {
  let text = '';
  const starts: number[] = [];
  for (const piece of written.normalize('NFKC').toLowerCase().split(minusSign)) {
    starts.push(text.length);
    text += piece.replaceAll(/[^\p{L}\p{N}]+/gu, '');
  }
  return { text, negatives: starts.slice(1) };
}
