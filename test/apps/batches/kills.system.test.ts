/** Two people's batches on three real nodes, with `kill -9` of the command, the runner, a worker and a keeper. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../harness/nodes.ts';
import { listStores } from '../../node/queues/stores.ts';
import { openOffice, readLines } from './office.ts';

const count = 150;
const budget = 110;

test.each(await listStores())(
  '%s: each input has one result, and each person the bill of the provider',
  async (kind) => {
    const office = await openOffice(3, kind);
    onTestFinished(office.stop);
    const { mesh, provider } = office;
    const people = { ada: await office.addPerson('ada'), bob: await office.addPerson('bob') };
    const operator = { AMPMESH_TOKEN: mesh.nodes[0]!.token };
    const callsOf = (name: string) => provider.calls.filter(({ text }) => text.startsWith(name)).length;
    const afterMore = (more: number, before = callsOf('ada')) => until(() => callsOf('ada') >= before + more);

    // With the key of the same home, the second worker would replace the first.
    const worker = await office.startWorker({ AMPMESH_HOME: join(office.folder, 'killed') });
    await office.startWorker();
    const [command] = Object.entries(people).map(([name, person]) => {
      office.write(`${name}.txt`, Array.from({ length: count }, (_, at) => `${name}-${at}\n`).join(''));
      const terms = `--name night --concurrency 2 --budget calls=${budget}`.split(' ');
      return office.begin(['call', 'pay', '--each', `${name}.txt`, ...terms], person);
    });

    await afterMore(10);
    command!.child.kill('SIGKILL');
    await afterMore(10);
    expect(worker.kill('SIGKILL')).toBe(true);

    // The first node serves the model and the workers, and its ledger is the one under test.
    for (const at of [1, 2]) {
      await afterMore(10);
      await mesh.nodes[at]!.kill();
      await afterMore(10);
      await mesh.restart(at);
    }

    for (const [name, person] of Object.entries(people)) {
      const { code, stderr } = await office.ampmesh(['run', 'follow', 'night'], person);
      expect(code, stderr).toBe(6);
      expect(callsOf(name)).toBeLessThanOrEqual(budget);
    }
    const starts = office.listStarts();
    expect(starts).toEqual([...new Set(starts)]);

    for (const [name, person] of Object.entries(people)) {
      const before = readLines((await office.ampmesh(['run', 'result', 'night'], person)).stdout);
      const earlier = office.listStarts().length;
      const retried = await office.ampmesh(
        ['run', 'retry', 'night', '--force', '--budget', 'calls=999', '--out', 'out.jsonl'],
        person,
      );

      expect(retried).toMatchObject({ code: 0 });
      expect(office.listStarts().slice(earlier).sort()).toEqual(
        before.flatMap(({ state, input }) => (state === 'done' ? [] : input)).sort(),
      );
      expect(readLines(office.read('out.jsonl')).map(({ output }) => output)).toEqual(
        Array.from({ length: count }, (_, at) => `paid ${name}-${at}`),
      );
    }

    const usage = JSON.parse(
      (await office.ampmesh(['models', 'usage', '--by', 'person', '--json'], operator)).stdout,
    );
    const billed = Object.fromEntries(
      usage.map(({ caller, calls }: { caller: string; calls: number }) => [caller, calls]),
    );
    expect(billed).toEqual({ ada: callsOf('ada'), bob: callsOf('bob') });
  },
);
