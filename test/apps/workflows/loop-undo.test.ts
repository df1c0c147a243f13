import { expect, test } from 'vitest';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';

test.for([
  { isFixed: false, undone: ['Scale down for slow: replica 7'] },
  { isFixed: true, undone: [] },
])('after a failed second look, the next round decides on the undo: %o', ({ isFixed, undone }) =>
  inFlowWorld(async ({ hire, flows }) => {
    const tasks: string[] = [];
    let canLook = true;
    await hire('Watches servers', () =>
      canLook ? { gaps: isFixed && tasks.length > 0 ? [] : [{ what: 'slow', do: 'scale' }] } : 'no data',
    );
    await hire('Scales services', ({ task, given }) => {
      canLook = tasks.push(given.scale ? `${task}: ${given.scale}` : task) > 1;
      return 'replica 7';
    });
    const id = await flows.start({
      on: { every: '1m' },
      loop: {
        look: 'What is wrong?',
        who: 'Watches servers',
        tries: 1,
        actions: { scale: { ask: 'Scale up', who: 'Scales services', undo: 'Scale down for {{gap}}' } },
      },
    });
    async function untilNews(kind: string): Promise<void> {
      while (!(await flows.show(id)).standing?.news.some((line) => line.startsWith(kind))) await pass(2_000);
    }

    await untilNews('could not look');
    expect(tasks).toEqual(['Scale up']);
    canLook = true;
    await untilNews(isFixed ? 'fixed' : 'did not help');
    expect(tasks).toEqual(['Scale up', ...undone]);
  }),
);
