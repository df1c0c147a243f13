/**
 * Runs `examples/checked-pool` from the installed wheel, with two real LLMs on three real nodes, and prints every answer.
 * `AMPMESH_TEST_LLM` names the larger one, and the smaller is SmolLM2-135M.
 */

import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { hasOwnLlm, namedLlm, startOwnLlm } from '../../harness/real-llm.ts';
import { openSharedVenv } from '../../python/venv.ts';

const hasModels = namedLlm !== undefined && hasOwnLlm({ size: '135M' });
const mesh = nodesAsProcesses();
afterAll(() => mesh.stop());

test.runIf(hasModels)('two real models do 40 tasks alone and as a checked pool', async () => {
  const { python } = await openSharedVenv();
  const small = await startOwnLlm({ size: '135M' });
  onTestFinished(small.stop);
  await mesh.startSome(3);

  function start(node: number, ...words: string[]) {
    const { agentUrl, agentToken } = mesh.nodes[node]!;
    const env = {
      ...process.env,
      AMPMESH_HOME: mesh.folder,
      AMPMESH_NODE: agentUrl,
      AMPMESH_TOKEN: agentToken,
    };
    const child = spawn(python, ['-B', ...words], {
      cwd: fromRoot('examples/checked-pool'),
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void child.kill());
    return child;
  }

  start(1, 'worker.py', 'small', small.url, small.name, '1');
  start(2, 'worker.py', 'large', namedLlm!.url, namedLlm!.name, '3');
  const observer = await mesh.attach(0, 'observer');
  await until(
    async () => (await observer.discover('Writes a sentence with given words'))[0]!.hits.length >= 2,
  );

  const printed = await text(start(0, 'compare.py', 'small:1', 'large:3').stdout);
  console.log(printed);
  expect(printed.match(/^pool, /gm)).toHaveLength(40);
  expect(printed).toMatch(/^pool: \d+ of 40 pass/m);
});
