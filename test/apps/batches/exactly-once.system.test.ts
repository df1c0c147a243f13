/** The claim of `exactly-once.test.ts` on three real nodes. Each is a keeper, and the first has the model and a worker in each language. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { openRuns } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { listStores } from '../../node/queues/stores.ts';
import type { ShownBatch } from './batch-world.ts';
import { openOffice } from './office.ts';

const count = 90;
const invoices = Array.from({ length: count }, (_, at) => `slow-${at}`);
/** More than twice a runner's lease. */
const frozenMs = 12_000;

test.each(await listStores())(
  '%s: after a stop, a freeze and a kill of the runner, each input is done once, and the bill is exact',
  async (kind) => {
    const office = await openOffice(3, kind);
    onTestFinished(office.stop);
    const { mesh, provider } = office;
    await Promise.all([office.startWorker(), office.startPythonWorker()]);
    const owner = await mesh.attach(0, 'owner');
    const runs = openRuns(owner, { timeoutMs: Infinity });
    const id = await runs.startBatch('pay', invoices, { concurrency: 4, budget: { calls: count } });

    /** Returns the node that runs inputs of the batch. A retry moves it off the first one. */
    async function findRunner(): Promise<number> {
      for (;;) {
        const startCount = office.listStarts().length;
        expect(startCount).toBeLessThan(count);
        await until(() => office.listStarts().length > startCount);

        const { lease } = await owner.queue('@flows', { timeoutMs: Infinity }).show(id);
        const at = mesh.nodes.findIndex(({ name }) => name === lease?.name);
        if (at > 0) return at;
        if (at === 0) await runs.retry(id);
      }
    }

    const stopped = await findRunner();
    await mesh.nodes[stopped]!.stop();
    await mesh.restart(stopped);

    const frozen = mesh.nodes[await findRunner()]!;
    frozen.process.kill('SIGSTOP');
    await sleep(frozenMs);
    frozen.process.kill('SIGCONT');

    const killed = await findRunner();
    await mesh.nodes[killed]!.kill();
    await mesh.restart(killed);

    const { state, note, batch } = (await runs.follow(id)) as ShownBatch;
    expect(state, note).toBe('done');
    expect(office.listStarts().sort()).toEqual(invoices.toSorted());
    expect((await Array.fromAsync(runs.results(id))).map(({ output }) => output)).toEqual(
      invoices.map((invoice) => `paid ${invoice}`),
    );
    expect(provider.calls).toHaveLength(count);
    expect(batch).toMatchObject({ bill: { calls: count, tokens: 100 * count } });
    expect(Object.keys(batch.bill!.byAgent).sort()).toEqual(['clerk', 'python-clerk']);
    expect(batch.forfeited).toBeUndefined();
  },
  900_000,
);
