/**
 * One seed of random administration under network faults: crashes, clean shutdowns, backups, restores, forced
 * recoveries, new nodes and changes of the setting `keepers`. Tasks are added throughout. At the end all nodes run,
 * and every confirmed task must still be there.
 */
import { operatorAccess } from '../../../node/permissions/index.ts';
import type { Write } from '../../../protocol/ports.ts';
import type { TaskRecord } from '../../../protocol/queue/task-record.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { drawFaults } from './queue-seed.ts';
import { createQueueWorld, type QueueWorldInit } from './queue-world.ts';

const nodeCount = 6;
const stepCount = 30;
const operations = [
  'crash',
  'stop',
  'stop',
  'boot',
  'boot',
  'boot',
  'backup',
  'restore',
  'restore',
  'setting',
  'recover',
] as const;
export type Operation = (typeof operations)[number];

export function runAdministrationSeed(seed: number, init: Pick<QueueWorldInit, 'createPeer'> = {}) {
  const random = RandomStream.fromSeed(seed).split('administration');
  const below = (bound: number) => random.below(bound);
  const mesh = createQueueWorld({
    seed,
    nodeCount,
    absent: [3, 4, 5],
    faults: drawFaults(below),
    keptEntriesLengthMax: seed % 2 === 0 ? 2_000 : undefined,
    ...init,
  });
  const { world } = mesh;
  const machineOf = (index: number) => world.places[index]?.peer?.keeping.made?.machine;
  const agents = [0, 1, 2].map((home) => mesh.join(home, 'q', operatorAccess));
  const confirmed = new Set<string>();
  /** Tasks that a recovering node lacked. The operator is warned that these may be lost. */
  const excused = new Set<string>();
  const backups = new Map<number, readonly Write[]>();
  const counts = Object.fromEntries(operations.map((name) => [name, 0])) as Record<Operation, number>;
  let restoredIndex: number | undefined;
  agents[0]!.call('keepers');
  world.run(1_000);
  for (const index of [0, 1, 2]) backups.set(index, mesh.backUp(index));

  const holds = (index: number, id: string) =>
    JSON.stringify(mesh.backUp(index).filter(({ bucket }) => !bucket.includes('archive'))).includes(
      `/q/${id}`,
    );

  /** A restore destroys a disk. Raft tolerates that only for a minority, so it waits until the group is healthy. */
  function mayDestroyDisk(index: number): boolean {
    if (restoredIndex !== undefined) {
      const disk = machineOf(restoredIndex)?.disk;
      if (disk === undefined || disk.restored !== undefined) return false;
    }
    const leader = machineOf(mesh.findLeader());
    const isOneGroup = world.places.every(
      (place) => (machineOf(place.index)?.group?.id ?? leader?.group?.id) === leader?.group?.id,
    );
    return (
      leader !== undefined &&
      isOneGroup &&
      counts.recover === 0 &&
      Math.min(leader.disk.keepers.length, leader.disk.state.keepers.length) >= 3 &&
      backups.has(index)
    );
  }

  function perform(operation: Operation, index: number): boolean {
    const isUp = world.places[index]!.peer !== undefined;
    switch (operation) {
      case 'crash':
        mesh.crash(index);
        return isUp;
      case 'stop':
        mesh.stop(index);
        return isUp;
      case 'boot':
        mesh.boot(index);
        return !isUp;
      case 'backup':
        if (isUp) backups.set(index, mesh.backUp(index));
        return isUp;
      case 'restore':
        if (!mayDestroyDisk(index)) return false;
        mesh.crash(index);
        mesh.restore(index, backups.get(index)!);
        restoredIndex = index;
        // Losing the leader at the same time makes the others depend on the restored node's vote.
        if (below(2) === 0) mesh.crash(Math.max(0, mesh.findLeader()));
        mesh.boot(index);
        return true;
      case 'setting':
        mesh.settings.keepers =
          below(3) === 0 ? [] : [...new Set([below(3), below(nodeCount), below(nodeCount)])];
        return true;
      case 'recover':
        if (seed % 3 !== 0 || mesh.findLeader() !== -1 || machineOf(index)?.mayRecover !== true) return false;
        for (const id of confirmed) if (!holds(index, id)) excused.add(id);
        mesh.join(index, 'q', operatorAccess).ask('recover', {});
        world.run(11_000);
        return true;
    }
  }

  for (let step = 0; step < stepCount; step++) {
    const id = `t${step}x`;
    agents[below(3)]!.ask('add', { tasks: [{ id }] }, (_, code) => code === undefined && confirmed.add(id));
    world.run(below(3) === 0 ? below(100) : below(2_500));
    const operation = random.pick(operations);
    if (perform(operation, below(below(2) === 0 ? 3 : nodeCount))) counts[operation] += 1;
  }
  world.calm();
  world.run(6_000);
  const restartAll = () => {
    for (const { index } of world.places) mesh.crash(index);
    for (const { index } of world.places) mesh.boot(index);
    world.run(45_000);
  };
  // The operator finishes the rollout of the latest setting, then follows what `doctor` advises.
  restartAll();
  const remedies: string[] = [];
  if (world.places.some(({ index }) => (machineOf(index)?.outsiders.size ?? 0) > 0)) {
    remedies.push('widen the setting');
    mesh.settings.keepers = [];
    restartAll();
  }

  const broken = new Set<string>();
  for (const { index } of world.places) {
    try {
      const listed = mesh.join(index, 'q', operatorAccess).call<TaskRecord>('list', { state: 'waiting' });
      const ids = new Set(listed.map(({ id }) => id));
      if ([...confirmed].some((id) => !ids.has(id) && !excused.has(id))) {
        broken.add('a confirmed task is lost');
      }
    } catch (error) {
      broken.add(`the queues do not answer: ${(error as Error).message}`);
    }
  }
  return { broken: [...broken], counts, remedies };
}
