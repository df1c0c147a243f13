/** Keepers of this release beside those of 0.11.0, which trust their own clocks. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { nodesAsProcesses, nodesInProcess, until } from '../harness/nodes.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { untilRedundant } from '../work/stores.ts';

test('a leader whose clock steps ahead takes its time from older keepers', async () => {
  const own = nodesInProcess();
  const older = nodesAsProcesses();
  onTestFinished(() => own.stop().finally(() => older.stop()));

  let aheadMs = 0;
  const leader = await own.start({
    time: { wallMs: () => Date.now() + aheadMs, steadyMs: () => performance.now() },
  });
  await untilRedundant(await own.attach(0, 'founder'), 1);
  const command = unpackRelease('0.11.0', join(older.folder, 'release'));
  const joining = {
    command,
    mesh: own.mesh,
    bootstrap: leader.transport.addresses(),
  };
  for (const name of ['old-1', 'old-2']) await older.start({ ...joining, name });

  const user = await older.attach(0, 'user');
  await untilRedundant(user, 3);
  const queue = user.queue('chores');
  const id = await queue.add('sweep', { deadlineMs: 1_800_000 });
  aheadMs = 3_600_000;
  await until(() => leader.transport.links.problems().some(({ kind }) => kind === 'clock'));

  const worker = queue.serve(({ value }) => value);
  onTestFinished(() => worker.stop());
  expect(await queue.result(id)).toBe('sweep');
  expect(leader.peer.keeping.made?.machine.service).toBeDefined();
});
