/** The carrier and the expert as they ship, in virtual time. Only in the long tier. */
import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { operatorAccess } from '../../../node/permissions/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import type { TaskShown } from '../../../protocol/queue/task-record.ts';
import { FreshModule, OutsideReader, readProgram } from '../../../sim/behaviour/index.ts';
import { ProgramHost } from '../../../sim/programs/index.ts';
import { isLong } from '../../tiers.ts';
import { createQueueWorld } from './queue-world.ts';

/** Simulated sockets have no tokens, and a carrier needs the operator's. */
const createPeer: typeof createMeshPeer = (components, init) => {
  const peer = createMeshPeer(components, init);
  const connect = peer.agents.connect.bind(peer.agents);
  peer.agents.connect = (agent, link, facts) =>
    connect(
      agent,
      agent.name.startsWith('carrier') ? Object.assign(link, { access: operatorAccess }) : link,
      facts,
    );
  return peer;
};

test.runIf(isLong)('a four-hour job survives 20 crashes of its runner, its expert and the leader', () => {
  const mesh = createQueueWorld({ nodeCount: 5, createPeer });
  const { world } = mesh;
  const program = readProgram(join(import.meta.dirname, 'long-job-program.ts'));
  if (!program.ok) throw new Error(JSON.stringify(program));
  const host = new ProgramHost(new FreshModule(program.value, new OutsideReader()), world);
  for (const { index } of world.places) host.start(index, undefined);
  const watcher = mesh.join(0, '@jobs', operatorAccess);
  const show = () => watcher.call<TaskShown>('show', { id: 'long' })[0]!;
  for (let crash = 0; crash < 20; crash++) {
    world.run(700_000);
    const job = show();
    expect(job.state, JSON.stringify(job)).toBe('working');
    // Not by `console`: nothing of that is shown before the test has ended.
    writeSync(2, `crash ${crash + 1} at step ${world.figures.get('steps')}\n`);
    const index = [Number(job.lease!.name.at(-1)), 4, mesh.findLeader(), 4][crash % 4]!;
    mesh.crash(index);
    host.crashed(index);
    world.run(20_000);
    mesh.boot(index);
    host.start(index, undefined);
  }
  for (let minute = 0; minute < 60 && show().endedAt === undefined; minute++) world.run(60_000);
  world.run(1_000);
  const { addedAt, endedAt, attempts } = show();
  console.log(
    world.figures,
    `${((endedAt! - addedAt) / 3_600_000).toFixed(2)} hours`,
    attempts.map(({ end }) => end).join(' '),
  );
  expect(world.figures.get('right')).toBe(1);
  // A crash costs the step that was under way, and no more.
  expect(world.figures.get('steps')).toBeLessThanOrEqual(260);
});
