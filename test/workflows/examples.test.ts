/**
 * The six examples on three real nodes, with agents from files whose scripted model takes a fixed time for each call.
 * From `start` to `result` each may take a tenth more than its longest chain of calls. Only with `AMPMESH_BIG=1`.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { listStaff } from '../../cli/workflows/plan-flow.ts';
import { readFlowFile } from '../../cli/workflows/read-flow-file.ts';
import { checkFlow, openFlows } from '../../client/index.ts';
import { listSought } from '../../client/workflow/index.ts';
import { runDetachedWork } from '../../server/job-runner.ts';
import { longRuns, until } from '../harness/nodes.ts';
import { answerPlausibly } from '../models/plausible-model.ts';
import { openWorkshop, type Workshop } from '../models/workshop.ts';

const callMs = 5_000;
/** Each with the calls that must follow one another, and words of its result. */
const examples = [
  ['support-routing', 'desk technical billing', 'account'],
  ['research-pipeline', 'sources enough analyse report', 'analyse'],
  ['four-regions', 'markets synthesis vote', 'Begin in Europe'],
  ['software-team', 'assign assign code review review audit', 'results'],
  ['creative-chat', 'hands say hands say hands agree hands agree brief', 'talk'],
  ['incident-coalition', 'judge write review remedy health report', 'cause'],
] as const;

describe.runIf(longRuns.isBig)('examples', { timeout: 180_000 }, () => {
  let shop: Workshop;
  let stops: (() => Promise<void>)[];
  beforeAll(async () => {
    shop = await openWorkshop([{}, {}, {}], {
      scripts: { timed: (prompt) => sleep(callMs, answerPlausibly(prompt)) },
    });
    stops = shop.mesh.nodes.map((node) => runDetachedWork(node));
    // The mesh has its keepers before anything is timed.
    const flows = openFlows(shop.asker);
    await flows.result(await flows.start({ steps: { a: { end: 'ready' } } }));
  }, 180_000);
  afterAll(async () => {
    await Promise.all(stops.map((stop) => stop()));
    await shop.stop();
  });

  test.each(examples)('%s stays within a tenth of its critical path', async (name, path, words) => {
    const { written } = readFlowFile(join(import.meta.dirname, `../../examples/flows/${name}.yaml`));
    const flow = checkFlow(written);
    const domains = new Map(flow.steps.flatMap(listSought).map(({ who, count = 1 }) => [who, count]));
    if (flow.steps[0]!.kind === 'team') domains.set('Reads server logs', 1).set('Reads latency metrics', 1);
    await shop.stopAgents();
    for (const [at, [can, count]] of [...domains].entries())
      await shop.start(
        `${name}-${at}`,
        { can, model: shop.model('timed'), budget: { callsAtOnce: 4 } },
        { count, nodes: [shop.mesh.nodes[at % 3]!] },
      );
    await until(async () => (await listStaff(shop.asker, flow)).every(({ lack }) => lack === undefined));
    const [flows, startMs, before] = [openFlows(shop.asker), Date.now(), shop.server.calls.length];
    const { end, output, reason } = await flows.result(await flows.start(written));
    const [tookMs, pathMs] = [Date.now() - startMs, path.split(' ').length * callMs];
    console.log(
      `${name}: ${tookMs} of ${pathMs} ms, ${(tookMs / pathMs).toFixed(3)}; calls at ${shop.server.calls.slice(before).map(({ atMs }) => atMs - startMs)}`,
    );
    expect({ end, output, reason }).toEqual({ end: 'complete', output: expect.stringContaining(words) });
    expect.soft(tookMs / pathMs).toBeGreaterThan(1);
    expect(tookMs / pathMs).toBeLessThan(1.1);
  });
});
