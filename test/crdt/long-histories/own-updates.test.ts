import { expect, test } from 'vitest';
import * as Y from 'yjs';
import { listPartIds, OwnUpdates } from '../../../client/graph/own-updates.ts';
import { RandomStream } from '../../../sim/clock/random.ts';

/** An editor, and the updates that its node would store. */
function createEditor(clientID: number) {
  const doc = Object.assign(new Y.Doc(), { clientID });
  const own = new OwnUpdates();
  const stored = new Map<string, Uint8Array>();
  let count = 0;

  function store(update: Uint8Array): void {
    const id = String(count++);
    stored.set(listPartIds(id, update)[0]!, update);
    own.add(id, update);
  }

  doc.on('update', (change: Uint8Array, origin: unknown) => {
    if (origin === 'remote') return;
    store(change);
    if (!own.isDue) return;

    for (const { update, replaces } of own.replace(Y.createDeleteSetFromStructStore(doc.store))) {
      store(update);
      for (const id of replaces) stored.delete(id);
    }
  });
  return { doc, stored };
}

const contentOf = (doc: Y.Doc) => [doc.getMap('m').toJSON(), doc.getText('t').toString()];

test.each([1, 2, 3, 4, 5])('the stored updates give the content of both editors (seed %i)', (seed) => {
  const random = RandomStream.fromSeed(seed);
  const draw = (count: number) => Math.floor(random.unit() * count);
  const editors = [createEditor(1), createEditor(2)];

  function readStored(doc: Y.Doc): Y.Doc {
    for (const { stored } of editors) {
      for (const update of stored.values()) Y.applyUpdate(doc, update, 'remote');
    }
    return doc;
  }

  const reference = new Y.Doc();
  for (const { doc } of editors) {
    doc.on(
      'update',
      (update: Uint8Array, origin: unknown) => origin === 'remote' || Y.applyUpdate(reference, update),
    );
  }

  for (let step = 0; step < 400; step++) {
    const { doc } = editors[draw(2)]!;
    const text = doc.getText('t');
    const edits = [
      () => doc.getMap('m').set(`key ${draw(2)}`, step),
      () => doc.getMap('m').set('nested', new Y.Map([['step', step]])),
      () => text.insert(draw(text.length + 1), `点${step}`),
      () => text.insert(text.length, 'x'),
      () => text.length > 5 && text.delete(draw(text.length - 4), 5),
    ];
    edits[draw(edits.length)]!();
    if (draw(60) === 0) readStored(doc);
  }

  for (const doc of [new Y.Doc(), ...editors.map((editor) => editor.doc)]) {
    expect(contentOf(readStored(doc))).toEqual(contentOf(reference));
  }
});

test.each([
  { length: 50, count: 1_200, bytesMax: 6_000 },
  { length: 60_000, count: 100, bytesMax: 500_000 },
])('overwriting $length characters leaves only the latest values', ({ length, count, bytesMax }) => {
  const { doc, stored } = createEditor(1);
  for (let at = 0; at < count; at++) doc.getMap('m').set('status', String(at).padEnd(length));

  expect(stored.values().reduce((sum, update) => sum + update.length, 0)).toBeLessThan(bytesMax);
});
