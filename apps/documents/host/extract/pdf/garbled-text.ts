/** Detects text in a font whose mapping to Unicode is missing or wrong. Such a page looks right, but reads as other characters. */
import type { Glyph } from './drawing.ts';

/** A missing mapping often yields control characters and private codes. */
const undecoded = /[\p{Cc}\p{Co}\ufffd]/gu;
/** On their own, such codes are bullets. In a word or a number, they are lost letters or signs. */
const undecodedInWord = /[\p{Cc}\p{Co}\ufffd]\d|[\p{L}\d][\p{Cc}\p{Co}\ufffd]+[\p{L}\d]/u;

/** In thousandths of the font size. Proportional typefaces differ far less than their narrow and wide letters do. */
const usualWidths = new Map(
  Object.entries({
    'ijl.,:;': 270,
    'Ifrt()': 340,
    abcdeghknopqsuvxyz023456789: 510,
    EFLPSTZ: 600,
    ABCDGHKNOQRUVXY: 700,
    'mwMW%': 850,
  }).flatMap(([characters, width]) => Array.from(characters, (character) => [character, width] as const)),
);
const scriptBlocksMax = 5;
const deviationMax = 1.55;
/** Small capitals make a few letters wider. */
const misfits = { countMin: 3, shareMin: 0.15 } as const;

/** `texts` are the fragments of a page. */
export function isGarbled(texts: readonly string[], glyphs: readonly Glyph[]): boolean {
  const all = texts.join('');
  if ((all.match(undecoded)?.length ?? 0) > Math.max(3, 0.03 * all.length)) return true;
  if (texts.some((text) => undecodedInWord.test(text))) return true;
  return [...Map.groupBy(glyphs, ({ font }) => font).values()].some(
    (own) => hasWrongWidths(own) || mixesScripts(own),
  );
}

/** Without a mapping, the glyph numbers of a Chinese or Japanese font are scattered over the Unicode blocks of other scripts. */
function mixesScripts(glyphs: readonly Glyph[]): boolean {
  const codes = glyphs.map(({ text }) => text.charCodeAt(0)).filter((code) => code >= 0x700 && code < 0x1d00);
  return new Set(codes.map((code) => code >> 8)).size > scriptBlocksMax;
}

/** A wrong mapping gives an "i" the width of an "o", and an "m" the width of a "t". */
function hasWrongWidths(glyphs: readonly Glyph[]): boolean {
  const widths = new Map<string, number>();
  for (const { text, width } of glyphs) if (width > 0 && usualWidths.has(text)) widths.set(text, width);
  const isMonospaced = Math.max(...widths.values()) < 1.3 * Math.min(...widths.values());
  if (isMonospaced) return false;
  const ratios = [...widths].map(([text, width]) => width / usualWidths.get(text)!).sort((a, b) => a - b);
  const median = ratios[ratios.length >> 1]!;
  const count = ratios.filter((ratio) => Math.max(ratio / median, median / ratio) > deviationMax).length;
  return count >= Math.max(misfits.countMin, misfits.shareMin * ratios.length);
}
