/** A host of release 0.10.0 knows `ampmesh/client`, but not the package's root. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bin } from '../harness/command.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { ownPortFlags, ServiceMachine } from '../service/service-machine.ts';

test('a project that imports the root runs on a host of 0.10.0', async () => {
  const host = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-older-host-')));
  onTestFinished(async () => {
    await host.try('down');
    rmSync(host.home, { recursive: true, force: true, maxRetries: 3 });
  });
  host.command = unpackRelease('0.10.0', join(host.home, 'release'));
  await host.run('up', ...(await ownPortFlags()));
  await host.run('deploy', 'allow');

  host.write(
    'shop/skills.ts',
    `import { defineSkill } from 'ampmesh';
    export const shout = defineSkill({ name: 'shout', description: 'Repeats a text in capitals' });`,
  );
  host.write(
    'shop/agents.ts',
    `import { defineAgent, type Self } from 'ampmesh';
    import { shout } from './skills.ts';
    export const crier = defineAgent({ name: 'crier', skills: [shout.handle((text) => text.toUpperCase())] });
    export const reader = defineAgent({
      name: 'reader',
      onStart: async (self: Self) => self.log(await self.call(shout, 'ampmesh'), process.argv[1]),
    });`,
  );
  host.command = bin;
  expect(await host.run('deploy', 'shop', '--trial', '1s')).toContain('Version 1 of shop runs');
  // The path shows whose host program it is.
  await host.untilOutput(/AMPMESH .*releases\/0de02f5b\//, 'logs', 'shop');
});
