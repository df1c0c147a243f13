/** A colleague whose machine runs release 0.6.0: it joins with a personal invitation, and the other node enforces its limits. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { unpackRelease } from '../package/unpack-release.ts';
import { ownPortFlags, ServiceMachine } from '../service/service-machine.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-older-'));
const office = new ServiceMachine(join(root, 'office'));
const bob = new ServiceMachine(join(root, 'bob'));

afterAll(async () => {
  await Promise.all([office, bob].map((machine) => machine.try('down')));
  rmSync(root, { recursive: true, force: true });
});

test('an older personal machine accepts the records and new tokens, gets no operator’s role, and is named', async () => {
  bob.command = unpackRelease('0.6.0', join(root, 'release'));
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  const link = await office.run('invite', '--person', 'bob');
  await bob.run('up', link.trim(), '--name', 'laptop', ...(await ownPortFlags()));
  bob.write('erik.token', await office.run('people', 'add', 'erik'));
  await office.run('queue', 'add', 'mail', 'x', '--id', 'first');

  const [people, added, cancelled, doctor, invited] = await Promise.all([
    bob.run('people', '--json'),
    bob.try('queue', 'add', 'mail', 'y', '--token-file', 'erik.token'),
    bob.try('queue', 'cancel', 'mail', 'first', '--operator'),
    office.try('doctor'),
    office.try('invite', '--person', 'ida'),
  ]);

  expect(JSON.parse(people)).toContainEqual(expect.objectContaining({ name: 'bob' }));
  expect(people).not.toContain('machine.');
  expect(added).toMatchObject({ code: 0 });
  expect(cancelled.said).toContain('AMP-1212');
  for (const { said } of [doctor, invited]) expect(said).toMatch(/enforce.*laptop/);
});
