/** Past jobs stay readable, but a node neither holds them in memory nor reads them when it starts. */
import { expect, test, vi } from 'vitest';
import type { SpaceId } from '../../../protocol/brand.ts';
import type { Store } from '../../../protocol/ports.ts';
import { idleSpacesMax } from '../../../protocol/space/space-content.ts';
import { defineBehaviour, type Heard, PeerWorld } from '../../../sim/peers/index.ts';

const jobCount = idleSpacesMax + 10;

function createHistory(count = jobCount) {
  const heard: Heard[] = [];
  const behaviour = defineBehaviour(() => ({
    on({ type, from, space, id }, context) {
      if (type === 'invite') context.send({ type: 'accept', to: from, space, invitation: id });
    },
  }));
  const witness = { heard: (_: unknown, message: Heard) => void heard.push(message) };
  const link = { latency: { kind: 'uniform', minMs: 1, maxMs: 2 } } as const;
  const world = new PeerWorld({ seed: 7, peerCount: 3, link, isSovereign: true, behaviour, witness });
  for (const place of world.places) world.boot(place.index);
  const ann = world.join(0);
  const ben = world.join(1);
  world.run(3_000);
  const peer = (index = 0) => world.places[index]!.peer!;

  function open(to = ben): SpaceId {
    const time = peer().nowMs().toString(16).padStart(12, '0');
    const space = `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-000000000000` as SpaceId;
    ann.send({ type: 'invite', to: to.did!, space, goal: 'a job' });
    world.run(to === ben ? 100 : 1);
    return space;
  }
  const claim = (space: SpaceId) =>
    ann.send({ type: 'claim', space, claim: { type: 'hypothesis', text: 'It leaks' }, request: 'c' });
  const dissolve = (space: SpaceId) => ann.send({ type: 'dissolve', space, reason: 'done' });

  const spaces = Array.from({ length: count }, (_, at) => {
    const space = open();
    ben.send({ type: 'proposal', space, content: `answer ${at}` });
    if (at === 0) claim(space);
    world.run(100);
    dissolve(space);
    return space;
  });
  world.run(60_000);
  return { world, heard, ann, ben, peer, spaces, oldest: spaces[0]!, open, claim, dissolve };
}

test('an archived job keeps its place in lists, its messages and its graph', () => {
  const { peer, spaces, oldest, ann } = createHistory();
  expect(peer().spaces.machine.isLoaded(oldest)).toBe(false);
  expect(peer().spaces.list(ann.did)).toEqual(spaces);
  expect(JSON.stringify(peer().memory.look('graph', { space: oldest }, undefined, 10))).toContain('It leaks');
  const answer = peer(1)
    .spaces.envelopes(oldest)
    .find(({ type }) => type === 'proposal')!;
  expect(peer().findMessage(answer.id)).toMatchObject({ content: 'answer 0' });
  for (const [at, space] of spaces.entries()) {
    expect(peer().spaces.envelopes(space)).toContainEqual(
      expect.objectContaining({ content: `answer ${at}` }),
    );
  }
  expect([peer().spaces.machine.spaces().length, peer().spaces.count]).toEqual([idleSpacesMax, jobCount]);
});

test('a start reads no row of an archived job, and a crash loses no space', () => {
  const { world, peer, oldest, open } = createHistory();
  const answer = peer(1).spaces.envelopes(oldest)[0]!;
  peer().stop();
  world.crash(0);
  const disk = world.places[0]!.disk as unknown as Pick<Store, 'get' | 'scan'>;
  const get = vi.spyOn(disk, 'get');
  const scan = vi.spyOn(disk, 'scan');
  world.boot(0);
  const scanned = scan.mock.results.flatMap(({ value }, at) => (scan.mock.calls[at]![3] > 1 ? value : []));
  const keys: string[] = [...get.mock.calls.map(([, key]) => key), ...scanned.map(({ key }) => key)];
  expect(keys.length).toBeGreaterThan(idleSpacesMax);
  expect(keys.filter((key) => key.startsWith(oldest))).toEqual([]);
  expect(peer().spaces.count).toBe(jobCount);

  world.run(5_000);
  const running = open();
  world.crash(0);
  const { machine, count } = world.boot(0).spaces;
  expect([machine.isLoaded(running), machine.isLoaded(oldest), count]).toEqual([true, false, jobCount + 1]);
  expect(peer().findMessage(answer.id)).toEqual(answer);
});

test('archived jobs follow an agent that moves', () => {
  const { world, peer, ben, oldest } = createHistory();
  world.move(ben, 2);
  world.run(10_000);
  expect(peer(2).spaces.count).toBe(jobCount);
  expect(peer(2).spaces.envelopes(oldest)).toEqual(peer().spaces.envelopes(oldest));
});

test('archived jobs can be erased, and they expire', () => {
  const { world, peer, oldest, spaces } = createHistory();
  peer().spaces.erase(oldest);
  peer().spaces.forget(spaces[1]!);
  expect([oldest, spaces[1]!].flatMap((space) => peer().spaces.envelopes(space))).toEqual([]);
  expect(peer().agents.expireHistory(peer().nowMs())).toBe(jobCount - 1);
  world.crash(0);
  expect(world.boot(0).spaces.count).toBe(0);
});

test('the graphs of jobs that have just ended do not use up the limit of open graphs', () => {
  const { world, heard, ann, open, claim, dissolve } = createHistory(0);
  for (let count = 0; count < 1_030; count++) {
    const space = open(ann);
    claim(space);
    dissolve(space);
    world.run(5);
  }
  expect(heard.filter(({ type }) => type === 'found')).toHaveLength(1_030);
});
