/** Machines behind NATs, set up with `up`, `invite` and one setting on the public machine. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Checkup } from '../../../node/maintenance/maintenance.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { reportMissing } from '../../tiers.ts';
import { type Lan, publicIp4, setAddress, TestNetwork, whyNoHosts } from './hosts/network.ts';

const whyNot = whyNoHosts();
if (whyNot !== undefined) reportMissing(`direct paths: ${whyNot}`);

test.skipIf(whyNot !== undefined)(
  'hidden nodes talk directly, except behind a symmetric NAT, and doctor says why',
  { timeout: 300_000 },
  async () => {
    const network = new TestNetwork();
    const machines: ServiceMachine[] = [];
    onTestFinished(async () => {
      await Promise.all(machines.map((machine) => machine.run('down')));
      await network.stop();
    });
    async function addMachine(name: string, lan: Lan): Promise<ServiceMachine> {
      const host = await network.addHost(lan, name);
      setAddress(host, lan, 10);
      network.checkClosed();
      machines.push(new ServiceMachine(join(network.folder, name), host));
      return machines.at(-1)!;
    }
    const open = await network.addPublicLan();
    const hub = await addMachine('hub', open);
    const left = await addMachine('left', await network.addNatLan(open, 1));
    const right = await addMachine('right', await network.addNatLan(open, 2));
    const strict = await addMachine('strict', await network.addNatLan(open, 3, undefined, true));

    await hub.run('up', '--detach', '--address', `${publicIp4}.10`, '--set', 'stunPort=3478');
    const { link } = JSON.parse(await hub.run('invite', '--trusted', '--uses', '3', '--json'));
    await Promise.all([left, right, strict].map((machine) => machine.run('up', '--detach', link)));

    const checkUp = async (): Promise<Checkup> => JSON.parse((await left.try('doctor', '--json')).out);
    const transportOf = (address = '') => (address.includes('/webrtc') ? 'webrtc' : 'tcp');
    const listPaths = async () =>
      Object.fromEntries(
        (await checkUp()).neighbours.map(({ name, address, isRelayed, isDhtClient = false, features }) => [
          name,
          [isRelayed ? 'relay' : transportOf(address), isDhtClient, features?.includes('webrtc')],
        ]),
      );
    await expect.poll(listPaths, { interval: 1_000, timeout: 120_000 }).toEqual({
      hub: ['tcp', false, false],
      right: ['webrtc', true, true],
      strict: ['relay', true, true],
    });
    expect((await checkUp()).problems).toContainEqual(
      expect.objectContaining({ kind: 'relayed', what: expect.stringMatching(/strict.*symmetric NAT/) }),
    );
  },
);
