/** The writes that an agent brings along to its next node. */
import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import type { Agent } from '../../../client/connection/index.ts';
import { OwnEntries } from '../../../client/graph/own-entries.ts';

test('an entry is brought along only until the next write on the new connection', () => {
  const agent = new EventEmitter();
  const entries = new OwnEntries(agent as unknown as Agent);

  for (const text of ['one', 'two']) {
    entries.remember('counter', text);
    expect(entries.recall('counter')).toBeUndefined();
    agent.emit('down');
    expect(entries.recall('counter')).toBe(text);
  }
});

test('beyond about four million characters, the least recently written entry is forgotten', () => {
  const entries = new OwnEntries(new EventEmitter() as unknown as Agent);
  for (const name of 'abcdaae') entries.remember(name, 'x'.repeat(1_000_000));
  expect([...'abcde'].filter((name) => !entries.has(name))).toEqual(['b']);
});
