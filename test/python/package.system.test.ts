import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { type Agent, ask, callForProposals, composeAnswer, requestTask } from '../../client.ts';
import { fromRoot, isLong, untilAble, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { until } from '../harness/nodes.ts';
import { openSharedVenv } from './venv.ts';

const { python } = await openSharedVenv();
const { mesh, launch, carryJobs, restart } = useIntegrationMesh();
const run = (...args: string[]) => launch([python, '-B', ...args], { PYTHONPATH: fromRoot('python') });
const counter = fromRoot('examples/python/counter.py');
let asker: Agent;

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
  carryJobs();
});

describe('in Python', () => {
  test.concurrent('an agent of ten lines joins, works, and is the same after kill -9', async () => {
    const source = readFileSync(counter, 'utf8');
    expect(source.trim().split('\n')).toHaveLength(10);
    expect(readFileSync(fromRoot('docs/reference/python.md'), 'utf8')).toContain(source);
    const first = run(counter);
    const { did } = await untilAble(asker, 'counter');
    const files = [
      await asker.blobs.put('a.txt', 'text/plain', Buffer.from('\ufeffa b\r\nc d e f g', 'utf16le')),
    ];
    const result = await ask(asker, { query: 'Count the words of this text', files, firstOfferMs: 30_000 });
    expect([result.end, composeAnswer(result).text]).toEqual(['complete', expect.stringContaining('7')]);
    first.child.kill('SIGKILL');
    await first.ended;
    const waiting = requestTask(asker, did, 'one two three');
    run(counter);
    expect((await waiting).content).toEqual({ words: 3 });
    const call = {
      to: [did],
      content: 'one',
      skills: ['count words'],
      bidMs: 200,
      leaseMs: 20_000,
      endMs: 60_000,
    };
    await until(async () => (await callForProposals(asker, call)).kind === 'result');
  });

  test.concurrent('agents revise in a team, remember, ask, cancel, and hear why something failed', async () => {
    const { code, stdout, stderr } = await run(fromRoot('test/python/team.py')).ended;
    expect(code, stderr).toBe(0);
    expect(JSON.parse(stdout)).toEqual({
      dinner: [true, expect.stringContaining('Buy what this needs: Boil the lentils for an hour. Add salt.')],
      known: ['Lentils need an hour'],
      traces: [2],
      longLength: 1_000_000,
      failures: ['AMP-1407 ZeroDivisionError', 'AMP-2201', 'AMP-1202'].map((phrase) =>
        expect.stringContaining(phrase),
      ),
    });
  });

  test('a task outlives the death of its agent, and the agent a restart of its node', async () => {
    const program = `import ampmesh, os
agent = ampmesh.Agent("frail")
agent.can("Dies at work")(lambda task: "done" if task.is_resumed or task.text == "Easy" else os._exit(1))
agent.run()`;
    const first = run('-c', program);
    const { did } = await untilAble(asker, 'frail');
    const asked = requestTask(asker, did, 'Hard');
    await first.ended;
    run('-c', program);
    expect((await asked).content).toBe('done');
    await restart();
    expect((await requestTask(asker, did, 'Easy')).content).toBe('done');
  });

  test.runIf(isLong)(
    'it installs from its folder and from git',
    async () => {
      cpSync(fromRoot('python'), join(mesh.folder, 'copy'), { recursive: true });
      const inside = join(mesh.folder, 'venv/bin/python');
      const install = [inside, '-m', 'pip', 'install'];
      for (const step of [
        [python, '-m', 'venv', 'venv'],
        [...install, `git+file://${fromRoot('')}#subdirectory=python`],
        [inside, '-c', 'import ampmesh'],
        [...install, './copy'],
        [inside, fromRoot('test/python/team.py')],
      ]) {
        const { code, stdout, stderr } = await launch(step).ended;
        expect(code, stdout + stderr).toBe(0);
      }
    },
    300_000,
  );
});
