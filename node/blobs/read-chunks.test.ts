import { once } from 'node:events';
import { streamPair } from '@libp2p/utils';
import { expect, test } from 'vitest';
import { readChunks } from './read-chunks.ts';

const sentBytes = 3 * 1024 * 1024;

test.each([
  ['the sender has closed', false],
  ['both sides have closed', true],
])('a slow reader gets every byte after %s', async (_, closesBoth) => {
  const [sender, receiver] = await streamPair({ delay: 0 });
  const chunks = readChunks(receiver);
  const first = chunks.next();
  const closed = once(receiver, 'remoteCloseWrite');
  if (closesBoth) await receiver.close();
  // The sender does not wait for a paused reader, like a Yamux stream whose window is wide.
  Object.assign(receiver, { sendPause: () => undefined });
  const sent = Buffer.alloc(sentBytes, 'abcdefg');
  for (let at = 0; at < sentBytes; at += 65_536) {
    if (!sender.send(sent.subarray(at, at + 65_536))) await once(sender, 'drain');
  }
  await sender.close();
  await closed;
  expect(receiver.readBufferLength).toBeGreaterThan(sentBytes / 2);

  const read = [(await first).value as Uint8Array, ...(await Array.fromAsync(chunks))];
  expect(Buffer.concat(read).equals(sent)).toBe(true);
  expect(Math.max(...read.map(({ length }) => length))).toBeLessThanOrEqual(256 * 1024);
});
