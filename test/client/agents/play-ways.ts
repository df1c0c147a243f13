/** Runs the samples of `docs/reference/client.md`, which `examples/ways.ts` holds. */
import { testMesh } from 'ampmesh/testing';
import { expect, onTestFinished, vi } from 'vitest';
import { connectAgent, createAgentKey, offerForAsks, onBallot, openMemory } from '../../../client.ts';
import type * as Ways from '../../../examples/ways.ts';

const skills = [
  'translates German',
  'write about food',
  'translate into French',
  'writes software',
  'knows what a shop for tea must do',
];

export function expectResultsOfWays(ways: typeof Ways, nodes: number): Promise<void> {
  return testMesh({ nodes }, async ({ addresses, sleep }) => {
    const log = vi.spyOn(console, 'log').mockImplementation(() => undefined);
    onTestFinished(() => log.mockRestore());
    async function printed(run: Promise<void>): Promise<unknown[][]> {
      await run.then(() => sleep(1_000));
      return log.mock.calls.splice(0);
    }
    const join = async (name: string, at: number, texts: readonly string[] = []) => {
      const capabilities = texts.map((text, number) => ({ text, capability: `can-${number}` }));
      return connectAgent({
        nodes: [addresses[at % nodes]!],
        name,
        key: await createAgentKey(),
        capabilities,
      });
    };
    const agent = await join('asker', 0);
    const other = await join('other', 1);
    const workers = await Promise.all([0, 1, 2].map((at) => join(`worker-${at}`, at, skills)));
    const dids = workers.map(({ did }) => did);
    const done = 'Good morning';
    onBallot(agent, () => 'yes');
    for (const worker of workers) {
      ways.beOfUse(worker, async () => done);
      offerForAsks(worker);
      onBallot(worker, () => 'no');
    }
    await sleep(3_000);

    expect(await printed(ways.askAll(agent))).toEqual([[expect.stringContaining(done)]]);
    expect(await printed(ways.awardOne(agent, dids[1]!))).toEqual([[done]]);
    expect((await printed(ways.awardSeveral(agent))).sort()).toEqual(dids.map((did) => [did, done]).sort());
    expect(await printed(ways.callForBids(agent, dids))).toEqual([[expect.toBeOneOf(dids), done]]);
    expect(await printed(ways.formTeam(agent))).toMatchObject([
      [{ outcome: { kind: 'result' }, results: { size: 2 } }],
    ]);
    expect(await printed(ways.retry(agent))).toEqual([[done, false]]);
    expect(await printed(ways.shoutQuickly(agent, other))).toEqual([['HELLO']]);
    expect(await printed(ways.divide(agent))).toMatchObject([[done, [{ id: 'logo' }]]]);
    expect(await printed(ways.announceBuild(agent, other))).toEqual([['builds/web', { ok: true }]]);

    let space = '';
    agent.on('sent', (message) => (space = message.space ?? space));
    await printed(ways.meetAndDecide(agent, dids));
    expect(await openMemory(workers[2]!, space).query()).toMatchObject([
      { body: { text: 'Release on Friday: no' } },
    ]);
    await printed(ways.editTogether(agent, space));
    const report = openMemory(workers[1]!, space).document('report');
    await report.ready;
    expect(report.doc.getText('body').toString()).toBe('First draft. ');
  });
}
