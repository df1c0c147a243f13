/** The prefilter: one pass finds the few lines that each rule has to see. */

import { type DerivedText, findSegment } from './decode-escapes.ts';
import { startsWith } from './find-needles.ts';
import type { Rule } from './rules.ts';

const caseBits = 0x20202020;
const paddingBytes = 4;
const slotCount = 2 ** 16;

/** Hashes the three lower bytes. */
const slotOf = (gram: number) => Math.imul(gram << 8, 0x9e3779b1 | 0) >>> 16;

/**
 * Returns a function that lists the suspect positions for each rule. Triggers are too short for `createNeedleFinder`
 * to skip bytes, and it does not say which needle it has found.
 */
export function createSuspectFinder(rules: readonly Pick<Rule, 'triggers' | 'suspect'>[]) {
  const triggers = rules.flatMap((rule, index) =>
    rule.triggers.map((text) => ({ needle: Buffer.from(text), index })),
  );
  const bySlot = Map.groupBy(triggers, ({ needle }) => slotOf(needle.readUIntLE(0, 3) | caseBits));
  const isUsed = new Uint8Array(slotCount);
  for (const slot of bySlot.keys()) isUsed[slot] = 1;

  return (text: string): number[][] => {
    // Latin-1 keeps the positions. Other characters can only add suspects.
    const bytes = Buffer.allocUnsafe(text.length + paddingBytes).fill(0, text.length);
    bytes.write(text, 'latin1');
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const suspects = rules.map(({ suspect }) => suspect?.(text) ?? []);

    for (const at of listCandidates(view, text.length, isUsed)) {
      for (const { needle, index } of bySlot.get(slotOf(view.getInt32(at, true) | caseBits))!) {
        if (startsWith(bytes, at, needle)) suspects[index]!.push(at);
      }
    }
    return suspects;
  };
}

/** Most of the masker's time is spent here. Each read of four bytes serves two positions. */
function listCandidates(view: DataView, length: number, isUsed: Uint8Array): number[] {
  const found: number[] = [];
  for (let at = 0; at < length; at += 2) {
    const gram = view.getInt32(at, true) | caseBits;
    if (isUsed[slotOf(gram)] !== 0) found.push(at);
    if (isUsed[slotOf(gram >> 8)] !== 0) found.push(at + 1);
  }
  return found;
}

/** The lines that contain these positions, as one text. */
export function selectLines(text: string, positions: readonly number[]): DerivedText {
  const lines: string[] = [];
  const starts: number[] = [];
  const shifts: number[] = [];
  let length = 0;
  let lineEnd = 0;

  for (const at of Uint32Array.from(positions).sort()) {
    if (at < lineEnd) continue;
    const lineStart = at === 0 ? 0 : text.lastIndexOf('\n', at - 1) + 1;
    lineEnd = text.indexOf('\n', at) + 1 || text.length;
    lines.push(text.slice(lineStart, lineEnd));
    starts.push(length);
    shifts.push(lineStart - length);
    length += lineEnd - lineStart;
  }

  const shiftAt = (at: number) => shifts[findSegment(starts, at)]!;
  return {
    text: lines.join(''),
    locate: (start, end) => ({ start: start + shiftAt(start), end: end + shiftAt(end - 1) }),
  };
}
