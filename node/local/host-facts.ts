/** Facts that distinguish this machine from another one, or from a copy of its disk. Only Linux provides them. */
import { createHmac } from 'node:crypto';
import { existsSync, readFileSync, readlinkSync, realpathSync, statfsSync } from 'node:fs';

/** NFS, SMB, CIFS, Lustre, GPFS, Ceph, BeeGFS and AFS. @see statfs(2) */
const networkFileSystems = [
  0x6969, 0xfe534d42, 0xff534d42, 0x0bd00bd0, 0x47504653, 0x00c36400, 0x19830326, 0x5346414f,
];
const diskFileSystems = /^(ext[234]|xfs|btrfs|zfs|f2fs|overlay)$/;

function readOptional(read: () => string): string {
  try {
    return read().trim();
  } catch {
    // Other systems, and some sandboxes, lack these files.
    return '';
  }
}
const readText = (file: string) => readOptional(() => readFileSync(file, 'utf8'));

/** Most containers have none. @see machine-id(5) */
export const readMachineId = () => /^[0-9a-f]{32}$/.exec(readText('/etc/machine-id'))?.[0];

/** The id itself is confidential. */
export function hashMachineId(): string | undefined {
  const id = readMachineId();
  return id && createHmac('sha256', id).update('ampmesh').digest('hex').slice(0, 16);
}

export const readBootId = () => readText('/proc/sys/kernel/random/boot_id');

/** Containers on one kernel differ in the namespace that holds their host name. */
export const readNameSpace = () => readOptional(() => readlinkSync('/proc/self/ns/uts'));

export const isContainer = () =>
  process.env.KUBERNETES_SERVICE_HOST !== undefined ||
  ['/.dockerenv', '/run/.containerenv', '/run/systemd/container'].some((file) => existsSync(file));

export const isOnNetwork = (path: string) =>
  process.platform === 'linux' && networkFileSystems.includes(statfsSync(path).type >>> 0);

/** Whether a path lies on the root disk or on a whole partition, and not on a share or a bind mount. @see proc(5) */
export function isOnOwnDisk(path: string): boolean {
  const real = `${realpathSync(path)}/`;
  const mount = readText('/proc/self/mountinfo')
    .split('\n')
    .map((line) => line.split(' '))
    .map((fields) => ({ root: fields[3], point: fields[4] ?? '', type: fields[fields.indexOf('-') + 1]! }))
    .filter(({ point }) => point === '/' || real.startsWith(`${point}/`))
    .sort((a, b) => a.point.length - b.point.length)
    .at(-1);
  return mount !== undefined && diskFileSystems.test(mount.type) && [mount.root, mount.point].includes('/');
}
