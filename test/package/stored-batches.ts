/** A running, a paused and a scheduled batch of release 0.13.0, whose keepers and runners change their release. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import * as current from '../../client.ts';
import { until } from '../harness/nodes.ts';
import { importClient } from './unpack-release.ts';

/** At one input a second in each of two lanes, they outlast the upgrade. */
const runningCount = 2_000;
const pausedCount = 20;
const callsBeforePause = 5;
const scheduledInputs = ['north', 'south'];

const numbered = (count: number) => Array.from({ length: count }, (_, at) => `input ${at}`);

/** The worker and the owner keep the library of 0.13.0. `node` has the operator's token, which a schedule needs. */
export async function startStoredBatches(node: current.NodeAddress) {
  const old = await importClient('0.13.0');
  const worker = await startWorker(old, node);
  const ownerKey = await (await current.createAgentKey()).export();

  async function openRunsOf(client: typeof current) {
    const key = await client.readAgentKey(ownerKey);
    const owner = await client.connectAgent({ nodes: [node], name: 'batch-owner', key });
    return { runs: client.openRuns(owner), close: owner.close };
  }

  const before = await openRunsOf(old);
  const running = await before.runs.startBatch('shout', numbered(runningCount), { concurrency: 2 });
  const paused = await before.runs.startBatch('ponder', numbered(pausedCount), {
    budget: { calls: callsBeforePause },
    concurrency: 1,
  });
  await before.runs.startBatch('inspect', scheduledInputs, { name: 'minutely', cron: '* * * * *' });
  expect(await before.runs.follow(paused)).toMatchObject({ state: 'paused' });
  await until(() => worker.counts.shout > 0);
  before.close();

  /** Call it after the upgrade. */
  return async function endBatches(): Promise<void> {
    const { runs, close } = await openRunsOf(current);
    onTestFinished(close);

    async function expectOutputs(id: string, outputs: readonly string[]): Promise<void> {
      expect(await runs.follow(id)).toMatchObject({ state: 'done' });
      const results = await Array.fromAsync(runs.results(id));
      expect(results).toMatchObject(outputs.map((output) => ({ state: 'done', output })));
    }

    expect(await runs.show(running)).toMatchObject({ state: 'running' });
    worker.hurry();
    const shouted = numbered(runningCount).map((input) => input.toUpperCase());
    await expectOutputs(running, shouted);

    expect(await runs.show(paused)).toMatchObject({ state: 'paused' });
    expect(worker.counts.llm).toBe(callsBeforePause);
    const continued = await runs.retry(paused, { budget: { calls: 2 * pausedCount } });
    await expectOutputs(continued, numbered(pausedCount).fill('pondered'));
    expect([worker.counts.llm, (await runs.bill(continued))?.calls]).toEqual([pausedCount, pausedCount]);

    const inspectedBefore = worker.counts.inspect;
    await until(() => worker.counts.inspect > inspectedBefore);
    await runs.cancel('minutely');
    const rounds = (await runs.list(['batch'])).filter(({ name }) => name?.startsWith('minutely'));
    expect(rounds.length).toBeGreaterThan(1);
    const findings = scheduledInputs.map((field) => `${field} is dry`);
    for (const { id } of rounds) await expectOutputs(id, findings);
  };
}

async function startWorker(
  { defineAgent, defineSkill, startAgents }: typeof current,
  node: current.NodeAddress,
) {
  const counts = { shout: 0, inspect: 0, llm: 0 };
  let shoutMs = 1_000;

  const skillOf = (name: string) => defineSkill({ name, description: `Does ${name}`, readOnly: true });
  const skills = [
    skillOf('shout').handle((text) => {
      counts.shout += 1;
      return sleep(shoutMs, text.toUpperCase());
    }),
    skillOf('ponder').handle((text, self) => self.llm(text)),
    skillOf('inspect').handle((field) => {
      counts.inspect += 1;
      return `${field} is dry`;
    }),
  ];

  function llm() {
    counts.llm += 1;
    return { text: 'pondered', tokens: 10 };
  }

  const [self] = await startAgents([defineAgent({ name: 'batch-worker', skills })], { nodes: [node], llm });
  onTestFinished(() => self!.agent.close());

  function hurry(): void {
    shoutMs = 0;
  }
  return { counts, hurry };
}
