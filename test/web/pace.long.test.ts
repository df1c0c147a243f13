/** Three open pages at a node with 500 agents and 100 events a second. Runs in the long tier, on Linux. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { makeId } from '../../client/connection/index.ts';
import { type Agent, runExpert } from '../../client.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { isLong } from '../tiers.ts';
import { hasChromium, inspectView, launchAsChild } from './browser.ts';
import { callRoute, linkOf } from './scene.ts';

interface TraceEvent extends Record<'pid' | 'tid' | 'ts', number> {
  readonly name: string;
  readonly dur?: number;
  readonly tdur?: number;
  readonly args: { readonly name?: string };
}

const windowMs = 15_000;
const frameMicros = 1e6 / 60;
const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[values.length >> 1]!;

test.runIf(hasChromium && isLong)(
  'the web UI stays light, and so does its node',
  async () => {
    const mesh = nodesAsProcesses();
    onTestFinished(mesh.stop, 60_000);
    const node = await mesh.start();
    const agents: Agent[] = [];
    for (let at = 0; at < 500; at += 1) {
      agents.push(await mesh.attach(node, `sorter-${at}`, [{ text: `Sorts the parcels of depot ${at}` }]));
    }
    for (let at = 0; at < 8; at += 1) {
      runExpert(
        await mesh.attach(node, `poet-${at}`, [{ text: 'Writes a poem' }]),
        {
          judge: () => ({
            confidence: 0.8,
            offer: 'A verse',
            provides: [{ id: `v${at}`, text: `verse ${at}` }],
          }),
          // One never delivers, so the job goes on.
          contribute: ({ mine }) => {
            if (at === 0) return new Promise(() => undefined);
            return mine.length > 0
              ? []
              : [{ type: 'proposal', content: 'Roses are red. '.repeat(40), meets: [`v${at}`] }];
          },
        },
        { callMs: 600_000 },
      );
    }
    const job = await (
      await callRoute(node, '/page/acts', { act: 'ask', query: 'Write a poem', files: [], review: false })
    ).json();
    await until(async () =>
      (await (await callRoute(node, '/page/jobs')).text()).includes('"waitsFor":["poet-0"]'),
    );

    // Each beat is an event of the node's log, and a message between two agents.
    const startedAtMs = performance.now();
    let beat = 0;
    const timer = setInterval(() => {
      for (; beat < (performance.now() - startedAtMs) / 10; beat += 1) {
        const agent = agents[beat % 500]!;
        const request = makeId();
        agent.tellNode({ type: 'slot', request, endpoint: `model-${beat % 500}` });
        agent.tellNode({
          type: 'slot_end',
          request,
          usage: { model: 'small', tokens: 90, cost: 0, isFailed: false },
        });
        agent
          .send({ type: 'question', to: agents[(beat * 7 + 1) % 499]!.did, content: 'Yours?' })
          .catch(agent.report);
      }
    }, 50);
    onTestFinished(() => clearInterval(timer));

    /** Per cent of a core: Linux counts hundredths of a second. */
    async function measureNode(): Promise<number> {
      const ticks = () =>
        readFileSync(`/proc/${node.pid}/stat`, 'utf8')
          .split(') ')[1]!
          .split(' ')
          .slice(11, 13)
          .reduce((sum, ticks) => sum + Number(ticks), 0);
      const before = ticks();
      const fromMs = performance.now();
      await sleep(windowMs);
      return ((ticks() - before) * 1_000) / (performance.now() - fromMs);
    }
    const ended = new AbortController();
    onTestFinished(() => ended.abort());
    const browser = await launchAsChild(`${mesh.folder}/browser`, ended.signal);
    onTestFinished(() => browser.close(), 60_000);
    const views = [];
    for (const [place, shown] of [
      ['now', '.crowd'],
      ['agents', '.rows'],
      [`jobs/${job.id}`, '.stages'],
    ] as const) {
      const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
      await page.goto(await linkOf(node));
      await page.waitForSelector('nav');
      await page.goto(`${node.httpUrl}/#/${place}`);
      await page.waitForSelector(shown, { state: 'attached' });
      views.push(page);
    }
    const shares = { with: [] as number[], without: [] as number[] };
    // In this order a steady drift of the node's own work cancels out.
    for (const kind of ['with', 'without', 'without', 'with'] as const) {
      for (const page of views) await page.context().setOffline(kind === 'without');
      shares[kind].push(await measureNode());
    }
    const fromMs = Date.now();
    await browser.startTracing(undefined, { categories: ['disabled-by-default-devtools.timeline'] });
    await sleep(2 * windowMs);
    const trace: TraceEvent[] = JSON.parse(String(await browser.stopTracing())).traceEvents;
    const log: { atMs: number }[] = await (await callRoute(node, '/events?limit=20000')).json();
    clearInterval(timer);

    const threads = trace.filter(({ args }) => args?.name === 'CrRendererMain').map(({ tid }) => tid);
    const tasks = trace.filter(
      ({ name, tid, dur }) => name === 'RunTask' && threads.includes(tid) && dur !== undefined,
    );
    // Frames in which nothing ran are left out: with them the median is 0.
    const frames = [
      ...Map.groupBy(tasks, ({ tid, ts }) => `${tid} ${Math.floor(ts / frameMicros)}`).values(),
    ];
    const heaps = await Promise.all(
      views.map(async (page) => (await page.context().newCDPSession(page)).send('Runtime.getHeapUsage')),
    );
    const figures = {
      eventsPerSecond:
        log.filter(({ atMs }) => atMs >= fromMs && atMs < fromMs + 2 * windowMs).length / (windowMs / 500),
      busyFrames: frames.length,
      frameMs: median(frames.map((some) => some.reduce((sum, { dur }) => sum + dur!, 0))) / 1_000,
      longestMs: Math.max(...tasks.map(({ dur }) => dur!)) / 1_000,
      longestOnProcessorMs: Math.max(...tasks.map(({ tdur = 0 }) => tdur)) / 1_000,
      heapMb: Math.max(...heaps.map(({ totalSize }) => totalSize)) / 1e6,
      nodePercent: (shares.with[0]! + shares.with[1]! - shares.without[0]! - shares.without[1]!) / 2,
    };
    console.log(figures, shares);
    expect(await inspectView(views[0]!, 'crowd')).toEqual([]);
    expect(figures.eventsPerSecond).toBeGreaterThan(99);
    expect(figures.busyFrames).toBeGreaterThan(90);
    expect(figures.frameMs).toBeLessThan(8);
    expect(figures.longestMs).toBeLessThan(50);
    expect(figures.heapMb).toBeLessThan(200);
    expect(figures.nodePercent).toBeLessThan(5);
  },
  600_000,
);
