/** Commands on a node that cannot reach the rest of its mesh. */
import { beforeAll, expect, test } from 'vitest';
import { ampmesh, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { until } from '../harness/nodes.ts';

const { mesh, launch, envFor } = useIntegrationMesh();
const start = (...words: string[]) => launch([...ampmesh, ...words], envFor(mesh.nodes[1]!));

beforeAll(async () => {
  const gone = await mesh.start();
  const bootstrap = gone.transport.addresses();
  await gone.stop();
  await mesh.start({ bootstrap });
});

test('ask points to the status of the node, and not to the wording of the request', async () => {
  const { code, stderr } = await start('ask', 'What is the rent?').ended;
  expect(code).toBe(1);
  expect(stderr).toMatch(/AMP-1406.*reaches no agent.*ampmesh status/s);
  expect(stderr).not.toMatch(/rephrase|--agent|--attach|Nearest/);
});

test('queue serve warns once that only this node holds the tasks', async () => {
  await start('queue', 'add', 'short', 'a', 'b').ended;
  const worker = start('queue', 'serve', 'short', '--', 'cat');
  await until(() => worker.said.stderr.match(/ done$/gm)?.length === 2);
  worker.child.kill('SIGTERM');
  expect((await worker.ended).stderr.match(/only this node holds/g)).toHaveLength(1);
});

test('queue result --json includes a value that is stored as a file', async () => {
  const value = 'x'.repeat(20_000);
  const worker = (await mesh.attach(1, 'counter')).queue<string, number>('long').serve(async () => 1);
  const id = (await start('queue', 'add', 'long', value).ended).stdout.trim();
  const { stdout } = await start('queue', 'result', 'long', id, '--json').ended;
  await worker.stop();
  expect(JSON.parse(stdout)).toEqual({ id, value, result: 1, files: [] });
});
