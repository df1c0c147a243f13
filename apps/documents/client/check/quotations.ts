/** Checks an answer's quotations against the passages that it was written from. */
import type { Excerpt } from '../passage.ts';

const quotation =
  /"([^"\n]+)"|„([^“”\n]+)[“”]|“([^”\n]+)”|«([^»\n]+)»|「([^」\n]+)」|(?<![\p{L}\p{N}])['‘]((?:[^'‘’\n]|(?<=\p{L})['’](?=\p{L})){1,500})['’](?![\p{L}\p{N}])|^> ?(.+)$/gmu;
const code = /```[\s\S]*?```|`[^`\n]*`/g;
/** Shorter text in quotation marks is usually a term or a title. */
const quotationCharsMin = 12;

/** Quotations in `answer` that occur in no source. Case, spacing and punctuation are ignored; an ellipsis may skip text. */
export function findFalseQuotations(
  answer: string,
  sources: readonly Pick<Excerpt, 'text'>[],
): readonly string[] {
  const texts = sources.map(({ text }) => normalize(text));
  return [...answer.replaceAll(code, '').matchAll(quotation)]
    .map((match) => match.slice(1).find((group) => group !== undefined)!)
    .filter((quoted) => normalize(quoted).length >= quotationCharsMin)
    .filter((quoted) => !texts.some((text) => containsInOrder(text, quoted.split(/…|\.{3}/).map(normalize))));
}

function containsInOrder(text: string, parts: readonly string[]): boolean {
  let from = 0;
  return parts.every((part) => {
    const at = text.indexOf(part, from);
    from = at + part.length;
    return at >= 0;
  });
}

function normalize(text: string): string {
  return text
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}]+/gu, '');
}
