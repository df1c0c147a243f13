/** The prefilter: one pass finds the few lines that each rule has to see. */
import { type DerivedText, findSegment } from './decode-escapes.ts';
import { createNeedleFinder } from './find-needles.ts';
import type { Rule } from './rules.ts';

/** Returns a function that lists the suspect positions for each rule. */
export function createSuspectFinder(rules: readonly Pick<Rule, 'triggers' | 'suspect'>[]) {
  const triggers = rules.flatMap((rule, index) => rule.triggers.map((text) => ({ text, index })));
  const findNeedles = createNeedleFinder([...new Set(triggers.map(({ text }) => text))]);
  const readStart = (bytes: Buffer, at: number) => bytes.readUIntLE(at, 3) | 0x202020;
  const byStart = Map.groupBy(triggers, ({ text }) => readStart(Buffer.from(text), 0));

  return (text: string): number[][] => {
    // Latin-1 keeps the positions. Other characters can only add suspects.
    const bytes = Buffer.from(text, 'latin1');
    const suspects = rules.map(({ suspect }) => suspect?.(text) ?? []);
    for (const at of findNeedles(bytes))
      for (const { index } of byStart.get(readStart(bytes, at))!) suspects[index]!.push(at);
    return suspects;
  };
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
