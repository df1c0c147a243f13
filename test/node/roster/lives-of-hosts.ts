/** Draws what happens to the hosts of a fleet. After each event, a query must agree with a plain list of them. */
import { expect, onTestFinished, vi } from 'vitest';
import { stringify } from 'yaml';
import { RandomStream } from '../../../sim/clock/random.ts';
import { patiently, type SystemdHost, startSystemdFleet } from './systemd-fleet.ts';

const profile = {
  node: { neverKeeper: true, embedder: 'builtin' },
  parts: { log: { folder: '/srv/log', include: ['logs'] } },
};

/** Each kind of event happens once. The seed decides the order, the hosts and the variants. */
export async function checkLivesOfHosts(seed: number): Promise<void> {
  const random = RandomStream.fromSeed(seed);
  const fleet = await startSystemdFleet();
  onTestFinished(fleet.stop);
  const { head } = fleet;
  const truth = new Map<SystemdHost, 'answers' | 'named'>();
  const history: string[] = [];
  let hostCount = 0;

  const draw = (count: number) => random.uint32() % count;
  const clusterUp = (...words: string[]) => head.run('cluster', 'up', ...words);

  async function addHost(init: Parameters<typeof fleet.addHost>[1] = {}): Promise<SystemdHost> {
    const host = await fleet.addHost(`web0${++hostCount}`, init);
    host.onDisk(`echo "written on ${host.name}" > srv/log/app.log`);
    return host;
  }

  async function compare(): Promise<void> {
    const { rows, coverage } = await fleet.query('SELECT machine, text FROM lines');
    const list = (wanted: string) =>
      [...truth].flatMap(([{ name }, state]) => (state === wanted ? name : []));
    const gaps = JSON.stringify(coverage.gaps);

    expect(
      { ...coverage, rows: rows.map((row) => row.slice(-2)).sort() },
      `seed ${seed}: ${history.join(', ')}: ${gaps}`,
    ).toMatchObject({
      rows: list('answers').map((name) => [name, `written on ${name}`]),
      machines: { answered: list('answers').length, total: truth.size },
      isComplete: list('named').length === 0,
    });
    for (const name of list('named')) expect(gaps).toContain(name);
  }
  const check = () => vi.waitFor(compare, patiently);

  async function restartAsker(): Promise<void> {
    await head.run('down');
    await head.run('up', '--detach');
  }

  async function clone(host: SystemdHost, keepsMachineId: boolean): Promise<void> {
    await host.halt('shutdown');
    const copy = await addHost({ imageOf: host.name, keepsMachineId });
    // Only the running original can expose a copy that has its machine id.
    const isOriginalOn = keepsMachineId || draw(2) === 0;
    if (isOriginalOn) await host.boot().then(check);
    else truth.set(host, 'named');

    await copy.boot();
    truth.set(copy, 'named');
    await check();
    expect((await head.try('doctor')).said).toMatch(
      new RegExp(`FAULT.*${copy.name} has a copy of the key of ${host.name}`),
    );

    if (!isOriginalOn) await host.boot();
    truth.set(host, 'answers');
    await restartAsker().then(check);
    await clusterUp(copy.name);
    truth.set(copy, 'answers');
  }

  const events: Record<string, (host: SystemdHost) => Promise<void>> = {
    clone: (host) => clone(host, false),
    cloneWithMachineId: (host) => clone(host, true),
    async rename(host) {
      await host.halt('shutdown');
      host.onDisk(`echo shop${history.length} > etc/hostname`);
      await host.boot();
      expect((await host.run('uname -n')).said).toContain('shop');
    },
    async reinstall(host) {
      await host.halt('power cut');
      host.onDisk(`rm -r home/ops/.ampmesh home/ops/.config; echo ${host.name} > etc/hostname`);
      await host.boot();
      expect(await clusterUp()).toContain(`${host.name}: replaced its earlier node ${host.name}/`);
    },
    async uninstall(host) {
      await host.run('mkdir -p .local/share/ampmesh-releases/0.9.0-test');
      const { said } = await host.ampmesh('uninstall --yes');
      expect(said).toMatch(/The service is removed.*\nThe releases in \S+ are deleted/);
      truth.delete(host);
      await check();
      await head.run('cluster', 'down', host.name);
      await host.halt('power cut');
    },
    async crash(host) {
      await host.halt('power cut');
      truth.set(host, 'named');
      await restartAsker().then(check);
      await host.boot();
      truth.set(host, 'answers');
    },
  };

  // One host stays as it is, so that a query always has a result.
  head.write('log/app.log', 'written on head\n');
  await head.run('add', 'log', '--include', 'logs', '--yes');
  truth.set({ name: 'head' } as SystemdHost, 'answers');

  head.write('profile.yaml', stringify(profile));
  const role = seed % 2 === 1 ? ['--serve-only'] : ['--trusted'];
  for (const kinds = Object.keys(events); kinds.length > 0; await check()) {
    if (truth.size === 1) {
      const added = await addHost();
      await added.boot();
      await clusterUp(added.name, '--profile', 'profile.yaml', '--ssh', fleet.ssh, ...role);
      truth.set(added, 'answers');
      continue;
    }

    const [kind] = kinds.splice(draw(kinds.length), 1);
    const host = [...truth.keys()][1 + draw(truth.size - 1)]!;
    history.push(`${kind} ${host.name}`);
    console.log(`seed ${seed}: ${history.at(-1)}`);
    await events[kind!]!(host);
  }
}
