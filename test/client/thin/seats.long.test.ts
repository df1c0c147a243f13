/** A node has 1,000 seats for the connections of one token. */
import { expect, onTestFinished, test } from 'vitest';
import { createThinMesh } from './thin-mesh.ts';

test('a thin agent takes one seat of its token', { timeout: 900_000 }, async () => {
  const { mesh, thin } = createThinMesh();
  onTestFinished(() => mesh.stop());
  await mesh.start();

  for (let at = 0; at < 1_000; at += 1) await thin({ name: `seated${at}` });
  await expect(thin({ name: 'late' })).rejects.toMatchObject({ code: 'AMP-1221' });
});
