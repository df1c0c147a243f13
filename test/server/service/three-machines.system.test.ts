/** The README's setup on three hosts in network namespaces, one of them behind a NAT. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { type Lan, setAddress, TestNetwork, whyNoHosts } from '../../node/cluster/hosts/network.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 400_000 });

describe.skipIf(whyNoHosts() !== undefined)('three machines', () => {
  let network: TestNetwork;
  let alpha: ServiceMachine;
  let beta: ServiceMachine;
  let gamma: ServiceMachine;
  let stranger: ServiceMachine;
  let usedLink: string;
  const facts = { alpha: 'costs 40 euros', beta: 'weighs 7 kilograms', gamma: 'ships from Oslo' };
  const fromAll = /^(?=.*alpha\/Documents)(?=.*beta\/Documents)(?=.*gamma\/Documents)/s;
  const question = ['ask', 'What do we know about the Zephyr pump?', '--fresh'];

  async function addMachine(lan: Lan, name: string, number: number): Promise<ServiceMachine> {
    const host = await network.addHost(lan, name);
    setAddress(host, lan, number);
    const machine = new ServiceMachine(join(network.folder, name), host);
    machine.write('Documents/pump.md', `The Zephyr pump ${Reflect.get(facts, name)}.\n`);
    return machine;
  }

  beforeAll(async () => {
    network = new TestNetwork();
    const open = await network.addPublicLan();
    alpha = await addMachine(open, 'alpha', 10);
    beta = await addMachine(open, 'beta', 11);
    gamma = await addMachine(await network.addNatLan(open, 1), 'gamma', 12);
    stranger = await addMachine(open, 'stranger', 13);
    network.checkClosed();
    const program = fileURLToPath(new URL('serve-citing.ts', import.meta.url));
    alpha.spawnProgram([process.execPath, program], { stdio: 'ignore' });
    alpha.write(
      'writer.yaml',
      'can: Answers questions\nmodel: { url: http://127.0.0.1:11434/v1, name: citing }\n',
    );
    expect(await alpha.run('up', '--detach')).toContain('Other machines dial 198.51.100.10:4001');
    for (const [name, machine] of Object.entries({ beta, gamma })) {
      usedLink = (await alpha.run('invite', '--trusted', name)).trim();
      await machine.run('up', usedLink, '--detach');
    }
    await Promise.all([alpha, beta, gamma].map((machine) => machine.run('add', 'Documents')));
    await alpha.run('add', 'writer.yaml');
  });
  afterAll(async () => {
    await Promise.all([alpha, beta, gamma, stranger].map((machine) => machine.try('down')));
    await network.stop();
  });

  test('every machine sees the others and their folders by name', async () => {
    await gamma.untilOutput(fromAll, 'search', 'Zephyr pump');
    await beta.untilOutput(/gamma\/Documents.*gamma …/, 'agents');
    expect(await alpha.run('invite', '--list')).toMatch(/gamma.*used.*gamma \(…/);
  });

  test('a link that was used, has expired or was revoked admits nobody', async () => {
    const create = async (...flags: string[]) =>
      JSON.parse(await alpha.run('invite', '--trusted', '--json', ...flags));
    const revoked = await create();
    const expired = await create('--until', '1s');
    await alpha.run('invite', '--revoke', revoked.id);
    for (const [link, reason] of [
      [usedLink, 'already been used'],
      [revoked.link, 'revoked'],
      [expired.link, 'expired'],
    ]) {
      expect(await stranger.try('up', link, '--detach')).toMatchObject({
        code: 2,
        said: expect.stringContaining(reason),
      });
    }
    expect(await alpha.run('mesh', 'members')).not.toContain('stranger');
    // Configuration tools run the same command again.
    await gamma.run('up', usedLink, '--detach');
  });

  test('a machine does not leave its mesh without --switch', async () => {
    await stranger.run('up', '--detach', '--mesh', 'other');
    const link = (await stranger.run('invite', '--trusted')).trim();
    expect(await beta.try('up', link, '--detach')).toMatchObject({
      code: 2,
      said: expect.stringContaining('--switch'),
    });
    await stranger.run('up', (await alpha.run('invite', '--trusted')).trim(), '--detach', '--switch');
    expect((await stranger.status()).mesh).toBe('team');
    await stranger.run('down');
  });

  test('after a power cut everywhere, a question is answered from all folders, and nothing is indexed again', async () => {
    const machines = [alpha, beta, gamma];
    const indexTimes = () =>
      machines.flatMap(({ home }) => {
        const folder = join(home, '.ampmesh/agents/Documents-0');
        const files = readdirSync(folder).filter(
          (name) => /\.db(-wal)?$/.test(name) && name.startsWith('documents'),
        );
        return files.map((name) => statSync(join(folder, name)).size);
      });
    const before = indexTimes();
    await Promise.all(machines.map((machine) => machine.killAll()));
    const startedAtMs = Date.now();
    for (const machine of machines) machine.spawn(['service'], { stdio: 'ignore' });
    const allFacts = new RegExp(
      `^${Object.values(facts)
        .map((fact) => `(?=.*${fact} \\[\\d\\])`)
        .join('')}`,
      's',
    );
    const answer = await gamma.untilOutput(allFacts, ...question, '--json');
    console.log(`Answered ${Date.now() - startedAtMs} ms after the start.`);
    expect(JSON.parse(answer), answer).toMatchObject({ end: 'complete' });
    expect(answer).toMatch(fromAll);
    expect(indexTimes()).toEqual(before);
  });
});
