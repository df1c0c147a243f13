import { beforeEach, expect, test, vi } from 'vitest';
import { connectAgent, defineAgent } from '../../../client.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';
import { pause, readKeepers } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

/** Starts a queue's user and worker on the last keeper of a group that has run for a while. */
async function startQueue(mesh: TestMesh) {
  await mesh.user.agent.queue('first').add(0);
  await mesh.sleep(100_000);
  const { all, leader } = await readKeepers(mesh.user);
  const [home, ...followers] = all.filter((node) => node !== leader);
  const [self] = await mesh.startOn(home!, defineAgent({ name: 'worker' }));
  const queue = self.agent.queue('tasks');
  queue.serve(() => 1, { onProblem: () => undefined });

  async function timeTask(): Promise<number> {
    const startedAt = Date.now();
    await queue.result(await queue.add(0));
    return Date.now() - startedAt;
  }
  return { self, leader, followers, timeTask };
}

test.each(['crash', 'freeze'] as const)('three keepers that %s 25 s apart are replaced in time', (fault) =>
  testMesh({ nodes: 9 }, async (mesh) => {
    const { self, leader, followers, timeTask } = await startQueue(mesh);

    for (const victim of [leader, ...followers.slice(0, 2)]) {
      await mesh[fault](victim);
      await mesh.sleep(15_000);
      const { all } = await readKeepers(self);
      expect(all).toHaveLength(5);
      expect(all).not.toContain(victim);
      await mesh.sleep(7_000);
    }
    expect(await timeTask()).toBeLessThan(1_000);
  }),
);

test('two nodes that flap in turn cause one replacement', () =>
  testMesh({ nodes: 6 }, async (mesh) => {
    const { self, followers } = await startQueue(mesh);
    const { all: first } = await readKeepers(self);
    const spare = [0, 1, 2, 3, 4, 5].find((node) => !first.includes(node))!;
    const groups = new Set<string>();

    for (const node of [followers[0]!, spare, followers[0]!, spare]) {
      await mesh.freeze(node);
      await mesh.sleep(11_000);
      await mesh.thaw(node);
      await mesh.sleep(10_000);
      groups.add(String((await readKeepers(self)).all));
    }
    expect(groups.size).toBe(1);
    expect(groups).not.toContain(String(first));
  }));

test('a leader with a slow disk hands over', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const { leader, timeTask } = await startQueue(mesh);
    await mesh.slowDisk(leader, 1_000);
    expect(await timeTask()).toBeGreaterThan(1_000);

    for (let count = 0; count < 3; count++) await timeTask();
    expect(await timeTask()).toBeLessThan(1_000);
  }));

test('the keepers spread over zones that join later', () => {
  const zones = [...'aaaaabbc'];
  const createPeer: typeof createMeshPeer = (ports, init) =>
    createMeshPeer(ports, { ...init, labels: [`zone=${zones[Number(init.nodeName.slice(1))]}`] });

  return runVirtually({ nodes: 8, seed: 1, timeLimitMs: 1e6, peers: { createPeer } }, async ({ world }) => {
    for (const node of [0, 1, 2, 3, 4]) world.boot(node);
    const agent = await connectAgent({ name: 'user', nodes: [addressOfPlace(0)] });
    const listZones = async () => (await readKeepers({ agent })).all.map((node) => zones[node]).join('');
    await agent.queue('first').add(0);
    await pause(40_000);
    expect(await listZones()).toBe('aaaaa');

    for (const node of [5, 6, 7]) world.boot(node);
    await pause(120_000);
    expect(await listZones()).toBe('aabbc');
  });
});

test('`onRecord` continues without the keepers, and misses no line', () => {
  // A line is written each second, and its number is the cursor.
  function follow({ cursor }: { cursor?: string | undefined } = {}) {
    const end = Math.floor(performance.now() / 1_000);
    const start = Number(cursor ?? end);
    const records = Array.from({ length: end - start }, (_, at) => ({ line: start + at }));
    return { records, cursor: String(end), hasMore: false, coverage: { gaps: [] } };
  }

  return testMesh({ nodes: 3, sources: { follow } }, async (mesh) => {
    const lines: number[] = [];
    const lagSeconds = () => performance.now() / 1_000 - lines.at(-1)!;
    await mesh.startOn(
      0,
      defineAgent({
        name: 'watcher',
        onRecord: { all: { handle: ({ records }) => void lines.push(...records.map(({ line }) => line!)) } },
      }),
    );
    await mesh.sleep(20_000);

    await Promise.all([mesh.crash(1), mesh.crash(2)]);
    await mesh.sleep(25_000);
    for (let count = 0; count < 30; count++) {
      expect(lagSeconds()).toBeLessThan(4);
      await mesh.sleep(3_000);
    }

    await Promise.all([mesh.restart(1), mesh.restart(2)]);
    await mesh.sleep(30_000);
    expect(lagSeconds()).toBeLessThan(4);
    expect(lines).toEqual(lines.map((_, at) => lines[0]! + at));
  });
});
