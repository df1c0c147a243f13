/** Search by words and meaning, on disk and in memory. */
import { describe, expect, test } from 'vitest';
import type { DenseEmbedder } from '../../../node/runtime/discovery/index.ts';
import { commons, createDiskMesh, equipmentText } from './disk-mesh.ts';

/** A model to which only texts about animals are alike. Batches wait while it is paused. */
function createModel() {
  let listener: Parameters<DenseEmbedder['start']>[0];
  const held: (() => void)[] = [];
  const model = {
    space: 'animals',
    dimensions: 4,
    isPaused: false,
    embedded: [] as string[],
    start(next: typeof listener) {
      listener = next;
    },
    embed(request: string, texts: readonly string[]) {
      const vectors = texts.map((text) =>
        /quokka|wombat/.test(text) ? Float32Array.of(1, 0, 0, 0) : Float32Array.of(0, 1, 0, 0),
      );
      model.embedded.push(...texts);
      held.push(() => listener({ type: 'embedded', request, vectors }));
      if (!model.isPaused || texts.length === 1) held.pop()!();
    },
    resume() {
      model.isPaused = false;
      held.pop()?.();
    },
  };
  return model;
}

describe.each([
  ['on disk', []],
  ['in memory', [0]],
])('%s', (_, inMemory) => {
  function createSearch(count: number) {
    const model = createModel();
    const mesh = createDiskMesh(1, { inMemory, addComponents: () => ({ embedder: model }) });
    const ann = mesh.join(0, 'ann');
    for (let n = 0; n < count; n++) {
      ann.send({ type: 'claim', space: commons, claim: { type: 'fact', text: equipmentText(n) } });
    }

    const search = (text: string, filter = {}) => mesh.query(ann, filter, { text, limit: 3 });
    return { model, mesh, ann, search };
  }

  test('a claim is found by its words while embeddings are pending, and later by its meaning', () => {
    const { model, mesh, ann, search } = createSearch(300);
    model.isPaused = true;
    const id = mesh.claim(ann, { text: 'A quokka chewed cable K-77', tags: ['wildlife', 'cables'] });

    const byWords = search('k-77');
    expect(byWords.items[0]!.id).toBe(id);
    expect(byWords.explain.pendingEmbeddings).toBe(301);

    model.resume();
    mesh.run(5_000);
    const byMeaning = search('wombat');
    expect(byMeaning.items).toMatchObject([{ id, score: 0.9 }, { score: 0 }, { score: 0 }]);
    expect(byMeaning.explain.pendingEmbeddings).toBeUndefined();
    expect(search('pump', { tags: ['cables', 'wildlife'] }).items).toMatchObject([{ id }]);
  });

  test('a changed text loses its words, its vector, and a vector that comes late', () => {
    const { model, mesh, ann, search } = createSearch(0);
    const id = mesh.claim(ann, { id: 'early', text: 'A quokka' });
    expect(search('wombat').items).toMatchObject([{ id, score: 0.9 }]);
    const asOfMs = mesh.peers[0]!.nowMs();

    model.isPaused = true;
    mesh.claim(ann, { id: 'late', text: 'Another quokka' });
    mesh.claim(ann, { id: 'early', text: 'A crane' });
    ann.send({ type: 'query', request: 'waits', what: 'graph', filter: { space: commons }, text: 'crane' });
    mesh.claim(ann, { id: 'late', text: 'A boiler' });
    model.resume();

    expect(search('quokka').items).toMatchObject([{ score: 0 }, { score: 0 }]);
    expect(search('quokka', { asOfMs: asOfMs - 1 }).items).toMatchObject([
      { id, body: { text: 'A quokka' } },
    ]);
  });

  test('a query’s text is never read as search syntax', () => {
    const { mesh, ann, search } = createSearch(200);
    const id = mesh.claim(ann, { text: '東京の倉庫 NEAR Zürich' });

    for (const text of ['"zurich* AND (', '倉庫', 'near: \u0000 Zürich']) {
      expect(search(text).items[0]!.id).toBe(id);
    }
    expect(search('?!').items).toHaveLength(3);
  });
});

test('embeddings survive a restart', () => {
  const model = createModel();
  const mesh = createDiskMesh(1, { addComponents: () => ({ embedder: model }) });
  const id = mesh.claim(mesh.join(0, 'ann'), { text: 'A quokka' });
  mesh.run(5_000);
  mesh.crash(0);
  mesh.restart(0);

  expect(mesh.query(mesh.join(0, 'ben'), {}, { text: 'wombat' }).items).toMatchObject([{ id, score: 0.9 }]);
  expect(model.embedded).toEqual(['A quokka', 'wombat']);
});
