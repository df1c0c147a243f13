/** Command workers as real processes: how they shut down, and what becomes of their output. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';
import { runInFolder } from '../../../apps/launch/adapters/queue-command.ts';
import { type Agent, requestTask } from '../../../client.ts';
import { ampmesh, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';

const { mesh, launch } = useIntegrationMesh();
const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8').trim() : '');
const readOwn = (name: string) => read(join(mesh.folder, name));
let asker: Agent;

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
});

test('SIGTERM lets a running task finish once, and leaves a later task to the next start', async () => {
  const script = `grep -o 'pay-[a-z]*' | head -1 >> payments; until [ -f go ]; do sleep 0.05; done; echo '{"order": 4820117365509923417}'`;
  const start = () =>
    launch([...ampmesh, 'agent', 'run', '--name', 'payer', '--can', 'Pays', '--', 'sh', '-c', script]);
  const worker = start();
  const { did } = await untilAble(asker, 'payer-0');
  const first = requestTask(asker, did, 'pay-first');
  await until(() => readOwn('payments') === 'pay-first');
  worker.child.kill('SIGTERM');
  await until(() => worker.said.stderr.includes('Finishing'));
  const delivered = Promise.withResolvers<void>();
  const second = requestTask(asker, did, 'pay-second', { onDelivered: delivered.resolve });
  await delivered.promise;
  writeFileSync(join(mesh.folder, 'go'), '');
  expect((await first).content).toEqual({ order: '4820117365509923417' });
  expect([(await worker.ended).code, readOwn('payments')]).toEqual([0, 'pay-first']);
  start();
  await second;
  expect(readOwn('payments')).toBe('pay-first\npay-second');
});

test.each([
  { signal: 'SIGHUP', word: '{}', isWarned: false },
  { signal: 'SIGKILL', word: '--input={}', isWarned: true },
] as const)(
  'after $signal of a queue worker, its processes and folders are gone',
  async ({ signal, word, isWarned }) => {
    // The worker writes the task to stdin only after it has registered the process with its watchdog.
    const script = `read -r task; trap '' TERM; sleep 120 & echo $! $TASK_OUT > ${signal}; wait`;
    const worker = launch([...ampmesh, 'queue', 'serve', signal, '--', 'sh', '-c', script, word]);
    await asker.queue(signal).add('x');
    await until(() => readOwn(signal) !== '');
    const [pid, out] = readOwn(signal).split(' ');
    // A process has an empty command line during `exec`, just as it has after its death.
    await until(() => read(`/proc/${pid}/cmdline`).startsWith('sleep'));
    expect(existsSync(out!)).toBe(true);
    // The warning about a {} inside an argument comes before this line.
    await until(() => worker.said.stderr.includes('Serving'));
    expect(worker.said.stderr.includes('Warning: {}')).toBe(isWarned);
    worker.child.kill(signal);
    await until(() => read(`/proc/${pid}/cmdline`) === '' && !existsSync(out!));
  },
);

test('output that is not UTF-8 keeps its bytes', async () => {
  const queue = asker.queue<string, string>('bytes');
  const worker = queue.serve<string>((task) => runInFolder(asker, task, ['sh', '-c', '{}']));
  async function run(script: string) {
    const id = await queue.add(script);
    const text = await queue.result(id);
    const [file] = (await queue.show(id)).result!.files ?? [];
    return { text, bytes: file && Buffer.from(await asker.blobs.get(file)) };
  }
  expect(await run(String.raw`printf 'Gr\374ner Tee'`)).toEqual({
    text: 'Grüner Tee',
    bytes: Buffer.from('Grüner Tee', 'latin1'),
  });
  expect(gunzipSync((await run('printf tea | gzip')).bytes!).toString()).toBe('tea');
  expect(await run('echo Grüner Tee')).toEqual({ text: 'Grüner Tee', bytes: undefined });
  await worker.stop();
});
