/** After an erasure, no file of a service has the claim, although calls have passed it on. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { marker } from './clerk-agents.ts';
import { findFilesWith } from './real-disks.ts';

test('the log, the children and the caller of a call lose the text, and a running child is named', async () => {
  const machine = new ServiceMachine(makeFolder());
  onTestFinished(async () => void (await machine.try('down')));
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('add', join(import.meta.dirname, 'clerk-agents.ts'), '--name', 'clerk');
  const call = async (skill: string) =>
    (await machine.run('tools', 'call', skill, 'now', '--key', 'ida')).trim();

  const claim = await call('note');
  expect(await call('report')).toContain(marker);
  const waiting = await call('remind');
  const [approval] = JSON.parse(await machine.untilOutput(/Send the reminder/, 'approvals', '--json'));

  const first = await machine.try('graph', 'erase', claim, '--json');
  expect([first.code, JSON.parse(first.out).runningCalls]).toEqual([1, [waiting]]);

  await machine.run('approvals', 'approve', approval.id);
  const patience = { interval: 500, timeout: 60_000 };
  await expect.poll(async () => (await machine.try('graph', 'erase', claim)).code, patience).toBe(0);
  await expect.poll(() => findFilesWith(marker, machine.home), patience).toEqual([]);
  expect(await machine.run('logs', 'clerk')).toContain(claim.slice(-6));
});
