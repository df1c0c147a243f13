/** The contract of queues and jobs, over three real nodes and either store. `kills.system.test.ts` adds `kill -9`. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { runInFolder } from '../../../apps/launch/adapters/queue-command.ts';
import { openQueue } from '../../../client/queue/index.ts';
import { type Agent, composeAnswer, createAgentKey, openJobs, runExpert } from '../../../client.ts';
import type { WorkStoreKind } from '../../../protocol/raft/index.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';
import { stepCapability, stepExpert } from './step-expert.ts';
import { openStore, type TestStore } from './stores.ts';

vi.setConfig({ testTimeout: 120_000 });

export function testQueueContract(kind: WorkStoreKind): void {
  const mesh = nodesInProcess();
  let store: TestStore;
  let asker: Agent;
  let worker: Agent;

  beforeAll(async () => {
    store = await openStore(kind, mesh.folder);
    for (let at = 0; at < 3; at++) await mesh.start({ workStore: store.workStore });
    await until(() => mesh.nodes.every((node) => node.peer.peers().length === 2));
    [asker, worker] = await Promise.all([mesh.attach(1, 'asker'), mesh.attach(2, 'worker')]);
  }, 120_000);
  afterAll(() => store.stop().then(mesh.stop));

  test('any JSON comes back whole, in the order of its key, however long or odd', async () => {
    const values = [
      'ä\t\n'.repeat(50_000),
      { constructor: 1 },
      '\ud800',
      null,
      0,
      '',
      ...Array(12).fill(Array(900).fill(1)),
    ];
    const seen: unknown[] = [];
    const serving = worker.queue('echo').serve(({ value }) => seen[seen.push(value) - 1], { concurrency: 4 });
    const queue = asker.queue('echo');
    const ids = await queue.addAll(values, { key: 'one' });
    expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual(values);
    expect(seen).toEqual(values);
    await serving.stop();
  });

  test('values of up to 60 KiB need no file, and longer ones and long lists beside them still fit', async () => {
    const fitting = ['x'.repeat(61_000), '语'.repeat(20_000), '"'.repeat(30_000), Array(9_000).fill(1)];
    const serving = worker.queue('sizes').serve(({ value }) => value, { concurrency: 16 });
    const queue = asker.queue('sizes');
    const echo = (values: unknown[], keys?: string[]) =>
      Promise.all(values.map(async (value) => queue.result(await queue.add(value, keys && { keys }))));
    const uploads = [asker, worker].map(({ blobs }) => vi.spyOn(blobs, 'put'));

    const burst = [...fitting, ...fitting, ...fitting];
    expect(await echo(burst)).toEqual(burst);
    expect(uploads.flatMap(({ mock }) => mock.calls)).toEqual([]);

    const beyond = ['x'.repeat(62_000), '语'.repeat(21_000), Array(9_995).fill(1)];
    expect(await echo(beyond)).toEqual(beyond);
    const keys = Array.from({ length: 90 }, (_, at) => `${at}`.padEnd(500, 'k'));
    expect(await echo(fitting, keys)).toEqual(fitting);
    await serving.stop();
  });

  test('a wrong task is refused by name, and those beside it go through', async () => {
    const queue = asker.queue('wrong');
    const wrong = queue.add(1, { priority: 0.5 });
    const right = queue.add(2);
    await expect(wrong).rejects.toThrow(/priority/);
    expect((await queue.show(await right)).state).toBe('waiting');
    await expect(asker.queue('a/b').add(1)).rejects.toThrow(/queue's name/);
    await expect(queue.schedule('x', { cron: 'daily' }, 1)).rejects.toMatchObject({ code: 'AMP-2006' });
    await expect(queue.result('nothing')).rejects.toMatchObject({ code: 'AMP-2002' });
  });

  test('a value or result over the file limit is refused with its size and the limit', async () => {
    const queue = asker.queue('large');
    const large = 'x'.repeat(2 ** 23);
    const facts = { bytes: large.length + 2, bytesMax: 2 ** 20 };
    await expect(queue.add(large)).rejects.toMatchObject({ code: 'AMP-1331', facts });
    const serving = worker.queue('large').serve(() => large);
    await expect(queue.result(await queue.add(1, { tries: 1 }))).rejects.toThrow(`at most ${2 ** 20}`);
    await serving.stop();
  });

  test('a busy worker claims with its results', async () => {
    const name = 'chained';
    const claimCount = 2;
    const ids = await asker.queue(name).addAll(Array.from({ length: 20 }, (_, at) => at));
    const verbs: unknown[] = [];
    const askNode: Agent['askNode'] = async (message) => {
      verbs.push(message.do);
      return worker.askNode(message);
    };
    const serving = openQueue({ ...worker, askNode }, name).serve(({ value, attempt }) => [value, attempt]);
    const results = await Promise.all(ids.map((id) => asker.queue(name).result(id)));
    expect(results).toEqual(ids.map((_, at) => [at, 1]));
    await until(() => verbs.length >= 20 + claimCount);
    expect(verbs.filter((verb) => verb === 'claim')).toHaveLength(claimCount);
    await serving.stop();
  });

  test('a worker that stops while a result claims the next task gives that task back', async () => {
    const queue = asker.queue('stopping');
    const [, second] = await queue.addAll([1, 2]);
    const askNode: Agent['askNode'] = (message) => {
      const answer = worker.askNode(message);
      if (message.do !== 'finish') return answer;
      return answer.finally(() => void serving.stop());
    };
    const serving = openQueue({ ...worker, askNode }, 'stopping').serve(() => 'done');
    await serving.ended;
    expect(await queue.show(second!)).toMatchObject({ state: 'waiting', attempts: [{ end: 'released' }] });
  });

  test('three failures make a dead letter with each error, which can be sent again', async () => {
    const queue = asker.queue('failing');
    await queue.configure({ pauseMs: 0 });
    const serving = worker
      .queue('failing')
      .serve(({ attempt }) => (attempt > 3 ? 'well' : Promise.reject(new Error(`no ${attempt}`))));
    const id = await queue.add(1);
    await expect(queue.result(id)).rejects.toThrow('3 tries failed, the last: no 3');
    const [dead] = await Array.fromAsync(queue.list('dead'));
    expect(dead!.attempts.map(({ error }) => error)).toEqual(['no 1', 'no 2', 'no 3']);
    await queue.retry(id);
    expect(await queue.result(id)).toBe('well');
    const read = (url: string, token: string) =>
      fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } });
    const pages = await Promise.all(
      mesh.nodes.map(async (node) => (await read(node.httpUrl, node.token)).text()),
    );
    expect(pages.join('').match(/^ampmesh_queue_errors_total\{queue="failing"\}.*/gm)).toEqual([
      'ampmesh_queue_errors_total{queue="failing"} 3',
    ]);
    await serving.stop();
  });

  test('a state is saved by itself, the next worker goes on from it, and a rollback supersedes what came later', async () => {
    const queue = asker.queue('long');
    const id = await queue.add(1);
    const hang = (task: { state: unknown }) => new Promise(() => (task.state = 'a'));
    const first = worker.queue('long').serve(hang, { checkpointMs: 20 });
    await until(async () => (await queue.show(id)).checkpoints.length > 0);
    await first.stop({ giveBack: true });
    const second = asker.queue('long').serve<string>(async (task) => {
      await task.checkpoint(`${task.state}${task.attempt}`);
      return task.state;
    });
    expect(await queue.result(id)).toBe('a2');
    await expect(worker.queue('long').rollback(id, 1)).rejects.toMatchObject({ code: 'AMP-1212' });
    await queue.rollback(id, 1);
    expect(await queue.result(id)).toBe('a3');
    const { checkpoints, attempts } = await queue.show(id);
    for (const history of [checkpoints, attempts]) {
      expect(history.map((entry) => entry.isSuperseded === true)).toEqual([false, true, false]);
    }
    await second.stop();
  });

  test('an urgent task added last is the next to begin, and equal askers take turns', async () => {
    await asker.queue('fair').addAll(Array(200).fill('a'));
    await worker.queue('fair').addAll(Array(40).fill('b'));
    const order: unknown[] = [];
    const serving = worker.queue('fair').serve(async ({ value }) => {
      if (order.push(value) === 40) await asker.queue('fair').add('urgent', { priority: 1 });
    });
    await until(() => order.length > 40);
    await serving.stop();
    expect(order.slice(0, 41).join('')).toBe(`${'ab'.repeat(20)}urgent`);
  });

  test('the command line sends files along, says which results are missing, and knows a mistyped queue', async () => {
    vi.stubEnv('AMPMESH_HOME', mesh.folder);
    const run = (...words: string[]) => runCommand(mesh.nodes[0]!, 'queue', ...words);
    const paths = ['one', 'two', 'three', 'void'].map((name) => join(mesh.folder, name));
    for (const path of paths) writeFileSync(path, basename(path).replace('void', ''));
    expect(await run('add', 'sums', '--files', mesh.folder, ...paths, 'none')).toMatchObject({
      code: 2,
      text: expect.stringMatching(/folder.*none does/s),
    });
    const out = join(mesh.folder, 'out');
    await run('add', 'sums', '--files', ...paths);
    const words = ['sh', '-c', 'tr a-z A-Z < "$TASK_FILE" | tee "$TASK_OUT/upper.txt"'];
    const serving = worker
      .queue('sums')
      .serve<string>((task) =>
        task.value === 'hopeless' || (task.value === paths[0] && task.attempt === 1)
          ? task.giveUp('no')
          : runInFolder(worker, task, words),
      );
    expect(await run('result', 'sums', '--wait', '--out', out)).toMatchObject({
      code: 1,
      text: expect.stringContaining('3 done, 1 dead'),
    });
    expect((await run('retry', 'sums', '--dead')).text).toContain(
      'A retry uses the original version of the file',
    );
    expect(await run('result', 'sums', '--wait', '--out', out)).toMatchObject({
      code: 0,
      text: expect.stringMatching(/ONE.*TWO.*THREE/s),
    });
    const made = globSync('**/*.txt', { cwd: out }).map(
      (path) => `${path.replace(/-\w+/, '')} ${readFileSync(join(out, path))}`,
    );
    expect(made.sort()).toEqual([
      'sums/one/upper.txt ONE',
      'sums/three/upper.txt THREE',
      'sums/two/upper.txt TWO',
      'sums/void/upper.txt ',
    ]);
    expect(await run('add', 'sums', 'hopeless', '--wait')).toMatchObject({
      code: 1,
      text: expect.stringContaining('No result for hopeless'),
    });
    expect((await run('add', 'sums', '--files', paths[1]!, '--wait', '--out', `${out}2`)).code).toBe(0);
    expect(globSync(`${out}2/**/*.txt`).map((path) => readFileSync(path, 'utf8'))).toEqual(['TWO']);
    expect((await run('result', 'sums', '--wait', '--out', out)).code).toBe(1);
    await run('cancel', 'sums', '--dead');
    expect((await run('result', 'sums', '--out', out)).code).toBe(0);
    expect(await worker.queue('sums').stats()).toMatchObject({ done: 5, dead: 0, cancelled: 1, waiting: 0 });
    expect(await run('result', 'summs')).toMatchObject({
      code: 2,
      text: expect.stringMatching(/no queue.*sums/),
    });
    await serving.stop();
  }, 120_000);

  test('a job and a task with a file outlive the leader through which they came; the job goes on from a checkpoint after a rollback', async () => {
    await worker.queue('files').configure({ tries: 3 });
    const leader = mesh.nodes.find((node) => node.peer.keeping.listStats().length > 0)!;
    const [second, third] = mesh.nodes.filter((node) => node !== leader);
    const owner = await createAgentKey();
    const moved = Promise.withResolvers<void>();
    let whiteCount = 0;
    let blackCount = 0;
    runExpert(
      await mesh.attach(second!, 'white', stepCapability),
      stepExpert('white', 1, () => `w${++whiteCount}`),
    );
    const countBlack = async (at: number) => {
      const said = `b${++blackCount}`;
      return at === 0 ? said : moved.promise.then(() => said);
    };
    runExpert(await mesh.attach(third!, 'black', stepCapability), stepExpert('black', 2, countBlack));
    const asker = await mesh.attach(leader, 'asker');
    const files = [await asker.blobs.put('a.txt', 'text/plain', new TextEncoder().encode('On the hill. '))];
    const { id, keeperCount, external } = await openJobs(asker, { owner }).start({
      query: 'Count sheep',
      files,
      budget: { calls: 99 },
    });
    expect(external?.replicaCount ?? keeperCount).toBe(3);
    const filed = await asker
      .queue('files')
      .add(1, { files: [await asker.blobs.put('b', 'text/plain', Uint8Array.of(1, 2, 3))] });
    const stopFirst = runDetachedWork(leader, 'first');

    const reader = await mesh.attach(third!, 'reader');
    const jobs = openJobs(reader, { owner });
    const findHalfway = async () =>
      (await jobs.show(id)).checkpoints.find(({ label }) => label === 'white, some of black');
    await until(async () => (await findHalfway()) !== undefined);
    await stopFirst();
    await leader.stop();
    // The last step is paid while the job has no carrier.
    moved.resolve();
    const stopSecond = runDetachedWork(second!, 'second');
    const result = await jobs.result(id);
    expect(result.end).toBe('complete');
    expect(result.spent).toMatchObject({ calls: 3, tokens: 30 });
    expect(
      composeAnswer(result)
        .parts.map(({ text }) => text)
        .sort(),
    ).toEqual(['On the hill. The black were counted: b1 b2', 'On the hill. The white were counted: w1']);
    const lines: string[] = [];
    await jobs.follow(id, ({ text }) => lines.push(text));
    expect(lines.join()).not.toContain('new team');

    await jobs.rollback(id, (await findHalfway())!.number);
    const again = (await jobs.result(id)).contributions.map(
      ({ authorName, content }) => `${authorName}${String(content).split(':')[1]}`,
    );
    expect(again.sort()).toEqual(['black b1 b3', 'white w1']);

    await expect(openJobs(reader).show(id)).rejects.toMatchObject({ code: 'AMP-2002' });
    expect([await openJobs(reader).list(), await jobs.list()]).toMatchObject([[], [{ id }]]);
    await expect(reader.queue('@jobs').serve(() => 1).ended).rejects.toMatchObject({ code: 'AMP-1212' });
    reader.queue('files').serve(async (task) => [...(await reader.blobs.get(task.files[0]!))]);
    expect(await reader.queue('files').result(filed)).toEqual([1, 2, 3]);
    await stopSecond();
  });
}
