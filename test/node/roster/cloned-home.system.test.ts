/** A copy of a running machine's home folder, started with ordinary commands. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

test('`up` fails on a copy, and once the copy has joined, the next query counts it', {
  timeout: 600_000,
}, async () => {
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-clone-'));
  const office = new ServiceMachine(join(root, 'office'));
  const web1 = new ServiceMachine(join(root, 'web1'));
  const web2 = new ServiceMachine(join(root, 'web2'));
  onTestFinished(async () => {
    await Promise.all([office, web1, web2].map((machine) => machine.try('down')));
    rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  });

  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  const link = (await office.run('invite', '--trusted', '--uses', '2')).trim();
  await web1.run('up', link, '--name', 'web1', ...(await ownPortFlags()));
  web1.write('logs/app.log', '2026-03-09T08:00:00Z INFO up\n');
  await web1.run('add', 'logs');
  await web1.run('down');

  execFileSync('cp', ['-a', `${web1.home}/.`, web2.home]);
  const settings = readFileSync(join(web2.home, '.ampmesh/service.yaml'), 'utf8');
  web2.write('.ampmesh/service.yaml', settings.replaceAll(web1.home, web2.home));
  await web1.run('up', '--detach');
  const count = ['query', '--whole', 'SELECT DISTINCT machine FROM lines ORDER BY 1', '--csv'];
  await office.untilOutput(/^web1/m, ...count);

  const flags = ['--name', 'web2', ...(await ownPortFlags())];
  await expect(web2.run('up', ...flags)).rejects.toThrow(/copy of the key/);
  await web2.run('up', link, ...flags);
  expect(await office.run(...count)).toMatch(/web1\s+web2/);
});
