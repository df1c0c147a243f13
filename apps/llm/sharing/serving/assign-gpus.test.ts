import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { assignGpus, findGpus } from './assign-gpus.ts';

function withDriver(): NodeJS.ProcessEnv {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-gpus-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'nvidia-smi'), '#!/bin/sh\necho 0; echo 1\n');
  chmodSync(join(folder, 'nvidia-smi'), 0o755);
  return { PATH: folder };
}

const cuda = (...lists: string[]) => lists.map((list) => ({ CUDA_VISIBLE_DEVICES: list }));

test.each([
  [{ CUDA_VISIBLE_DEVICES: '2,3,5' }, undefined, cuda('2', '3', '5')],
  [{ CUDA_VISIBLE_DEVICES: '0,1,2,3,4' }, 2, cuda('0,1', '2,3')],
  [{ CUDA_VISIBLE_DEVICES: 'GPU-ab,MIG-cd' }, 1, cuda('GPU-ab', 'MIG-cd')],
  [{ CUDA_VISIBLE_DEVICES: '0,1' }, 0, cuda('')],
  [{ CUDA_VISIBLE_DEVICES: 'NoDevFiles' }, undefined, cuda('')],
  [
    { ROCR_VISIBLE_DEVICES: '4,5' },
    undefined,
    [{ ROCR_VISIBLE_DEVICES: '4' }, { ROCR_VISIBLE_DEVICES: '5' }],
  ],
  [{ SLURM_JOB_ID: '7' }, undefined, cuda('')],
  [{}, 2, [{ CUDA_DEVICE_ORDER: 'PCI_BUS_ID', CUDA_VISIBLE_DEVICES: '0,1' }]],
])('on a machine with two GPUs, %o and --gpus %s give the servers %o', async (env, wanted, expected) => {
  const groups = assignGpus(await findGpus({ ...withDriver(), ...env }), wanted);
  expect(groups.map((group) => group.env)).toEqual(expected);
});

test('a server that needs more GPUs than there are does not start without them', async () => {
  const visible = await findGpus({ CUDA_VISIBLE_DEVICES: '0' });
  expect(() => assignGpus(visible, 2)).toThrow(expect.objectContaining({ code: 'AMP-2104' }));
});
