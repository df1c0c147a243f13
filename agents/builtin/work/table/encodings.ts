/**
 * Which legacy encoding a text is in, told by its letters: `chardet` knows which letters follow each other in a language,
 * and a wrong reading puts signs and capitals into the middle of words.
 */
import { analyse } from 'chardet';
import iconv from 'iconv-lite';

/** Encodings that `chardet` does not know, each with one of the same letters that it does. */
const sisters: readonly (readonly [encoding: string, known: string, alike: RegExp])[] = [
  ['cp850', 'windows-1252', /^(windows-1252|iso-8859-1)$/i],
  ['cp852', 'windows-1250', /^(windows-1250|iso-8859-2)$/i],
  ['cp866', 'windows-1251', /^windows-1251$/i],
  ['macintosh', 'windows-1252', /^(windows-1252|iso-8859-1)$/i],
  ['maccyrillic', 'windows-1251', /^windows-1251$/i],
];
/** Lines with such letters looked at (judgement: thousands of words, some milliseconds). */
const probeBytes = 32 * 1024;
/** A sister's evidence is second-hand: it wins over an equal one only when the letters say so. */
const sisterWeight = 0.95;
/** Words without sentences tell `chardet` little. Then the more usual set is the more likely one (judgement). */
const usual: Readonly<Record<string, number>> = {
  'windows-1252': 10,
  'windows-1250': 6,
  'windows-1253': 1,
  'windows-1254': 3,
  'iso-8859-2': 3,
  macintosh: 1,
};
/** Letters beyond ASCII of the languages in Latin script: a wrong reading mixes those of several. */
const alphabets = [
  ...['àâæçéèêëîïôœùûüÿ', 'äöüß', 'áéíóúüñº', 'àèéìíîòóùú', 'áâãàçéêíóôõúü', 'åäöé', 'åæøé', 'áéíóúýðþæö'],
  ...['ąćęłńóśźż', 'áčďéěíňóřšťúůýž', 'áäčďéíĺľňóôŕšťúýž', 'áéíóöőúüű', 'ăâîșțşţ', 'čćđšž'],
  ...['çğıi̇öşüâî', 'ąčęėįšųūž', 'āčēģīķļņšūž', 'äõöüšž'],
].map((chars) => new Set(chars));

/** The most likely encoding of a text that is not Unicode, in small letters. */
export function guessEncoding(bytes: Uint8Array): string {
  const probe = foreignLines(bytes);
  const candidates = analyse(probe)
    .filter(({ name }) => name !== 'ASCII' && !name.startsWith('UTF'))
    .flatMap(({ name, confidence }) => windowsOf(name).map((encoding) => ({ encoding, confidence })));
  for (const [encoding, known, alike] of sisters) {
    const again = analyse(iconv.encode(iconv.decode(probe, encoding), known));
    const confidence = Math.max(
      0,
      ...again.filter(({ name }) => alike.test(name)).map((one) => one.confidence),
    );
    candidates.push({ encoding, confidence: confidence * sisterWeight });
  }
  // Thai has no frequencies anywhere; its letters alone must do.
  candidates.push({ encoding: 'windows-874', confidence: 8 });
  for (const encoding of Object.keys(usual)) candidates.push({ encoding, confidence: 0 });
  let best = { encoding: 'windows-1252', score: 0 };
  for (const { encoding, confidence } of candidates) {
    const text = iconv.decode(probe, encoding);
    const score = (confidence + (usual[encoding] ?? 0)) * (plausibility(text) * alphabetShare(text)) ** 3;
    if (score > best.score) best = { encoding, score };
  }
  return best.encoding;
}

/** Windows' own sets hold the letters of their ISO sisters and more, or differ in a few that may not occur. */
function windowsOf(name: string): readonly string[] {
  const lower = name.toLowerCase();
  const sets: Readonly<Record<string, readonly string[]>> = {
    'iso-8859-1': ['windows-1252'],
    'iso-8859-2': ['windows-1250', lower],
    'iso-8859-7': ['windows-1253', lower],
    'iso-8859-9': ['windows-1254'],
    'koi8-r': ['koi8-u'],
  };
  return sets[lower] ?? [lower];
}

/** Only lines with letters beyond ASCII say anything. */
function foreignLines(bytes: Uint8Array): Buffer {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const lines: Buffer[] = [];
  let size = 0;
  for (let at = 0; at < buffer.length && size < probeBytes; ) {
    const end = buffer.indexOf(10, at) < 0 ? buffer.length : buffer.indexOf(10, at) + 1;
    const line = buffer.subarray(at, Math.min(end, at + probeBytes));
    if (line.some((byte) => byte > 127)) {
      lines.push(line);
      size += line.length;
    }
    at = end;
  }
  return Buffer.concat(lines);
}

/** 0 to 1: how many of the Latin letters beyond ASCII belong to one language. */
function alphabetShare(text: string): number {
  const chars = text.toLowerCase().match(/(?=\P{ASCII})\p{Script=Latin}/gu) ?? [];
  const counts = alphabets.map((alphabet) => chars.filter((char) => alphabet.has(char)).length);
  return chars.length === 0 ? 1 : Math.max(...counts) / chars.length;
}

/** 0 to 1: how many of the letters beyond ASCII stand where letters stand. */
function plausibility(text: string): number {
  let [good, all] = [0, 0];
  for (const match of text.matchAll(/[^\p{ASCII}]/gu)) {
    const [char] = match;
    const [before, after] = [text[match.index - 1] ?? ' ', text[match.index + char.length] ?? ' '];
    all += 1;
    good += fitOf(char, before, after);
  }
  return all === 0 ? 1 : Math.max(0, good / all);
}

function fitOf(char: string, before: string, after: string): number {
  if (/[\p{Cc}\p{Co}\p{Cn}\ufffd]/u.test(char)) return -1;
  if (/[\p{L}\p{M}]/u.test(char)) {
    // A Japanese letter in an English word is an apostrophe of another encoding.
    if (!/\p{Script=Latin}|\p{M}/u.test(char) && (/[a-z]/i.test(before) || /[a-z]/i.test(after))) return -1;
    if (/\p{Lu}/u.test(char) && /\p{Ll}/u.test(before)) return -0.5;
    return /\p{Ll}/u.test(char) && /\p{Lu}/u.test(before) && /\p{Lu}/u.test(after) ? 0 : 1;
  }
  if (/[’‘]/.test(char)) return /\p{L}/u.test(before) ? 1 : 0;
  const isInWord = /\p{L}/u.test(before) && /\p{L}/u.test(after);
  return isInWord || !/[\p{Sc}\p{Zs}\p{Pd}\p{Pi}\p{Pf}°§…]/u.test(char) ? -2 : 0.5;
}
