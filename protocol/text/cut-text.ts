/** Shortens text without splitting a character. Half a surrogate pair can be neither signed nor stored. */

const segmenter = new Intl.Segmenter('en', { granularity: 'grapheme' });
/** The longest emoji sequence has 15 UTF-16 code units. A longer cluster is cut between its code points. */
const clusterLengthMax = 32;

/**
 * Returns the start of a text, with at most `lengthMax` UTF-16 code units, which is the unit of all limits on length.
 * The cut never splits a character as a reader sees it, such as an emoji, a flag or a letter with its accent. The result
 * is well-formed even if the text is not.
 */
export function cutText(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text.toWellFormed();
  return text.slice(0, findCut(text, Math.max(0, Math.floor(lengthMax)))).toWellFormed();
}

/** Returns the last position at or before `end` that lies between two characters. */
function findCut(text: string, end: number): number {
  const isAscii = text.charCodeAt(end - 1) < 0x80 && text.charCodeAt(end) < 0x80;
  if (end === 0 || isAscii) return end;

  const start = segmenter.segment(text.slice(0, end + 2)).containing(end)!.index;
  if (start > 0 && end - start <= clusterLengthMax) return start;
  return text.codePointAt(end - 1)! > 0xffff ? end - 1 : end;
}
