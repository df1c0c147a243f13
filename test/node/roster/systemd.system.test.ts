/** The shipped profile under real systemd, without root. The tests follow one host, in order. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  lacksSystemd,
  patiently,
  type SystemdFleet,
  type SystemdHost,
  startSystemdFleet,
} from './systemd-fleet.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

describe.skipIf(lacksSystemd())('a host with the profile linux-server', () => {
  let fleet: SystemdFleet;
  let host: SystemdHost;
  let rollout: string;

  const fillDisk = () => host.onDisk('cat /dev/zero >> srv/film 2>/dev/null || true');
  const readStatus = async () => JSON.parse((await host.ampmesh('status --json')).said);

  /** Returns the notices of a complete result. */
  async function countOrder(): Promise<string> {
    const { rows, coverage } = await fleet.query(
      "SELECT machine, count(*) FROM lines WHERE text LIKE '%ord-5521%' GROUP BY ALL",
    );
    const notices = coverage.gaps.map(({ source, text }) => `${source}: ${text}`).join('\n');
    expect(coverage, notices).toMatchObject({ isComplete: true, machines: { answered: 1, total: 1 } });
    expect(rows.map(String)).toEqual(['ops/logs,web01,1']);
    return notices;
  }

  beforeAll(async () => {
    fleet = await startSystemdFleet();
    host = await fleet.addHost('web01', { diskMiB: 420 });
    host.onDisk('echo "$(date -uIs) ERROR ord-5521 payment refused" > var/log/shop.log');
    await host.boot();
    rollout = await fleet.head.run(
      'cluster',
      'up',
      'web01',
      '--profile',
      `${import.meta.dirname}/../../../deploy/profiles/linux-server.yaml`,
      '--serve-only',
      '--ssh',
      fleet.ssh,
    );
  });
  afterAll(() => fleet.stop());

  test('joins as serve-only, and little free space is only a warning', async () => {
    expect(rollout).toMatch(/web01\W+connected[\s\S]*WARNING {2}web01: Only \d+ MB are free/);
    expect(await fleet.head.run('mesh', 'members')).toMatch(/web01.*member \(serve-only\)/);
    expect(await vi.waitFor(countOrder, patiently)).not.toContain('its disk is');
  });

  test('answers without a cache while its disk is nearly full', async () => {
    host.onDisk('fallocate -l 250M srv/film');
    expect(await countOrder()).toContain('its disk is nearly full');
    expect(host.onDisk('find home -name "*.parquet"')).toBe('');
  });

  test('answers with a full disk, and says so', async () => {
    fillDisk();
    expect(await countOrder()).toContain('its disk is full');
    expect((await fleet.head.try('ask', 'What happened to ord-5521?', '--fresh')).said).toContain(
      'payment refused',
    );
    expect((await readStatus()).service.node).toMatchObject({ state: 'running', restartCount: 0 });
  });

  test('answers after a reboot with a full disk', async () => {
    await host.halt('shutdown');
    fillDisk();
    await host.boot();
    expect(await vi.waitFor(countOrder, patiently)).toContain('its disk is full');
  });

  test('recovers by itself, and writes the access log of that time', async () => {
    const countLogged = () =>
      Number(host.onDisk('cat home/ops/.ampmesh/hosts/web01/agents/logs-0/access-* | wc -l'));
    const before = countLogged();
    host.onDisk('rm srv/film');

    expect(await countOrder()).not.toContain('its disk is');
    expect(countLogged()).toBeGreaterThan(before);
    expect((await readStatus()).service.node).toMatchObject({ state: 'running', restartCount: 0 });
  });

  test('is listed by a second operator after the first is gone', async () => {
    const second = await fleet.addOperator('second');
    await second.run('up', (await fleet.head.run('invite', '--trusted')).trim(), '--detach');
    await fleet.head.run('mesh', 'operators', 'add', 'second');
    await second.untilOutput(/web01\W+connected/, 'cluster', 'status');
    await fleet.head.killAll();
    expect(await second.run('cluster', 'status')).toMatch(/web01\W+connected/);
  });
});
