/** The text of a chain. `python/tests/test_chains.py` replays the same table. */
import { expect, test } from 'vitest';
import {
  beginChain,
  extendChain,
  formatChain,
  parseChain,
  readChain,
  writeChain,
} from '../../../protocol/calls/index.ts';
import texts from './texts.json' with { type: 'json' };

const first = parseChain('0123456789abcdef/1')!;

test('a chain begins, grows and travels as the table says', () => {
  for (const [event, text] of texts.begun) expect(formatChain(beginChain(event!))).toBe(text);
  for (const [before, agent, after] of texts.extended) {
    expect(formatChain(extendChain(parseChain(before)!, agent!))).toBe(after);
  }
  for (const text of texts.unreadable) expect(parseChain(text)).toBeUndefined();

  for (const [before, after] of texts.written) {
    expect(writeChain(first, before ?? undefined)).toBe(after);
    expect(readChain(after!)).toEqual(first);
  }
});

test('a chain takes no room from the other entries', () => {
  const full = `rojo=${'x'.repeat(500)}`;
  expect(writeChain(first, full)).toBe(full);
});
