/** The one masker: finds and masks credentials in text. `mask-rows.ts` and `mask-file.ts` add what a table reveals. */

import { type DerivedText, decodeEscapes } from './masker/decode-escapes.ts';
import { isHarmlessField, isUnmasked, type MaskInit } from './masker/fields.ts';
import { createSuspectFinder, selectLines } from './masker/find-suspects.ts';
import type { FoundCredential } from './masker/found-credential.ts';
import { rules } from './masker/rules.ts';
import { findVendorFormats, vendorTriggers } from './masker/vendor-formats.ts';

export type { FoundCredential, MaskInit };

/** Part of the key of everything that stores masked text. Increase it whenever a rule changes. */
export const maskerVersion = 4;

export const credentialMask = '[credential]';

/** Kinds that are recognised by their surroundings. Source code and its tests often have harmless ones. */
export const contextualKinds: readonly string[] = [
  'assignment',
  'authorization',
  'cookie',
  'flag',
  'key-variable',
  'short-flag',
  'sql-password',
  'url-password',
  'password-hash',
  'database-connection-string',
];

/** As in a URL inside JSON inside a line of Docker's log, exported as CSV. */
const encodingsMax = 4;

const findSuspects = createSuspectFinder([
  ...rules,
  { triggers: Object.values(vendorTriggers).flat() },
  // A colour code may split a trigger, and an encoder may hide the `@` of a URL or the `$` of a hash.
  {
    triggers: ['u001b', 'x1b[', '033[', '%1b', '%40', '%24', '%25', 'u0040', 'u0024'],
    suspect: (text) => (text.includes('\x1b') ? listLineStarts(text) : []),
  },
]);

/** Returns ranges in ascending order that do not overlap. `skipsPrefilter` gives the same result slowly, for comparison. */
export async function findCredentials(
  text: string,
  init: MaskInit = {},
  skipsPrefilter = false,
): Promise<FoundCredential[]> {
  const { found, forVendors } = findGeneric(text, init, skipsPrefilter);
  for (const part of forVendors) {
    for (const format of await findVendorFormats(part.text)) {
      found.push({ ...format, ...part.locate(format.start, format.end) });
    }
  }
  return mergeRanges(found);
}

/** Replaces each credential with `[credential]`. Line breaks stay, so line numbers remain valid. */
export async function maskCredentials(text: string, init?: MaskInit): Promise<string> {
  return maskRanges(text, await findCredentials(text, init));
}

/** The ranges may overlap. */
export function maskRanges(text: string, found: readonly FoundCredential[]): string {
  let masked = '';
  let at = 0;
  for (const { start, end, quote = '' } of mergeRanges(found)) {
    const lineBreaks = text.slice(start, end).replaceAll(/[^\r\n]+/g, '');
    masked += text.slice(at, start) + quote + credentialMask + quote + lineBreaks;
    at = end;
  }
  return masked + text.slice(at);
}

/** Masks consecutive texts in one scan, which is faster, and finds a key that spans several of them. */
export async function maskEach(
  texts: readonly string[],
  find: (joined: string) => Promise<FoundCredential[]> | FoundCredential[] = findCredentials,
): Promise<readonly string[]> {
  const joined = texts.join('\n');
  const masked = maskRanges(joined, await find(joined));
  if (masked === joined) return texts;

  const lines = masked.split('\n');
  let end = 0;
  return texts.map((text) => {
    const start = end;
    end += text.split('\n').length;
    return lines.slice(start, end).join('\n');
  });
}

/** Blanks the generic credentials, and every long run of letters and digits. It is fast enough for each line of a search. */
export function blankCredentials(text: string, init: MaskInit = {}): string {
  let blanked = text;
  for (const { start, end } of findGeneric(text, init, false).found) {
    blanked = blanked.slice(0, start) + ' '.repeat(end - start) + blanked.slice(end);
  }
  return blanked.replaceAll(/[A-Za-z\d]{16,}/g, (run) => (/\d/.test(run) ? ' ' : run));
}

/** Applies the rules to the text and to each decoding of it. Also returns the lines that secretlint has to see. */
function findGeneric(original: string, init: MaskInit, skipsPrefilter: boolean) {
  const foundCredentials: FoundCredential[] = [];
  const forVendors: DerivedText[] = [];
  const isHarmless = ({ field }: FoundCredential) =>
    field !== undefined && (isHarmlessField(field) || isUnmasked(field, init));
  let layer: DerivedText = { text: original, locate: (start, end) => ({ start, end }) };

  for (let depth = 0; depth <= encodingsMax; depth += 1) {
    const { text } = layer;
    const suspects = findSuspects(text);
    if (skipsPrefilter) suspects.fill(listLineStarts(text));
    if (suspects.every(({ length }) => length === 0)) break;
    const select = (positions: readonly number[]) => chain(layer, selectLines(text, positions));

    for (const [at, rule] of rules.entries()) {
      // A decoded layer has only the suspect lines, whose neighbours differ from those in the text.
      if (suspects[at]!.length === 0 || (rule.spansLines && depth > 0)) continue;
      const part = rule.spansLines ? layer : select(suspects[at]!);
      for (const credential of rule.find(part.text)) {
        if (!isHarmless(credential)) {
          foundCredentials.push({ ...credential, ...part.locate(credential.start, credential.end) });
        }
      }
    }
    if (suspects[rules.length]!.length > 0) forVendors.push(select(suspects[rules.length]!));

    const encoded = select(suspects.flat());
    layer = chain(encoded, decodeEscapes(encoded.text));
    if (layer.text.length === encoded.text.length) break;
  }
  return { found: foundCredentials, forVendors };
}

function chain(outer: DerivedText, inner: DerivedText): DerivedText {
  return {
    text: inner.text,
    locate(from, to) {
      const { start, end } = inner.locate(from, to);
      return outer.locate(start, end);
    },
  };
}

function listLineStarts(text: string): number[] {
  const starts = [0];
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) starts.push(at + 1);
  return starts;
}

function mergeRanges(found: readonly FoundCredential[]): FoundCredential[] {
  const merged: FoundCredential[] = [];

  for (const next of found.toSorted((a, b) => a.start - b.start)) {
    const last = merged.at(-1);
    if (last === undefined || last.end <= next.start) {
      merged.push(next);
      continue;
    }
    const kind = contextualKinds.includes(last.kind) ? next.kind : last.kind;
    merged[merged.length - 1] = { ...last, end: Math.max(last.end, next.end), kind };
  }
  return merged;
}
