/** OpenSSH and Slurm from Debian, with configurations of their own, inside the namespaces of a test. */
import { type ChildProcess, execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../harness/nodes.ts';
import type { Namespace } from './network.ts';

export const hasClusterServices = () =>
  ['sshd', 'ssh', 'slurmd', 'slurmctld', 'sbatch', 'munged'].every(
    (tool) => spawnSync('sh', ['-c', `command -v ${tool}`]).status === 0,
  );

/** `addresses` is by host name. The first host is the head. */
export async function configureServices(
  folder: string,
  home: string,
  head: Namespace,
  addresses: Record<string, string>,
  { gpuCount = 0, killWaitSeconds = 5 } = {},
) {
  const at = (name: string) => join(folder, name);
  const write = (name: string, text: string | Buffer) => writeFileSync(at(name), text, { mode: 0o600 });
  mkdirSync(at('state'), { recursive: true });
  for (const key of ['host-key', 'user-key']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at(key)]);
  }
  write(
    'hosts',
    `127.0.0.1 localhost\n${Object.entries(addresses)
      .map(([name, address]) => `${address} ${name}\n`)
      .join('')}`,
  );
  write('known-hosts', `* ${readFileSync(at('host-key.pub'))}`);
  // The default key exchange costs most of a login's CPU time.
  write(
    'ssh.conf',
    `KexAlgorithms curve25519-sha256\nIdentityFile ${at('user-key')}\nUserKnownHostsFile ${at('known-hosts')}\n`,
  );
  write(
    'sshd.conf',
    `HostKey ${at('host-key')}\nAuthorizedKeysFile ${at('user-key.pub')}\nStrictModes no\nPasswordAuthentication no\nPidFile none\nSetEnv HOME=${home} NODE_COMPILE_CACHE=${process.env.NODE_COMPILE_CACHE}\n`,
  );
  write('munge.key', randomBytes(128));
  // Slurm only declares these GPUs. Each has the numbers of /dev/null.
  const gpus = Array.from({ length: gpuCount }, (_, index) => at(`gpu${index}`));
  for (const gpu of gpus) execFileSync('mknod', [gpu, 'c', '1', '3']);
  write('gres.conf', gpus.map((gpu) => `Name=gpu File=${gpu}\n`).join(''));
  const computeNodes = Object.keys(addresses).slice(1).join();
  write(
    'slurm.conf',
    `ClusterName=test
SlurmctldHost=${head.name}
SlurmUser=root
AuthInfo=socket=${at('munge.sock')},cred_expire=5
StateSaveLocation=${at('state')}
SlurmdSpoolDir=${at('spool-%n')}
SlurmctldPidFile=${at('slurmctld.pid')}
SlurmdPidFile=${at('slurmd-%n.pid')}
SlurmctldLogFile=${at('slurmctld.log')}
SlurmdLogFile=${at('slurmd-%n.log')}
ProctrackType=proctrack/linuxproc
MpiDefault=none
MessageTimeout=60
KillWait=${killWaitSeconds}
GresTypes=gpu
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SchedulerParameters=sched_interval=2,bf_interval=2,batch_sched_delay=0
SlurmdParameters=config_overrides
ReturnToService=2
NodeName=${computeNodes} CPUs=1 ${gpuCount > 0 ? `Gres=gpu:${gpuCount}` : ''}
PartitionName=all Nodes=${computeNodes} Default=YES State=UP
`,
  );
  const mungeFiles = ['key', 'pid', 'log', 'seed'].map((kind) => `--${kind}-file=${at(`munge.${kind}`)}`);
  head.spawn(['munged', '--foreground', '--force', `--socket=${at('munge.sock')}`, ...mungeFiles], {
    stdio: 'ignore',
  });
  await until(() => existsSync(at('munge.sock')));
  const env = { PATH: process.env.PATH, SLURM_CONF: at('slurm.conf') };
  const prepare = (host: Namespace) =>
    host.sh(`mount --bind ${at('hosts')} /etc/hosts; mount -t tmpfs run /run; mkdir /run/sshd`);
  prepare(head);
  head.spawn(['slurmctld', '-D'], { env, stdio: 'ignore' });
  return {
    env,
    ssh: `ssh -F ${at('ssh.conf')}`,
    /** Starts a compute node in a process namespace. Killing the returned process is a power cut. */
    async boot(host: Namespace): Promise<ChildProcess> {
      prepare(host);
      const init = `slurmd -D & /usr/sbin/sshd -D -f ${at('sshd.conf')} & wait`;
      const child = host.spawn(['unshare', '--pid', '--mount-proc', '--kill-child', 'sh', '-c', init], {
        env,
        stdio: 'ignore',
      });
      await until(() => host.sh('ss -Hltn sport 22') !== '');
      return child;
    },
  };
}
