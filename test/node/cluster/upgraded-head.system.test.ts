/** Today's command with what an earlier release has left at the head of a cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { chooseProfile } from '../../../cli/cluster/choose-profile.ts';
import { readProfile } from '../../../server/service/profile/read-profile.ts';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { bin } from '../../harness/command.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { TestNetwork, whyNoHosts } from './hosts/network.ts';

test.skipIf(whyNoHosts() !== undefined).each(['0.8.0', '0.9.0'] as const)(
  'hosts keep the built-in profile of %s until it is named again',
  async (release) => {
    const network = new TestNetwork();
    onTestFinished(() => network.stop());
    const host = await network.addHost(await network.addPublicLan(), 'head');
    host.sh('ip addr add 10.9.0.1/24 dev eth0');
    network.checkClosed();

    const head = new ServiceMachine(join(network.folder, 'head'), host);
    onTestFinished(async () => void (await head.try('down')));
    // In place of ssh, this records the order that a host would get.
    const script = head.write('record.sh', 'cat > "$HOME/order.json"\n');
    async function sendOrder(...flags: string[]) {
      const file = head.write('order.json', '');
      const { said } = await head.try('cluster', 'up', 'web01', '--ssh', `sh ${script}`, ...flags);
      expect(readFileSync(file, 'utf8'), said).not.toBe('');
      const { profile } = JSON.parse(readFileSync(file, 'utf8')).cluster;
      return { profile, hasNotice: said.includes('newer profile') };
    }

    head.command = unpackRelease(release, join(network.folder, 'release'));
    await head.run('up', '--detach');
    const { profile } = await sendOrder('--profile', 'linux-server');

    head.command = bin;
    await head.run('up', '--detach');
    const isOutdated = release === '0.8.0';
    expect(await sendOrder()).toEqual({ profile, hasNotice: isOutdated });
    if (!isOutdated) return;

    expect(await sendOrder()).toEqual({ profile, hasNotice: true });
    await sendOrder('--profile', 'linux-server');
    expect(await sendOrder()).toEqual({ profile: await readProfile('linux-server'), hasNotice: false });
  },
);

test.each(['0.8.0', '0.9.0'] as const)('a plan of %s keeps its kubernetes-node', async (release) => {
  const folder = makeFolder();
  unpackRelease(release, join(folder, 'release'));
  const plan = { hosts: [], add: [], set: [], env: [], profile: 'kubernetes-node' };
  expect((await chooseProfile(plan.profile, plan, folder)).profile).toEqual(
    await readProfile(join(folder, 'release/deploy/profiles/kubernetes-node.yaml')),
  );
});
