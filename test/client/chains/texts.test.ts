/** The text of a chain. `python/tests/test_chains.py` replays the same table. */
import { expect, test } from 'vitest';
import { beginChain, extendChain, formatChain, parseChain } from '../../../protocol/calls/index.ts';
import texts from './texts.json' with { type: 'json' };

test('a chain begins and grows as the table says', () => {
  for (const [event, text] of texts.begun) expect(formatChain(beginChain(event!))).toBe(text);
  for (const [before, agent, after] of texts.extended) {
    expect(formatChain(extendChain(parseChain(before)!, agent!))).toBe(after);
  }
  for (const text of texts.unreadable) expect(parseChain(text)).toBeUndefined();
});
