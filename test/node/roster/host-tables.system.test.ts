/** An operator's everyday questions, on the shipped profile. Other commands of this machine give the expected results. */
import { type ChildProcess, execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { loadavg, release, tmpdir, totalmem, uptime, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const isDebian = ['dpkg-query', 'ss', 'ps', 'free'].every((name) => existsSync(`/usr/bin/${name}`));
const shell = (script: string) => execSync(script, { encoding: 'utf8' }).split('\n').filter(Boolean);

/** What `list-units --plain --no-legend` prints. A container runs no systemd. */
const systemctl = `#!/bin/sh
echo 'billing-sync.service loaded failed failed  /bin/false'
[ "$2" = --failed ] || echo 'ssh.service          loaded active running OpenBSD Secure Shell server'`;

describe.skipIf(!isDebian)('the profile linux-server', () => {
  let host: ServiceMachine;
  let child: ChildProcess;
  const server = createServer();

  beforeAll(async () => {
    child = spawn('cat', ['-', 'private-argument']);
    await once(server.listen(0, '127.0.0.1'), 'listening');

    host = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-tables-')));
    chmodSync(host.write('bin/systemctl', systemctl), 0o755);
    host.env.PATH = `${join(host.home, 'bin')}:${host.env.PATH}`;

    const shipped = readFileSync(
      new URL('../../../deploy/profiles/linux-server.yaml', import.meta.url),
      'utf8',
    );
    const { logs, journal, ...parts } = parse(shipped.replaceAll('/run/systemd/system', 'systemctl')).parts;
    host.write('profile.yaml', stringify({ lowMemory: true, parts }));
    await host.run('up', '--name', 'web1', '--profile', 'profile.yaml', ...(await ownPortFlags()));
    await host.untilOutput(
      /^(?=.*rss_kib)(?=.*load15)(?=.*kernel)(?=.*cache_kib)(?=.*version)(?=.*loaded)(?=.*mount)(?=.*peer)/s,
      'query',
    );
  });

  afterAll(async () => {
    child.kill();
    server.close();
    await host.try('down');
    rmSync(host.home, { recursive: true, force: true });
  });

  /** `run` throws if the result is incomplete. */
  async function query(sql: string): Promise<string[]> {
    const { rows } = JSON.parse(await host.run('query', sql, '--whole', '--json', '--timeout', '2m'));
    return rows.map((row: unknown[]) => row.join(' '));
  }

  test('which hosts are over 90 % full, and which over 0 %?', async () => {
    const own = shell(
      `df -l -x tmpfs -x devtmpfs -x squashfs --output=pcent,target | awk '$1 + 0 > 0 { print "web1", $2, ($1 + 0 > 90 ? "true" : "false") }'`,
    );
    const rows = await query('SELECT machine, mount, used_percent > 90 FROM disks WHERE used_percent > 0');
    expect(own).not.toEqual([]);
    expect(rows.sort()).toEqual(own.sort());
  });

  test('where is which openssl, and which passwd?', async () => {
    expect(
      await query(
        "SELECT machine, package, version FROM packages WHERE package IN ('openssl', 'passwd') ORDER BY 2",
      ),
    ).toEqual(shell(`dpkg -l openssl passwd | awk '/^ii/ { print "web1", $2, $3 }'`));
  });

  test('how many packages are installed?', async () => {
    expect(await query("SELECT count(*) FROM packages WHERE status = 'installed'")).toEqual(
      shell("dpkg -l | grep -c '^.i '"),
    );
  });

  test('which kernels run?', async () => {
    expect(await query('SELECT kernel, count(*) FROM system GROUP BY ALL')).toEqual([`${release()} 1`]);
  });

  test('when did each host boot?', async () => {
    // A source reuses an output for 2 s.
    const before = uptime() - 3;
    const seconds = Number(await query('SELECT uptime_seconds FROM system'));
    expect(seconds).toBeGreaterThanOrEqual(before);
    expect(seconds).toBeLessThanOrEqual(uptime());
  });

  test('how much memory does the fleet have?', async () => {
    expect(
      await query(
        "SELECT sum(total_kib) * 1024 FROM memory WHERE kind = 'Mem:' AND available_kib < total_kib",
      ),
    ).toEqual([String(totalmem())]);
  });

  test('how does the load compare with the processors?', async () => {
    // The kernel updates the averages every 5 s.
    const seen = [loadavg()[2]!];
    const timer = setInterval(() => seen.push(loadavg()[2]!), 200);
    onTestFinished(() => clearInterval(timer));
    const [row] = await query('SELECT load15, cpus FROM load JOIN system USING (machine)');
    const [load, cpuCount] = row!.split(' ').map(Number);
    expect([...seen, loadavg()[2]]).toContainEqual(expect.closeTo(load!, 1));
    expect(cpuCount).toBe(Number(shell('nproc')));
  });

  test('where does a program run, and as whom? Its arguments stay on the host', async () => {
    const rows = await query(`SELECT * FROM processes WHERE program = 'cat' AND parent = ${process.pid}`);
    expect(rows).toEqual([expect.stringContaining(`${child.pid} ${process.pid} ${userInfo().username} `)]);
    expect(rows.join()).not.toContain('private-argument');
  });

  test('how much memory does a program use?', async () => {
    expect(
      await query(`SELECT sum(rss_kib) FROM processes WHERE program = 'cat' AND parent = ${process.pid}`),
    ).toEqual(shell(`ps -o rss= -p ${child.pid} | tr -d ' '`));
  });

  test('who listens on a port?', async () => {
    const { port } = server.address() as AddressInfo;
    expect(
      await query(
        `SELECT machine, state FROM ports WHERE protocol = 'tcp' AND address = '127.0.0.1:${port}'`,
      ),
    ).toEqual(['web1 LISTEN']);
  });

  test('which services have failed?', async () => {
    expect(await query("SELECT machine, unit, state FROM services WHERE active = 'failed'")).toEqual([
      'web1 billing-sync.service failed',
    ]);
  });

  test.each([
    ['Which hosts have failed units?', 'billing-sync.service'],
    ['Are the disks full?', '% /'],
    ['How much memory is left?', `total_kib=${totalmem() / 1_024}`],
  ])('"%s" gets the rows of the source that it names', async (question, row) => {
    const answer = (await host.run('ask', question)).replaceAll('\\', '');
    expect(answer).toContain(row);
    expect(answer).not.toMatch(/No match mentions.*(?:units|disks|memory)|load15/);
  });
});
