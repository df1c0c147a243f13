/** What happens at a small firm: a private folder, a moved folder, a leaver and a full disk. No step reads a log. */
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { type Namespace, setAddress, TestNetwork, whyNoHosts } from '../../node/cluster/hosts/network.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 400_000 });

describe.skipIf(whyNoHosts() !== undefined)('a firm', () => {
  let network: TestNetwork;
  let office: ServiceMachine;
  let gpu: ServiceMachine;
  let laptop: ServiceMachine;
  let laptopHost: Namespace;
  const notice = ['search', 'How much notice does Acme need?'];

  beforeAll(async () => {
    network = new TestNetwork();
    const lan = await network.addPublicLan();
    async function addMachine(name: string, number: number) {
      const host = await network.addHost(lan, name);
      setAddress(host, lan, number);
      return [new ServiceMachine(join(network.folder, name), host), host] as const;
    }
    [office] = await addMachine('office', 10);
    [gpu] = await addMachine('gpu', 11);
    [laptop, laptopHost] = await addMachine('laptop', 12);
    network.checkClosed();
    laptopHost.sh(`mount -t tmpfs -o size=64m disk ${laptop.home}`);
    gpu.spawnProgram([process.execPath, fileURLToPath(new URL('serve-citing.ts', import.meta.url))], {
      stdio: 'ignore',
    });
    await office.run(
      'up',
      '--detach',
      '--address',
      '198.51.100.10',
      '--set',
      'listen=/ip4/198.51.100.10/tcp/4001',
    );
    const enter = async (machine: ServiceMachine, label: string) =>
      machine.run('up', (await office.run('invite', '--trusted', label)).trim(), '--detach');
    await Promise.all([enter(gpu, 'gpu'), enter(laptop, 'Dana')]);
    office.write('contracts/acme.md', 'Acme needs 90 days of notice.\n');
    office.write('payroll/olga.md', 'Olga earns 91000 euros.\n');
    await Promise.all([
      office.run('add', 'contracts'),
      gpu.run('add', 'http://127.0.0.1:11434/v1', '--only', 'citing'),
    ]);
    await office.untilOutput(/citing/, 'models');
  });
  afterAll(async () => {
    await Promise.all([office, gpu, laptop].map((machine) => machine.try('down')));
    await network.stop();
  });

  test('--address keeps the interfaces that `listen` has chosen, also in a later run', async () => {
    expect(await office.run('up', '--detach', '--address', '198.51.100.10')).toContain(
      'still listens only on',
    );
    const sockets = office.spawnProgram(['ss', '-Hltn', 'sport', '4001']);
    expect(String((await sockets.stdout!.toArray()).join())).toMatch(
      /^LISTEN +\d+ +\d+ +198\.51\.100\.10:4001 [^\n]*\n$/,
    );
  });

  test('a private folder without the team names the command that admits a model on another machine, and that command works', async () => {
    office.write('erik.token', await office.run('people', 'add', 'erik', '--yes'));
    await office.run('add', 'payroll', '--with', 'erik');
    await office.run('access', 'set', 'payroll', '--no-team');
    const question = ['What does Olga earn?', '--token-file', 'erik.token'];
    await office.untilOutput(/91000/, 'search', ...question);
    const { said } = await office.try('ask', ...question);
    expect(said.replaceAll(/\s+/g, ' ')).toContain('ampmesh access set "office/payroll" --readers gpu');
    expect(said).not.toContain('nobody did it');
    await office.run('access', 'set', 'office/payroll', '--readers', 'gpu');
    await office.untilOutput(/Written by citing on gpu/, 'ask', ...question);
  });

  test('a folder that moves to another drive keeps its name and its corrections', async () => {
    await office.untilOutput(/90 days/, 'ask', notice[1]!, '--fresh');
    await office.run('correct', 'It is 30 days since May.');
    cpSync(join(office.home, 'contracts'), join(office.home, 'archive/legal'), { recursive: true });
    rmSync(join(office.home, 'contracts'), { recursive: true });
    await office.untilOutput(/contracts +failing .*\n.* is missing.*ampmesh add NEW_PATH/, 'status');
    office.write('other/contracts/lease.md', 'The lease ends in June.\n');
    expect(await office.run('add', 'other/contracts', '--open')).not.toContain('has moved');
    expect(await office.run('add', 'archive/legal')).toContain('contracts has moved');
    await gpu.untilOutput(/office\/contracts[\s\S]*30 days since May/, ...notice);
  });

  test('a correction follows a renamed file', async () => {
    const folder = join(office.home, 'archive/legal');
    for (const name of readdirSync(folder)) renameSync(join(folder, name), join(folder, `new-${name}`));
    await gpu.untilOutput(/^(?=[\s\S]*new-)[\s\S]*30 days since May/, ...notice);
  });

  test('a private folder that has moved and changed is not opened by mistake', async () => {
    const [name] = readdirSync(join(office.home, 'payroll'));
    office.write(`pay-2027/${name}`, `${readFileSync(join(office.home, 'payroll', name!))}\nChecked.\n`);
    rmSync(join(office.home, 'payroll'), { recursive: true });
    expect(await office.try('add', 'pay-2027')).toMatchObject({
      code: 2,
      said: expect.stringContaining('--name "payroll"'),
    });
    expect(await office.run('add', 'pay-2027', '--name', 'payroll')).not.toContain('open to the whole mesh');
  });

  test('a private folder stays closed when it moves into an open one, by a rename or from another drive', async () => {
    const at = (path: string) => join(office.home, path);
    const search = async () => (await gpu.try('search', 'What does Olga earn?')).said;
    office.write('vault/menu.md', 'The canteen serves soup.\n');
    renameSync(at('pay-2027'), at('vault/pay'));
    expect(await office.run('add', 'vault', '--open')).not.toContain('has moved');
    expect(await office.run('add', 'vault/pay')).toContain('payroll has moved');
    await office.untilOutput(/91000/, 'search', 'What does Olga earn?', '--token-file', 'erik.token');
    cpSync(at('vault/pay'), at('other/contracts/wages'), { recursive: true });
    await office.untilOutput(/wages.+, which is a copy from the private folder/, 'logs');
    await expect.poll(search).not.toContain('91000');
    rmSync(at('vault/pay'), { recursive: true });
    await office.untilOutput(/wages.+, which seems to belong to the missing private folder/, 'logs');
    await expect.poll(search).not.toContain('91000');
    renameSync(at('vault'), at('safe'));
    expect(await office.try('add', 'other/contracts/wages', '--name', 'vault')).toMatchObject({
      code: 2,
      said: expect.stringContaining('--name "payroll"'),
    });
    expect(await office.run('add', 'safe')).toContain('vault has moved');
    expect(await office.run('add', 'other/contracts/wages')).toContain('payroll has moved');
    await office.untilOutput(/91000/, 'search', 'What does Olga earn?', '--token-file', 'erik.token');
    expect(await search()).not.toContain('91000');
  });

  test('a correction never goes to an earlier question when a full disk kept the last one from being recorded', async () => {
    const answers = `${laptop.home}/.ampmesh/answers`;
    laptopHost.sh(`mkdir -p ${answers}; mount -t tmpfs -o size=1m,mode=700 answers ${answers}`);
    await laptop.untilOutput(/Written by/, 'ask', notice[1]!, '--fresh');
    laptopHost.sh(`cat /dev/zero > ${answers}/film 2>/dev/null || true`);
    await laptop.try('ask', 'When does the lease end?', '--fresh');
    laptopHost.sh(`rm ${answers}/film`);
    expect((await laptop.try('correct', 'In July.')).said).toContain('no last answer');
    laptopHost.sh(`umount ${answers}`);
  });

  test('on a full disk, a search works and other commands name the disk, and the service recovers', async () => {
    // A killed node can reuse its write-ahead log. A clean stop deletes that, so the next start needs space.
    const { pid, node } = (await laptop.status()).service!;
    process.kill(pid, 'SIGSTOP');
    process.kill(node.pid!, 'SIGTERM');
    await expect
      .poll(() => readFileSync(`/proc/${node.pid}/status`, 'utf8'))
      .toMatch(/State:\s+Z[\s\S]*Threads:\s+1\n/);
    laptopHost.sh(`mkdir -p ${laptop.home}/notes; cat /dev/zero > ${laptop.home}/film 2>/dev/null || true`);
    process.kill(pid, 'SIGCONT');
    await laptop.until(({ service }) => service?.node.restartCount && service.node.httpUrl);
    await laptop.untilOutput(/90 days/, ...notice);
    for (const words of [['status'], ['doctor'], ['add', 'notes', '--open'], ['up', '--detach']]) {
      const { said } = await laptop.try(...words);
      expect(said, words[0]).toMatch(/The disk that holds \S+ is full/);
      expect(said, words[0]).not.toMatch(/ampmesh demo|It keeps crashing/);
    }
    laptopHost.sh(`rm ${laptop.home}/film`);
    await laptop.until(({ problems }) => !problems.some(({ what }) => what.includes('The disk that holds')));
    await laptop.untilOutput(/90 days/, ...notice);
  });

  test('one command ends a leaver’s tokens, groups, invitations and machine, which says so although it was offline', async () => {
    const [token, { service }] = await Promise.all([
      office.run('token', 'create', '--person', 'dana'),
      laptop.status(),
    ]);
    await office.run('people', 'add', 'dana');
    laptopHost.sh(`echo ${token.trim()} > ${laptop.home}/dana.token`);
    await office.run('group', 'add', 'sales', 'dana');
    office.write('bonus/dana.md', 'The bonus of Dana is 7300 euros.\n');
    await office.run('add', 'bonus', '--with', 'sales', '--readers', 'gpu');
    const bonus = ['What is the bonus of Dana?', '--token-file', 'dana.token'];
    await laptop.untilOutput(/7300/, 'search', ...bonus);
    await laptop.untilOutput(/Written by citing on gpu/, 'ask', ...bonus);
    laptopHost.sh(`mkdir ${laptop.home}/clients; echo Borg pays late. > ${laptop.home}/clients/borg.md`);
    await laptop.run('add', 'clients', '--open');
    await office.untilOutput(/pays late/, 'search', 'When does Borg pay?');
    const [revokedLink] = await Promise.all([office.run('invite', '--trusted', 'dana'), laptop.run('down')]);
    async function isAnswerStored(): Promise<boolean> {
      const grep = laptop.spawnProgram([
        'grep',
        '-rq',
        '--include=*.sqlite*',
        'is 7300 euros',
        service!.data!,
      ]);
      return (await once(grep, 'exit'))[0] === 0;
    }
    expect(await isAnswerStored()).toBe(true);
    // The first letter is a full-width capital.
    expect(await office.run('people', 'remove', '\uff24ana')).toMatch(
      /tokens: dana[\w-]*, dana[\w-]*\n.*invitations: \w+\n.*groups: sales\n.*machines: laptop \([\s\S]*made to erase.*laptop[\s\S]*stay: gpu /,
    );
    await vi.waitFor(
      async () => expect((await office.try('search', 'When does Borg pay?')).said).not.toContain('clients'),
      120_000,
    );
    expect(await office.run('purge')).toMatch(/cannot be made to erase.*laptop/);
    expect(await laptop.try('up', revokedLink.trim(), '--detach')).toMatchObject({ code: 2, out: '' });
    await laptop.try('up', '--detach');
    await laptop.untilOutput(/An operator has removed this node/, 'status');
    await vi.waitFor(
      async () => expect((await laptop.try(...notice)).said).toContain('An operator has removed'),
      60_000,
    );
    expect((await laptop.try(...notice)).said).not.toContain('90 days');
    expect((await laptop.try('models')).out).not.toContain('citing');
    await gpu.untilOutput(/90 days/, ...notice);
    expect(await isAnswerStored()).toBe(false);
    const back = await laptop.run('up', (await office.run('invite', '--trusted', 'ben')).trim(), '--detach');
    expect(back).toContain('has joined');
    expect(back).not.toContain('An operator has removed');
    expect(await office.run('people', 'remove', 'ben', '--keep-machines')).toMatch(
      /laptop .* stays in the mesh/,
    );
  });

  test('a leaver whose machine is an operator is reported as not ended', async () => {
    await office.run('people', 'add', 'ida', '--machine', 'office');
    expect(await office.try('people', 'remove', 'ida')).toMatchObject({
      code: 1,
      out: expect.stringContaining('NOT ENDED: office'),
    });
  });
});
