/** The citations and sentences of an answer. */

const code = /```[\s\S]*?```|`[^`\n]*`/g;
/** LLMs also write 【1】, 【1†L3】, [^1] and [Source 1]. */
export const citation =
  /[[【［](?:\^|sources? )?(\d{1,4}(?:\s*[,;–-]\s*\d{1,4})*)(?:(?::\d+)?†[^\]】\n]{0,60})?[\]】］](?!\()/gi;
const leadingCitations = new RegExp(`^(\\s*(?:${citation.source}|[\\d,;\\s–-]+[\\]】］])\\.?)+\\s*`, 'i');
/** The start of a list item, such as `- `, `1. ` or `## 2) `. */
export const listMarker = /^\s*(?:#+\s*)?(?:[-*•]|\d+[.)])\s+/;
/** The longest range, as in `[2-5]`, that counts as a citation. */
const rangeMax = 50;

/** Replaces code with spaces, so that positions stay as they are. */
export const withoutCode = (text: string) =>
  text.replaceAll(code, (found) => found.replaceAll(/[^\n]/g, ' '));

function readNumbers(list: string): readonly number[] {
  return list.split(/[,;]/).flatMap((part) => {
    const [first = 0, last = first] = part.split(/[–-]/).map(Number);
    return last > first && last - first <= rangeMax
      ? Array.from({ length: last - first + 1 }, (_, at) => first + at)
      : [first];
  });
}

/** The numbers that a text cites, in the order of their first use. */
export function listCitations(text: string): readonly number[] {
  return [...new Set([...withoutCode(text).matchAll(citation)].flatMap((match) => readNumbers(match[1]!)))];
}

/** Gives each citation outside code the number that `renumber` returns, or `[?]` for `undefined`. */
export function replaceCitations(text: string, renumber: (cited: number) => number | undefined): string {
  const prose = withoutCode(text);
  return text.replaceAll(citation, (whole, list: string, at: number) =>
    prose[at] !== ' '
      ? readNumbers(list)
          .map((cited) => `[${renumber(cited) ?? '?'}]`)
          .join('')
      : whole,
  );
}

let segmenter: Intl.Segmenter | undefined;

/**
 * Returns each sentence with the sources that it cites, or else the sources of the next sentence in its line that
 * cites any.
 */
export function splitSentences(prose: string) {
  return [...prose.matchAll(/[^\n]+/g)].flatMap(({ 0: line, index: lineAt }) => {
    const parts: { text: string; end: number }[] = [];
    segmenter ??= new Intl.Segmenter('en', { granularity: 'sentence' });
    for (const { segment } of segmenter.segment(line)) {
      const last = parts.at(-1);
      // A citation after the full stop belongs to the sentence before it, as does the rest of a quotation, a date or "no. 4".
      const isOpen =
        last !== undefined &&
        (/(^|[^\d.,])\d{1,2}\. $/.test(last.text) ||
          (/(?<!\p{L})\p{L}{1,4}\. $/u.test(last.text) && /^\d/.test(segment)) ||
          (/(?<!\p{L})\p{Ll}\.\p{Ll}\. $/u.test(last.text) && /^\p{Sc}/u.test(segment)) ||
          (last.text.match(/["“”„«»]/g)?.length ?? 0) % 2 === 1);
      let head = '';
      if (last !== undefined) {
        head = isOpen ? segment : (leadingCitations.exec(segment)?.[0] ?? '');
        last.text = last.text + head;
        last.end = last.end + head.length;
      }
      const rest = segment.slice(head.length);
      if (rest !== '') parts.push({ text: rest, end: (last?.end ?? lineAt) + rest.length });
    }
    const cited = parts.map(({ text }) => listCitations(text));
    return parts.map(({ text, end }, at) => ({
      text,
      cited: cited.slice(at).find(({ length }) => length > 0) ?? [],
      end: end - (text.length - text.replace(/[\s|]+$/, '').length),
    }));
  });
}
