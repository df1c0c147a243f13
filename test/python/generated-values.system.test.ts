/** Runs `generated_values.py`, which needs numpy and pandas. */
import { beforeAll, expect, test } from 'vitest';
import { ampmesh, fromRoot, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { installWheel } from './venv.ts';

const { mesh, launch } = useIntegrationMesh();
let python: string;

beforeAll(async () => {
  const [venv] = await Promise.all([installWheel(mesh.folder), mesh.start()]);
  await venv.install('pytest', 'pydantic', 'cryptography', 'numpy', 'pandas');
  python = venv.python;
}, 300_000);

test('no Python value arrives changed through a call, a coalition or a queue', async () => {
  const file = fromRoot('test/python/generated_values.py');
  const flags = ['-q', '--tb=short', '-p', 'no:cacheprovider', `--ampmesh-command=${ampmesh.join(' ')}`];
  const { code, stdout, stderr } = await launch([python, '-B', '-m', 'pytest', ...flags, file]).ended;
  expect(code, stdout + stderr).toBe(0);
});
