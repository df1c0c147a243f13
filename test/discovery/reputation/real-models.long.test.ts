/**
 * Runs `examples/checked-pool` from the installed wheel, with two real LLMs on three real nodes, and prints every answer.
 * `SMALL_MODEL_URL` and `LARGE_MODEL_URL` name two servers of `scripts/serve-test-model.sh`.
 */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';

const { SMALL_MODEL_URL: smallUrl, LARGE_MODEL_URL: largeUrl } = process.env;
const mesh = nodesAsProcesses();
afterAll(() => mesh.stop());

test.runIf(smallUrl && largeUrl)('two real models do 40 tasks alone and as a checked pool', async () => {
  const { python } = await openSharedVenv();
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

  start(1, 'worker.py', 'small', smallUrl!, 'smollm2', '1');
  start(2, 'worker.py', 'large', largeUrl!, 'smollm2', '3');
  const observer = await mesh.attach(0, 'observer');
  await until(
    async () => (await observer.discover('Writes a sentence with given words'))[0]!.hits.length >= 2,
  );

  const printed = await text(start(0, 'compare.py', 'small:1', 'large:3').stdout);
  console.log(printed);
  expect(printed.match(/^pool, /gm)).toHaveLength(40);
  expect(printed).toMatch(/^pool: \d+ of 40 pass/m);
});
