/**
 * Hosts that boot real systemd with sshd, in the namespaces of a test, and the operator node that manages them. They
 * borrow this machine's programs, read-only. ampmesh runs there as the account `ops`. It needs root, and Debian's
 * systemd-container, dbus-user-session, libpam-systemd and openssh-server.
 */
import { type ChildProcess, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { commandFlags } from '../../../node/local/own-command.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import type { MeshCoverage } from '../../../protocol/sources/index.ts';
import { bin } from '../../harness/command.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { TestNetwork, whyNoHosts } from '../cluster/hosts/network.ts';

export const lacksSystemd = () =>
  whyNoHosts() !== undefined || (!process.env.CI && !existsSync('/usr/bin/systemd-nspawn'));

export type SystemdFleet = Awaited<ReturnType<typeof startSystemdFleet>>;
export type SystemdHost = Awaited<ReturnType<SystemdFleet['addHost']>>;
export interface QueryResult {
  readonly rows: readonly (readonly string[])[];
  readonly coverage: MeshCoverage;
}

const hierarchies = existsSync('/sys/fs/cgroup/unified')
  ? ['/sys/fs/cgroup/systemd', '/sys/fs/cgroup/unified']
  : ['/sys/fs/cgroup'];

/** It runs in the new root folder. */
const installSystem = (publicKey: string) => `
  units=etc/systemd/system
  mkdir -p usr tmp etc/ssh var/log/journal var/lib/systemd/linger home/ops/.ssh srv/log $units/multi-user.target.wants
  chmod 755 .; chmod 1777 tmp
  for one in bin sbin lib lib64; do ln -s usr/$one $one; done
  for one in pam.d security nsswitch.conf ld.so.cache login.defs alternatives; do cp -a /etc/$one etc; done
  cp -L /etc/os-release etc
  install -D -m 644 /var/lib/dpkg/status var/lib/dpkg/status
  printf '%s\\n' 'root:*:0:0::/:/bin/sh' 'sshd:*:101:65534::/run/sshd:/bin/false' 'ops:*:23001:23001::/home/ops:/bin/sh' > etc/passwd
  printf '%s\\n' root:x:0: adm:x:4:ops systemd-journal:x:999:ops ops:x:23001: > etc/group
  echo '127.0.0.1 localhost' > etc/hosts
  ssh-keygen -q -t ed25519 -N '' -f etc/ssh/key
  printf '%s\\n' 'HostKey /etc/ssh/key' 'UsePAM yes' > etc/ssh/sshd_config
  cp ${publicKey} home/ops/.ssh/authorized_keys
  chown -R 23001:23001 home/ops
  touch var/lib/systemd/linger/ops
  ln -s /lib/systemd/system/ssh.service $units/multi-user.target.wants
  for one in systemd-binfmt systemd-sysctl systemd-firstboot systemd-journal-catalog-update ldconfig console-getty; do
    ln -s /dev/null $units/$one.service
  done`;

export async function startSystemdFleet() {
  const network = new TestNetwork();
  const lan = await network.addPublicLan();
  const at = (name: string) => join(network.folder, name);
  const halts: (() => Promise<void>)[] = [];
  const operators: ServiceMachine[] = [];
  const ssh = `ssh -F ${at('ssh.conf')}`;
  let addressCount = 0;

  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at('key')]);
  writeFileSync(
    at('ssh.conf'),
    `User ops\nKexAlgorithms curve25519-sha256\nIdentityFile ${at('key')}\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n`,
  );

  async function connect(name: string) {
    const namespace = await network.addHost(lan, name);
    const address = `10.9.0.${++addressCount}`;
    namespace.sh(`ip addr add ${address}/24 dev eth0`);
    network.checkClosed();
    writeFileSync(at('ssh.conf'), `Host ${name}\nHostName ${address}\n`, { flag: 'a' });
    return namespace;
  }

  /** A machine without systemd. */
  async function addOperator(name: string): Promise<ServiceMachine> {
    operators.push(new ServiceMachine(at(name), await connect(name)));
    return operators.at(-1)!;
  }

  /** @param imageOf the name of a halted host whose files this one gets */
  async function addHost(name: string, { imageOf = '', diskMiB = 0, keepsMachineId = false } = {}) {
    const namespace = await connect(name);
    const root = at(name);
    const groups = hierarchies
      .map((hierarchy) => `${hierarchy}/${basename(network.folder)}-${name}`)
      .join(' ');
    /** Runs as root, in the host's root folder. */
    const onDisk = (script: string) => namespace.sh(`cd ${root}; ${script}`);
    let container: ChildProcess | undefined;

    namespace.sh(`mkdir ${root}; mount -t tmpfs run /run`);
    if (diskMiB > 0) namespace.sh(`mount -t tmpfs -o size=${diskMiB}m disk ${root}`);
    onDisk(imageOf === '' ? installSystem(at('key.pub')) : `cp -a ${at(imageOf)}/. .`);
    if (!keepsMachineId) onDisk('systemd-id128 new > etc/machine-id');
    onDisk(`echo ${name} > etc/hostname; mount --bind -o ro /usr usr`);

    async function run(script: string): Promise<{ code: number; said: string }> {
      const child = head.spawnProgram([...ssh.split(' '), name, `exec 2>&1; ${script}`], {
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      const [said, [code]] = await Promise.all([text(child.stdout!), once(child, 'exit')]);
      return { code, said };
    }

    async function boot(): Promise<void> {
      const programs = new Set([process.execPath, readPackageInfo().root, dirname(dirname(bin))]);
      const script = `for group in ${groups}; do mkdir $group; echo $$ > $group/cgroup.procs; done
        export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_TMPFS_TMP=0
        exec systemd-nspawn --boot --quiet --directory ${root} --machine ${basename(network.folder)}-${name} --register=no \
          --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=pipe --tmpfs=/usr/local \
          ${[...programs].map((path) => `--bind-ro=${path}`).join(' ')}`;
      container = namespace.spawn(['sh', '-ec', script], { stdio: ['ignore', 'ignore', 'inherit'] });

      while ((await run('systemctl --user show-environment')).code !== 0) {
        if (container.exitCode !== null) throw new Error(`${name} did not boot`);
        await sleep(500);
      }
    }

    async function halt(how: 'shutdown' | 'power cut'): Promise<void> {
      if (container === undefined) return;
      if (container.exitCode === null) {
        const [init] = readFileSync(`/proc/${container.pid}/task/${container.pid}/children`, 'utf8').split(
          ' ',
        );
        if (how === 'power cut' && init) process.kill(Number(init), 'SIGKILL');
        else container.kill('SIGTERM');
        await once(container, 'exit');
      }
      container = undefined;
      namespace.sh(`find ${groups} -depth -type d -exec rmdir {} +`);
    }
    halts.push(() => halt('power cut'));

    const ampmesh = (words: string) => run([process.execPath, ...commandFlags(), bin, words].join(' '));
    return { name, onDisk, run, ampmesh, boot, halt };
  }

  const head = await addOperator('head');
  await head.run('up', '--detach');

  return {
    head,
    ssh,
    addHost,
    addOperator,
    async query(sql: string, ...flags: string[]): Promise<QueryResult> {
      const { out, said } = await head.try('query', sql, '--json', ...flags);
      if (!out.includes('"coverage"')) throw new Error(said);
      return JSON.parse(out);
    },
    async stop(): Promise<void> {
      await Promise.all([
        ...operators.map((operator) => operator.try('down')),
        ...halts.map((halt) => halt()),
      ]);
      await network.stop();
    },
  };
}

/** For `vi.waitFor`. Each attempt starts a command, so they are few. */
export const patiently = { timeout: 150_000, interval: 4_000 };
