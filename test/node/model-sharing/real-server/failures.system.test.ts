/** A cancellation and a restart at a real server cost neither money nor inputs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { openRuns } from '../../../../client.ts';
import { runDetachedWork } from '../../../../server/job-runner.ts';
import { until } from '../../../harness/nodes.ts';
import { cancelCall } from './cancel-call.ts';
import { hasServer, sort, useRealScene } from './real-scene.ts';

/** About the time in which a server loads a model of some GB. */
const outageMs = 12_000;

describe.runIf(hasServer)('a real LLM server', { timeout: 300_000 }, () => {
  const real = useRealScene();

  test('a cancelled call is billed fairly', async ({ skip }) => {
    skip((await real.readSlot()) === undefined, 'The server does not show its slots.');
    const written = await cancelCall(real);

    // The ledger also has the one token of the call before.
    const billed = (await real.countBilled()) - 1;
    expect(billed).toBeGreaterThan(0);
    expect(billed).toBeLessThanOrEqual(2 * written);
  });

  test('a batch survives the server’s restart', async ({ skip }) => {
    skip(real.llm.restart === undefined, 'The test has not started the server.');
    for (const node of real.scene.mesh.nodes) real.scene.atEnd(runDetachedWork(node));
    const billedBefore = await real.countBilled();
    const runs = openRuns(real.caller.agent);
    const tickets = Array.from({ length: 8 }, (_, at) => `Invoice ${at} is wrong.`);
    const id = await runs.startBatch(sort, tickets);

    await until(async () => (await real.countBilled()) > billedBefore);
    await real.llm.restart!(() => sleep(outageMs));

    await runs.follow(id);
    const results = await Array.fromAsync(runs.results(id));
    expect(results.map(({ state }) => state)).toEqual(tickets.map(() => 'done'));
    expect(await real.countWritten()).toBeGreaterThan(0);
  });
});
