/** The shipped profile on a Debian with real journald, rsyslog and web servers. Its /run and /var/log are the test's own. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openCommandShare } from '../../../apps/sources/kinds/command/command-share.ts';
import { lacksJournalAccess } from '../../../apps/sources/kinds/command/journal-access.ts';
import { createCommandRunner } from '../../../apps/sources/kinds/command/run-command.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { createMemoryStore } from '../../../client.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { askExit, makeFolder } from './local-share.ts';
import { hasWebServers, loadCount, sendLoad, serverNames } from './web-servers.ts';

const canIsolate =
  spawnSync('unshare', ['--mount', '--pid', '--fork', '/usr/sbin/rsyslogd', '-v']).status === 0;

/** Runs inside namespaces, which end both daemons with it. Debian's own rules decide which files get an entry. */
const writeSystemLogs = String.raw`
  mount -t tmpfs none /run; mount --bind "$0" /var/log; mount --bind /dev/null /dev/kmsg || true
  echo 0123456789abcdef0123456789abcdef > /run/id; mount --bind /run/id /etc/machine-id
  mkdir -p /var/log/journal /var/log/private /run/systemd/journal /run/systemd/journald.conf.d
  ln -s ../../usr/share/doc/systemd/README.logs /var/log/README; touch /var/log/wtmp /var/log/btmp /var/log/lastlog
  printf '[Journal]\nStorage=persistent\nForwardToSyslog=yes\nReadKMsg=no\nAudit=\n' > /run/systemd/journald.conf.d/test.conf
  (echo 'module(load="imuxsock" SysSock.Name="/run/systemd/journal/syslog")'; grep /var/log/ /etc/rsyslog.conf) > /run/rsyslog.conf
  /usr/sbin/rsyslogd -n -iNONE -f /run/rsyslog.conf &
  /lib/systemd/systemd-journald &
  until [ -S /run/systemd/journal/syslog ] && [ -S /run/systemd/journal/dev-log ]; do sleep 0.1; done
  for facility in user user cron mail daemon auth; do logger -u /run/systemd/journal/dev-log -p $facility.err "ord-5521 refused"; done
  logger -u /run/systemd/journal/dev-log 'last entry'
  until grep -qs 'last entry' /var/log/user.log && grep -qs ord /var/log/auth.log && journalctl -q | grep -q 'last entry'; do sleep 0.1; done
  journalctl --flush; kill $!; wait $!`;

function makeSystemLogs(): string {
  const logs = makeFolder();
  chmodSync(logs, 0o755);
  const namespaces = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  execFileSync('unshare', [...namespaces, 'sh', '-ec', writeSystemLogs, logs], {
    stdio: 'pipe',
    timeout: 60_000,
    killSignal: 'SIGKILL',
  });
  return logs;
}

test.skipIf(!canIsolate || !hasWebServers)(
  'a healthy host is complete, and has each event once',
  async () => {
    const logs = makeSystemLogs();
    for (const name of serverNames) await sendLoad(name, mkdirSync(join(logs, name), { recursive: true })!);

    const host = new ServiceMachine(join(makeFolder(), 'web1'));
    onTestFinished(async () => void (await host.try('down')));
    const profile = readFileSync(
      new URL('../../../deploy/profiles/linux-server.yaml', import.meta.url),
      'utf8',
    )
      .replaceAll('/var/log', logs)
      .replace('[journalctl,', `[journalctl, --directory=${logs}/journal,`)
      .replace('/run/systemd/journal', logs)
      .replace('cpuPercent: 25', '');
    writeFileSync(join(host.home, 'profile.yaml'), profile);
    await host.run('up', '--name', 'web1', '--profile', 'profile.yaml', ...(await ownPortFlags()));
    await host.untilOutput(/^(?=.*lines of journalctl)(?=.*lines of syslog)/s, 'query');

    async function count(from: string, ...flags: string[]): Promise<number> {
      const { code, out: stdout } = await host.try(
        'query',
        `SELECT count(*) n FROM ${from}`,
        '--merge',
        'SELECT sum(n) FROM parts',
        '--json',
        ...flags,
      );
      const { rows, coverage } = JSON.parse(stdout);
      expect(code, stdout).toBe(0);
      expect(coverage.gaps.length, stdout).toBeLessThanOrEqual(2);
      return Number(rows[0][0]);
    }

    const events = "lines WHERE text LIKE '%ord-5521%'";
    expect(await count(events)).toBe(6);
    expect(await count(events, '--owner', 'journal')).toBe(6);
    expect(await count(`${events} AND file = 'user.log'`)).toBe(2);
    expect(await count('requests')).toBe(serverNames.length * loadCount);
  },
);

test.skipIf(!canIsolate)('a journal that the account may read only in part is a gap', async () => {
  const logs = makeSystemLogs();
  execFileSync(
    'sh',
    [
      '-ec',
      'chmod 600 journal/*/*; cp journal/*/system.journal journal/user-60001.journal; chmod 644 journal/*.journal',
    ],
    { cwd: logs },
  );
  const words = [
    'setpriv',
    '--reuid=60001',
    '--regid=60001',
    '--clear-groups',
    'journalctl',
    '-D',
    `${logs}/journal`,
  ];
  const share = openCommandShare(
    { words, run: createCommandRunner('/'), timeoutMs: 60_000, allowsQueries: true },
    createMemoryStore(),
    () => undefined,
  );
  onTestFinished(share.close);

  const { gaps } = await askExit(openExit(share, { cursorKey: Buffer.alloc(32) })).query(
    'SELECT count(*) FROM lines',
  );
  expect(gaps).toEqual([{ severity: 'unread', text: expect.stringContaining('adm') }]);

  // A profile warns by this probe.
  const program = join(makeFolder(), 'journalctl');
  for (const command of [words, words.slice(words.indexOf('journalctl'))]) {
    writeFileSync(program, `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`, { mode: 0o755 });
    expect(lacksJournalAccess([program])).toBe(command === words);
  }
});
