import { expect, test } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

function createWatcher() {
  const seen: string[] = [];
  const watcher = defineAgent({
    name: 'watcher',
    onTrace: { 'field/': ({ location }) => seen.push(location) },
  });
  return { seen, watcher };
}

test('a trace is reported once for each time that it grows, also across the loss of a node', () =>
  testMesh(async (mesh) => {
    const { seen, watcher } = createWatcher();
    const { traces } = mesh.user;
    await traces.deposit('field/old');
    await mesh.startOn(1, watcher);
    await traces.deposit('barn');
    for (const amount of [5, -1, 1]) {
      await traces.deposit('field/new', { amount });
      await mesh.sleep(3_000);
    }
    expect(seen.splice(0)).toEqual(['field/old', 'field/new', 'field/new']);

    await Promise.all([mesh.kill(1), traces.deposit('field/meanwhile')]);
    await mesh.sleep(10_000);
    await traces.deposit('field/later');
    await mesh.sleep(3_000);
    expect(seen).toEqual(['field/meanwhile', 'field/later']);
  }));

test('a trace is reported when a negative deposit has faded', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const { seen, watcher } = createWatcher();
    const [blocker] = await mesh.start(defineAgent({ name: 'blocker' }));
    await mesh.user.traces.deposit('field/a');
    await blocker.traces.deposit('field/a', { amount: -1.9, halfLifeMs: 20_000 });
    await mesh.start(watcher);
    await mesh.sleep(5_000);
    expect(seen).toEqual([]);

    await mesh.until(() => seen);
  }));
