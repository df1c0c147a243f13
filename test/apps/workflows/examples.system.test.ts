/** The example workflows run to completion on real nodes, with a scripted LLM. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { checkFlow, listSought } from '../../../apps/workflows/index.ts';
import { listStaff } from '../../../cli/workflows/plan-flow.ts';
import { readFlowFile } from '../../../cli/workflows/read-flow-file.ts';
import { openFlows } from '../../../client.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { until } from '../../harness/nodes.ts';
import { answerPlausibly } from '../../harness/plausible-model.ts';
import { isLong } from '../../tiers.ts';
import { openWorkshop, type Workshop } from '../llm/workshop.ts';

/** The long tier prints how close each run comes to its critical path, which needs slow calls. */
const callMs = isLong ? 5_000 : 100;
/** Each with the calls that must follow one another, and words of its result. */
const examples = [
  ['support-routing', 'triage technical billing', 'account'],
  ['research-pipeline', 'sources enough analyse report', 'analyse'],
  ['four-regions', 'markets synthesis vote', 'Begin in Europe'],
  ['software-team', 'assign assign code review review audit', 'results'],
  ['creative-chat', 'hands say hands say hands agree hands agree brief', 'talk'],
  ['incident-coalition', 'judge write review remedy health report', 'cause'],
] as const;

describe('examples', () => {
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
  });
  afterAll(async () => {
    await Promise.all(stops.map((stop) => stop()));
    await shop.stop();
  });

  test.each(examples)('%s completes', async (name, path, words) => {
    const { written } = readFlowFile(join(import.meta.dirname, `../../../examples/flows/${name}.yaml`));
    const flow = checkFlow(written);
    const domains = new Map(flow.steps.flatMap(listSought).map(({ who, count = 1 }) => [who, count]));
    if (flow.steps[0]!.kind === 'team') domains.set('Reads server logs', 1).set('Reads latency metrics', 1);
    await shop.stopAgents();
    for (const [at, [can, count]] of [...domains].entries()) {
      await shop.start(
        `${name}-${at}`,
        { can, model: shop.model('timed'), budget: { callsAtOnce: 4 } },
        { count, nodes: [shop.mesh.nodes[at % 3]!] },
      );
    }
    await until(async () => (await listStaff(shop.asker, flow)).every(({ lack }) => lack === undefined));
    const flows = openFlows(shop.asker);
    const startMs = Date.now();
    const before = shop.server.calls.length;
    const { end, output, reason } = await flows.result(await flows.start(written));
    const tookMs = Date.now() - startMs;
    const pathMs = path.split(' ').length * callMs;
    if (isLong) {
      console.log(
        `${name}: ${tookMs} of ${pathMs} ms, ${(tookMs / pathMs).toFixed(3)}; calls at ${shop.server.calls.slice(before).map(({ atMs }) => atMs - startMs)}`,
      );
    }
    expect({ end, output, reason }).toEqual({ end: 'complete', output: expect.stringContaining(words) });
  });
});
