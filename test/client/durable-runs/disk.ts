/** A `testMesh` whose disks `slow-disk.system.test.ts` can slow down. */
import { testMesh as runMesh, type TestMesh, type TestMeshInit } from '../../../testing/index.ts';

type Play<Value> = (mesh: TestMesh) => Promise<Value>;

export const disk = { commitMs: 0 };

export function testMesh<Value>(first: TestMeshInit | Play<Value>, second?: Play<Value>): Promise<Value> {
  const [init, play] = typeof first === 'function' ? [{}, first] : [first, second!];

  return runMesh(init, async (mesh) => {
    if (disk.commitMs > 0) for (const node of mesh.addresses.keys()) await mesh.slowDisk(node, disk.commitMs);
    return play(mesh);
  });
}
