/** The node's wheel is tagged for glibc 2.28, on which `sodium-native` and `node-datachannel` do not load. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { nodesAsProcesses, until, untilKnown } from '../harness/nodes.ts';

test('two nodes connect and deliver a message although the optional native libraries do not load', async () => {
  const mesh = nodesAsProcesses({ isShared: true });
  onTestFinished(mesh.stop);
  const preload = join(mesh.folder, 'old-glibc.cjs');
  const refusals = join(mesh.folder, 'refusals');
  writeFileSync(
    preload,
    `const open = process.dlopen;
    process.dlopen = (module, file, ...flags) => {
      if (!/sodium-native|node-datachannel/.test(file)) return open(module, file, ...flags);
      require('node:fs').appendFileSync(${JSON.stringify(refusals)}, file);
      throw Object.assign(new Error("version 'GLIBC_2.33' not found"), { code: 'ERR_DLOPEN_FAILED' });
    };`,
  );
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  vi.stubEnv('NODE_OPTIONS', `--require ${JSON.stringify(preload)}`);
  await mesh.startSome(2);

  const ann = await mesh.attach(0, 'ann');
  const bob = await mesh.attach(1, 'bob');
  const heard: string[] = [];
  bob.on('message', ({ type }) => heard.push(type));
  await untilKnown(ann, [bob]);
  await ann.send({ type: 'proposal', to: bob.did, content: 'Hello' });

  await until(() => heard.includes('proposal'));
  expect(readFileSync(refusals, 'utf8')).toContain('sodium-native');
});
