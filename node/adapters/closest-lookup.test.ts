import type { PeerId } from '@libp2p/interface';
import { expect, test } from 'vitest';
import { findClosest } from './closest-lookup.ts';

/** Looks up the 20 nodes closest to position 0, among nodes at 0 to `nodeCount - 1` that all know each other. */
async function lookUp(nodeCount: number, askedCount: number | undefined, dead: readonly number[]) {
  const peers = Array.from({ length: nodeCount }, (_, at) => ({ toString: () => String(at) }) as PeerId);
  const asked: number[] = [];
  async function ask(peer: PeerId): Promise<readonly PeerId[]> {
    asked.push(Number(peer));
    if (dead.includes(Number(peer))) throw new Error('no answer');
    return peers;
  }
  const found = await findClosest(
    { self: peers.at(-1)!, known: peers, placeOf: (peer) => Uint8Array.of(Number(peer)), ask },
    { target: Uint8Array.of(0), count: 20, askedCount, signal: new AbortController().signal },
  );
  return { asked, found: found.peers.map(Number) };
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);

test('a lookup returns only nodes that replied', async () => {
  expect(await lookUp(30, undefined, [0])).toEqual({ asked: range(0, 21), found: range(1, 21) });
});

test('a lookup for an estimate contacts only the closest nodes', async () => {
  expect(await lookUp(30, 4, [0])).toEqual({ asked: range(0, 5), found: range(1, 21) });
});

test('a lookup for an estimate counts a small mesh exactly', async () => {
  expect((await lookUp(10, 4, [7])).found).toEqual([...range(0, 7), 8, 9]);
});
