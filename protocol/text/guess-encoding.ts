/**
 * Guesses the legacy encoding of a text. `chardet` scores character sequences. A second score penalizes decodings that put
 * symbols or capitals in the middle of words, which helps with short texts.
 */
import { analyse } from 'chardet';
import { decodeAs, encodeAs } from './code-pages.ts';

/** Encodings that `chardet` does not know, each with a known encoding of the same alphabet. */
const sisters: readonly (readonly [encoding: string, known: string, alike: RegExp])[] = [
  ['cp850', 'windows-1252', /^(windows-1252|iso-8859-1)$/i],
  ['cp852', 'windows-1250', /^(windows-1250|iso-8859-2)$/i],
  ['cp866', 'windows-1251', /^windows-1251$/i],
  ['macintosh', 'windows-1252', /^(windows-1252|iso-8859-1)$/i],
  ['maccyrillic', 'windows-1251', /^windows-1251$/i],
];
/** The sample size: thousands of words, scored in a few milliseconds. */
const probeBytes = 32 * 1024;
/** The score of a transcoded sample is indirect evidence, so it loses a tie. */
const sisterWeight = 0.95;
/** Priors for short texts, where `chardet` has little evidence. */
const usual: Readonly<Record<string, number>> = {
  'windows-1252': 10,
  'windows-1250': 6,
  'windows-1253': 1,
  'windows-1254': 3,
  'iso-8859-2': 3,
  macintosh: 1,
};
/** The non-ASCII characters of the languages in Latin script: a wrong reading mixes those of several. */
const alphabets = [
  ...['àâæçéèêëîïôœùûüÿ', 'äöüß', 'áéíóúüñº', 'àèéìíîòóùú', 'áâãàçéêíóôõúü', 'åäöé', 'åæøé', 'áéíóúýðþæö'],
  ...['ąćęłńóśźż', 'áčďéěíňóřšťúůýž', 'áäčďéíĺľňóôŕšťúýž', 'áéíóöőúüű', 'ăâîșțşţ', 'čćđšž'],
  ...['çğıi̇öşüâî', 'ąčęėįšųūž', 'āčēģīķļņšūž', 'äõöüšž'],
].map((chars) => new Set(chars));

/** The most likely encoding of a text that is not Unicode, in lower case. */
export function guessEncoding(bytes: Uint8Array): string {
  const probe = foreignLines(bytes);
  const candidates = analyse(probe)
    .filter(({ name }) => name !== 'ASCII' && !name.startsWith('UTF'))
    .flatMap(({ name, confidence }) => windowsOf(name).map((encoding) => ({ encoding, confidence })));
  for (const [encoding, known, alike] of sisters) {
    const again = analyse(encodeAs(decodeAs(probe, encoding) ?? '', known));
    const confidence = Math.max(
      0,
      ...again.filter(({ name }) => alike.test(name)).map((one) => one.confidence),
    );
    candidates.push({ encoding, confidence: confidence * sisterWeight });
  }
  // There is no frequency data for Thai, so it is scored by its characters alone.
  candidates.push({ encoding: 'windows-874', confidence: 8 });
  for (const encoding of Object.keys(usual)) candidates.push({ encoding, confidence: 0 });
  let best = { encoding: 'windows-1252', score: 0 };
  for (const { encoding, confidence } of candidates) {
    const text = decodeAs(probe, encoding);
    if (text === undefined) continue;
    const score = (confidence + (usual[encoding] ?? 0)) * (plausibility(text) * alphabetShare(text)) ** 3;
    if (score > best.score) best = { encoding, score };
  }
  return best.encoding;
}

/** Maps an ISO encoding to the Windows code page that extends it, or to both where they differ. */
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

/** Samples the lines that have non-ASCII bytes. */
function foreignLines(bytes: Uint8Array): Uint8Array {
  const sample = new Uint8Array(2 * probeBytes);
  let size = 0;
  for (let at = 0; at < bytes.length && size < probeBytes;) {
    const end = bytes.indexOf(10, at) + 1 || bytes.length;
    const line = bytes.subarray(at, Math.min(end, at + probeBytes));
    if (line.some((byte) => byte > 127)) {
      sample.set(line, size);
      size += line.length;
    }
    at = end;
  }
  return sample.subarray(0, size);
}

/** The share (0 to 1) of non-ASCII Latin characters that belong to a single language's alphabet. */
function alphabetShare(text: string): number {
  const chars = text.toLowerCase().match(/(?=\P{ASCII})\p{Script=Latin}/gu) ?? [];
  const counts = alphabets.map((alphabet) => chars.filter((char) => alphabet.has(char)).length);
  return chars.length === 0 ? 1 : Math.max(...counts) / chars.length;
}

/** The share (0 to 1) of non-ASCII characters that appear in plausible positions within words. */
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
    // A Japanese character in an English word is an apostrophe of another encoding.
    if (!/\p{Script=Latin}|\p{M}/u.test(char) && (/[a-z]/i.test(before) || /[a-z]/i.test(after))) return -1;
    // A lone accented character is more often a dash or a currency sign of another encoding than a word.
    if (/\p{Script=Latin}/u.test(char) && !/\p{L}/u.test(before + after)) return 0.25;
    if (/\p{Lu}/u.test(char) && /\p{Ll}/u.test(before)) return -0.5;
    return /\p{Ll}/u.test(char) && /\p{Lu}/u.test(before) && /\p{Lu}/u.test(after) ? 0 : 1;
  }
  if (/[’‘]/.test(char)) return /\p{L}/u.test(before) ? 1 : 0;
  const isInWord = /\p{L}/u.test(before) && /\p{L}/u.test(after);
  return isInWord || !/[\p{Sc}\p{Zs}\p{Pd}\p{Pi}\p{Pf}°§…]/u.test(char) ? -2 : 0.8;
}
