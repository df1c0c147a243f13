/**
 * PDF.js reverses right-to-left text letter by letter, which also reverses the letters inside a ligature such as
 * lam-alef. The drawing operations show which letters are one glyph.
 */
const arabicWord = /[\u0600-\u06ff]+/g;

export const hasArabic = (text: string) => /[\u0600-\u06ff]/.test(text);

/** `glyphs` are the texts of a page's glyphs. Both they and the calls of the result are in the order of drawing. */
export function createLigatureRepair(glyphs: readonly string[]): (text: string) => string {
  const arabic = glyphs.filter(hasArabic);
  const reverse = (text: string) => [...text].reverse().join('');
  const drawn = arabic.join('');
  const repaired = arabic.map(reverse).join('');
  let position = 0;
  return (text) => {
    if (drawn === repaired) return text;
    const words = (text.match(arabicWord) ?? []).reverse().map((word) => {
      const at = drawn.indexOf(reverse(word), position);
      if (at < 0) return word;
      position = at + word.length;
      const right = reverse(repaired.slice(at, position));
      // A match that cuts through a glyph is no match.
      return [...right].sort().join() === [...word].sort().join() ? right : word;
    });
    return text.replaceAll(arabicWord, () => words.pop()!);
  };
}
