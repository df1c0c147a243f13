/**
 * The first mesh of docs/operating.md, by its own commands, on three hosts: a public one, one behind a NAT and one with
 * IPv6 only. The tests are one story; the long tier adds those that wait for real time to pass.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bin } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import { isLong, reportMissing } from '../../tiers.ts';
import { Machine, untilAllMeet } from './hosts/machine.ts';
import { type Lan, publicIp4, publicIp6, setAddress, TestNetwork, whyNoHosts } from './hosts/network.ts';

const whyNot = whyNoHosts();
if (whyNot !== undefined) reportMissing(`three hosts: ${whyNot}`);
const long = test.runIf(isLong);
const page = readFileSync(new URL('../../../docs/operating.md', import.meta.url), 'utf8');
/** The words after `ampmesh` of the guide's first command that begins so. */
const typed = (start: string) =>
  new RegExp(`^ampmesh (${start}[^>#\\n]*)`, 'm').exec(page)![1]!.trim().split(' ');

describe.skipIf(whyNot !== undefined)('three hosts', { timeout: 300_000 }, () => {
  let network: TestNetwork;
  let open: Lan | undefined;
  let home: Lan | undefined;
  let alpha: Machine;
  let beta: Machine;
  let gamma: Machine;

  async function addMachine(name: string, lan: Lan, number: number, isIp6Only = false): Promise<Machine> {
    const machine = new Machine(await network.addHost(lan, name), network.folder, bin);
    setAddress(machine.host, lan, number, isIp6Only);
    network.checkClosed();
    return machine;
  }

  beforeAll(async () => {
    network = new TestNetwork();
    open = await network.addPublicLan();
    home = await network.addNatLan(open, 1);
    alpha = await addMachine('alpha', open, 10);
    beta = await addMachine('beta', home, 11);
    gamma = await addMachine('gamma', open, 12, true);
    gamma.setClock(0);
  });
  afterAll(() => network.stop());

  test('the guide leads from nothing to a mesh in which all reach each other', async () => {
    await alpha.run(
      ...typed('init').map((word) => (word.startsWith(publicIp4) ? `${word},${publicIp6}10` : word)),
    );
    const starting = alpha.start(...typed('node --config').slice(1));
    await until(() => existsSync(join(alpha.home, '.ampmesh/starting')));
    const [link] = await Promise.all([alpha.run(...typed('link')), starting]);
    for (const machine of [beta, gamma]) writeFileSync(join(machine.home, 'lab.link'), link.out);
    await Promise.all([beta, gamma].map((machine) => machine.start(...typed('node --join').slice(1))));
    await untilAllMeet([alpha, beta, gamma]);
    const { code, said } = await beta.run(...typed('doctor'));
    expect(said).toMatch(/gamma .*through a relay .*\d+ ms/);
    expect(said).toMatch(/"alpha" .* cannot dial this node: it sees this node at 198\.51\.100\.251/);
    expect(said).toMatch(/Traffic to .*gamma.* goes through a relay.*stunPort=3478/s);
    expect(said).toContain('Node "beta" of mesh "lab"');
    expect(code).toBe(0);
  });

  test('a killed node remembers its mesh', async () => {
    await beta.kill();
    await beta.start();
    await untilAllMeet([alpha, beta]);
  });

  long('it is found on a new address', async () => {
    setAddress(beta.host, home!, 21);
    await beta.kill();
    await beta.start();
    expect(await untilAllMeet([alpha, beta, gamma])).toBeLessThan(30);
  });

  long('a clock that is three days ahead is named, and all is well seconds after it is set', async () => {
    gamma.setClock(3 * 86_400);
    await until(() => alpha.log.some((line) => /gamma.* is 3 days ahead/.test(line)));
    expect(await gamma.run('doctor')).toMatchObject({
      code: 1,
      out: expect.stringContaining('this machine is 3 days ahead'),
    });
    gamma.setClock(0);
    await until(() => gamma.log.some((line) => line.includes('clock-set-back')));
    await until(() => alpha.log.some((line) => /3 days ahead.*problem-over/.test(line)));
    expect(await untilAllMeet([alpha, beta, gamma])).toBeLessThan(30);
  });

  long('a wrong swarm key is said within 10 s', async () => {
    const delta = await addMachine('delta', open!, 13);
    await delta.start('--join', join(beta.home, 'lab.link'), '--swarm-key', 'ab'.repeat(32));
    const timeOf = (words: string) => JSON.parse(delta.log.find((line) => line.includes(words)) ?? '{}').time;
    await until(() => timeOf('during the handshake') !== undefined);
    expect(timeOf('during the handshake') - timeOf('"ready"')).toBeLessThan(10_000);
  });

  long('nodes find those of their own mesh on the local network, and no others', async () => {
    const machines = [];
    for (const [at, mesh] of ['other', 'near', 'near'].entries()) {
      machines.push(await addMachine(`local${at}`, home!, 30 + at));
      await machines[at]!.start('--mesh', mesh, '--open', '--mdns', '--listen', '/ip4/0.0.0.0/tcp/4001');
    }
    await untilAllMeet(machines.slice(1));
    expect(await machines[0]!.agent('get', '/peers')).toBe('[]');
  });

  long('nodes behind different NATs go on by WebRTC when their relay is gone', async () => {
    const relay = await addMachine('relay', open!, 40);
    const admin = await network.addNatLan(open!, 2);
    const left = await addMachine('left', home!, 41);
    const right = await addMachine('right', admin, 42);
    const { link } = JSON.parse(
      (await relay.run('init', '--closed', '--address', `${publicIp4}.40`, '--json')).out,
    );
    await relay.start('--config', 'ampmesh.yaml', '--stun-port', '3478');
    await left.start('--join', link);
    await right.start('--join', link, '--stun', `${publicIp4}.40:3478`);
    const expectWebRtc = (machine: Machine) =>
      expect.poll(() => machine.agent('get', '/peers'), { interval: 500 }).toContain('/webrtc');
    await expectWebRtc(left);
    await untilAllMeet([left, right]);
    const { out } = await left.run('doctor');
    expect(out).toMatch(/right .*by WebRTC/);

    await right.kill();
    await right.start();
    await expectWebRtc(right);
    await relay.kill();
    // Longer than a connection may be silent.
    await sleep(30_000);
    expect(await untilAllMeet([left, right])).toBeLessThan(30);
    const ids = await Promise.all(
      Array.from({ length: 200 }, () => left.agent('send', right.did, 30_000, 60_000)),
    );
    await until(() => ids.every((id) => right.heard.has(id)));
    expect(await left.kill('SIGTERM')).toBe(0);
  });
});
