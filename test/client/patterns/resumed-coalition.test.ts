import { expect, test } from 'vitest';
import { createMemoryStore, formCoalition, resumeCoalitions, serveWork } from '../../../client.ts';
import { onVirtualNodes } from '../../harness/virtual-nodes.ts';

test('a resumed coalition neither awards nor judges an accepted item again', () =>
  onVirtualNodes(2, async (attach) => {
    const [requester, worker] = await Promise.all([attach(0, 'ann'), attach(1, 'bob')]);
    const accepted = Promise.withResolvers<void>();
    const resumed = Promise.withResolvers<string>();
    const service = serveWork(worker, {
      consider: ({ skills }) => ({ skills: [...skills] }),
      work: ({ content }) => (content === 'quick' ? 'done' : resumed.promise),
    });

    const store = createMemoryStore();
    const first = await formCoalition(requester, {
      goal: 'a list',
      skills: [
        { skill: 'count', content: 'quick' },
        { skill: 'sort', content: 'slow' },
      ],
      to: [worker.did],
      store,
      onEvent: ({ kind }) => kind === 'accepted' && accepted.resolve(),
    });
    await accepted.promise;
    first.stop();

    const skills = new Set<string>();
    resumed.resolve('done');
    const [second] = await resumeCoalitions(requester, {
      store,
      onEvent: (event) => 'skill' in event && skills.add(event.skill),
    });
    expect((await second!.ended).outcome.kind).toBe('result');
    expect(skills).toEqual(new Set(['sort']));
    service.stop();
  }));
