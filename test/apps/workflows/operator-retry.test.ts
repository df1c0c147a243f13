/** An operator can retry every workflow run that they see. Time is virtual. */
import { expect, test } from 'vitest';
import { openRuns } from '../../../client.ts';
import { inFlowWorld } from '../../harness/flow-mesh.ts';

test("an operator's retry continues at the failed step, and the run stays its owner's", () =>
  inFlowWorld(async (world) => {
    let isBroken = true;
    const checker = await world.hire('checks orders');
    const buyer = await world.hire('places orders', () =>
      isBroken ? Promise.reject(new Error('down')) : 'placed',
    );
    const failed = await world.run({
      steps: {
        check: { ask: 'Check it', who: 'checks orders' },
        place: { ask: 'Place {{check}}', who: 'places orders' },
      },
    });
    expect(failed.end).toBe('failed');

    isBroken = false;
    buyer.asked.length = 0;
    const id = await openRuns(await world.join('keeper')).retry(failed.id);
    expect(await world.flows.result(id)).toMatchObject({ end: 'complete', task: { owner: world.owner.did } });
    expect(await world.flows.retry(failed.id)).toBe(id);
    expect([checker.asked.length, buyer.asked.length]).toEqual([1, 1]);
  }));

test("nobody else can add a run in another owner's name", () =>
  inFlowWorld(async (world) => {
    await world.hire('checks orders');
    const { id, order } = await world.run({ steps: { check: { ask: 'Check it', who: 'checks orders' } } });

    const adding = (await world.join('stranger')).queue('@flows').add(order, { continues: id });
    await expect(adding).rejects.toMatchObject({ code: 'AMP-1212' });
  }));
