/** Which copies of a forked frame count as an erasure. `test/crdt/long-histories/moves.system.test.ts` plays whole forks. */
import { expect, test } from 'vitest';
import { toFrameRecord } from '../../../crdt/frames/index.ts';
import { frameBucket, readRow, spaceRange } from '../../../crdt/replica/index.ts';
import { readForkedErasures } from '../../../node/runtime/graph/erasure/forked-erasures.ts';
import { partial } from '../../harness/partial.ts';
import { commons, createDiskMesh } from './disk-mesh.ts';

test('a copy counts for the author that has signed its frame, and an altered one for nobody', () => {
  const mesh = createDiskMesh(1, { inMemory: [0] });
  const ann = mesh.join(0, 'ann');
  const ben = mesh.join(0, 'ben');
  const entity = mesh.claim(ann, { text: 'Secret' });
  ann.send({ type: 'retract', space: commons, entity, erase: true, request: 'erase' });
  mesh.run(1_000);

  const { store, keys } = mesh.componentsOf(0);
  const { mesh: meshId } = mesh.sign(0, ann.did, {});
  const core = { keys, mesh: meshId, countIgnored: () => undefined };
  const row = store.scan(frameBucket, ...spaceRange(`${commons}/${ann.did}`), 99).at(-1)!;
  const frame = toFrameRecord(readRow(row, core.mesh, commons, keys.hash)!);
  const read = (change: object, reader = core) =>
    readForkedErasures(partial(reader), partial({ find: () => undefined }), [
      { author: ben.did, key: 'z/forked/copy', value: { frame: { ...frame, ...change } } },
    ]);

  expect(read({})).toMatchObject([{ author: ann.did, value: { entity } }]);
  expect(read({ author: ben.did })).toEqual([]);
  expect(read({ update: 'no frame' })).toEqual([]);
  expect(read({}, { ...core, mesh: 'another' })).toEqual([]);
});
