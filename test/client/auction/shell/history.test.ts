/** The node's records of earlier coalitions decide between close bids. */
import { expect, test } from 'vitest';
import { onInnerMesh } from '../inner-mesh.ts';
import { form, gpu, listWinners, render, train, work } from '../studio.ts';

test('a worker loses a close bid only beside a partner with which it failed, until it is rated well', () =>
  onInnerMesh([{}], async ({ user, start, readSteps }) => {
    const alone = [train.with('0')];
    const together = [render.with('0'), ...alone];
    const renderer = await start(0, gpu('renderer', { skills: [render.handle(work)] }));
    const veteran = await start(0, gpu('veteran', { skills: [train.handle(work)] }));
    await form(user, together);

    const members = [renderer, veteran].map(({ did }) => ({ agent: did, skills: [] }));
    const team = { goal: 'Make a scene', members, score: 0 };
    user.agent.tellNode({
      type: 'report_work',
      task: (await readSteps()).lastId,
      step: 'end',
      cause: 'expired',
      team,
    });
    await start(0, gpu('newcomer', { skills: [train.handle(work)], onBid: () => 0.59 }));
    expect(await listWinners(user, together)).toEqual(['renderer', 'newcomer']);

    for (let count = 0; count < 3; count++) {
      expect(await listWinners(user, alone)).toEqual(['veteran']);
      user.agent.tellNode({ type: 'judge', task: (await readSteps()).lastId, agent: veteran.did, score: 1 });
    }
    await user.sleep(1_000);
    expect(await listWinners(user, together)).toEqual(['renderer', 'veteran']);
  }));
