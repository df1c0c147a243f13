import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { batchMessagesMax, batchSeparator } from '../../protocol/connections/batch-frame.ts';
import { createFrameWriter } from './frame-writer.ts';

function openWriter() {
  const frames: string[][] = [];
  return { frames, ...createFrameWriter((frame) => frames.push(frame.split(batchSeparator))) };
}

test('the messages of one turn share a frame, and an urgent one takes the earlier ones along', async () => {
  const { frames, write } = openWriter();
  write('a', true);
  write('b', false);
  expect(frames).toEqual([['a', 'b']]);
  for (const text of ['c', 'd', 'e']) await Promise.resolve(write(text, true));
  await nextTurn();
  expect(frames.slice(1)).toEqual([['c', 'd', 'e']]);
});

test('a frame has a limited number of messages, and a large message travels alone', async () => {
  const { frames, write } = openWriter();
  for (const text of [...'a'.repeat(batchMessagesMax + 1), 'b'.repeat(200_000), 'c']) write(text, true);
  await nextTurn();
  expect(frames.map(({ length }) => length)).toEqual([batchMessagesMax, 1, 1, 1]);
});
