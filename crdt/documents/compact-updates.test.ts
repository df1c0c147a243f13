import { describe, expect, test } from 'vitest';
import * as Y from 'yjs';
import { RandomStream } from '../../sim/clock/random.ts';
import { openDocument } from '../../test/crdt/open-document.ts';
import { Refused } from '../frames/byte-reader.ts';
import { rootName } from '../frames/update-parser.ts';
import { compactUpdates } from './compact-updates.ts';

const epoch = `0000000a${'0'.repeat(24)}`;
const client = 10;

function writeRandomly(
  draw: RandomStream,
  transactionCount: number,
): { updates: Uint8Array[]; map: Y.Map<unknown> } {
  const doc = new Y.Doc();
  doc.clientID = client;
  const map = doc.getMap(rootName);
  const updates: Uint8Array[] = [];
  doc.on('update', (update: Uint8Array) => updates.push(update));
  for (let i = 0; i < transactionCount; i++) {
    doc.transact(() => {
      for (let j = draw.below(4); j >= 0; j--) {
        const key = `k${draw.below(6)}`;
        if (draw.chance(0.25)) map.delete(key);
        else map.set(key, draw.pick([i, { i }, Uint8Array.of(i & 255), `text ${i}`]));
      }
    });
  }
  return { updates, map };
}

describe('compaction', () => {
  test('gives, byte for byte, the state that Yjs encodes after applying every frame', () => {
    for (let seed = 0; seed < 300; seed++) {
      const { updates, map } = writeRandomly(RandomStream.fromSeed(seed), 1 + (seed % 40));
      const opened = openDocument(epoch, updates);
      if (opened instanceof Refused) throw new Error(opened.reason);
      const compact = compactUpdates(client, updates);
      expect(compact, `seed ${seed}`).toEqual(Y.encodeStateAsUpdate(opened.doc));
      const again = new Y.Doc();
      Y.applyUpdate(again, compact as Uint8Array);
      expect(again.getMap(rootName).toJSON()).toEqual(map.toJSON());
    }
  });

  test('refuses a chain with a hole', () => {
    const { updates } = writeRandomly(RandomStream.fromSeed(1), 10);
    expect(compactUpdates(client, updates.slice(1))).toBeInstanceOf(Refused);
  });
});
