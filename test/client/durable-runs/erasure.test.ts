/** An erasure reaches a keeper that was replaced while it was offline. */
import { expect, test } from 'vitest';
import { createQueueWorld } from '../../node/queues/queue-world.ts';

test('a former keeper deletes its outdated copy after an erasure, and not before', () => {
  const { world, join, crash, findLeader } = createQueueWorld({ nodeCount: 4 });
  const machineOf = (at: number) => world.places[at]!.peer!.keeping.service.machine;
  const holdsText = (at: number) =>
    JSON.stringify(machineOf(at).disk.scanRows('', '', 100)).includes('SECRET');

  const worker = join(0, '@state.chat');
  worker.call('add', { tasks: [{ id: 'a', key: 'ada' }] });
  worker.call('claim');
  worker.call('finish', { tasks: [{ id: 'a', fencing: 1, keyState: { value: 'SECRET' } }] });
  world.run(10_000);

  const away = [1, 2, 3].find((at) => at !== findLeader() && holdsText(at))!;
  const isKeeper = () => machineOf(findLeader()).disk.keepers.includes(world.places[away]!.node);
  crash(away);
  for (let minute = 0; minute < 20 && isKeeper(); minute++) world.run(60_000);
  world.boot(away);
  world.run(40_000);
  expect([isKeeper(), holdsText(away)]).toEqual([false, true]);

  worker.call('erase', { key: 'ada' });
  world.run(60_000);
  expect([0, 1, 2, 3].filter(holdsText)).toEqual([]);
});
