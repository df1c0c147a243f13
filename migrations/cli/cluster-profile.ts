/** Up to release 0.9.0, a cluster's plan named its built-in profile, but had no copy of it. The next plan stores one. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ClusterPlan, hostOrderSchema } from '../../apps/cluster/cluster-plan.ts';
import type { Profile } from '../../server/service/profile/read-profile.ts';

/** `linux-server` of release 0.8.0. */
const firstLinuxServer: Profile = {
  node: { neverKeeper: true, embedder: 'builtin' },
  service: { cpuPercent: 25, lowMemory: true },
  parts: {
    logs: {
      folder: '/var/log',
      include: ['logs'],
      exclude: '/journal/ /private/ /sa/ /sysstat/ /btmp* /wtmp* /faillog /lastlog* /tallylog'.split(' '),
    },
    journal: {
      source: 'journalctl --no-pager --output=short-iso --since=@{since:unix} --until=@{until:unix}'.split(
        ' ',
      ),
      include: ['queries'],
      onlyIf: '/run/systemd/journal',
    },
    disks: { source: 'df -P -h -l -x tmpfs -x devtmpfs -x squashfs'.split(' '), include: ['queries'] },
    'failed-units': {
      source: 'systemctl list-units --failed --plain --no-legend --no-pager'.split(' '),
      include: ['queries'],
      onlyIf: '/run/systemd/system',
    },
    ports: { source: 'ss --listening --tcp --udp --numeric'.split(' '), include: ['queries'], onlyIf: 'ss' },
  },
};

/** Returns `undefined` for the profiles of release 0.9.0, which are still the current ones. */
export function findEarlierProfile(plan: ClusterPlan, folder: string): Profile | undefined {
  const jobOrder = join(folder, 'order.json');
  if (existsSync(jobOrder)) {
    return hostOrderSchema.parse(JSON.parse(readFileSync(jobOrder, 'utf8'))).cluster?.profile;
  }

  // Each `cluster up` of release 0.9.0 has stored `nodes` for SSH hosts.
  return plan.profile === 'linux-server' && plan.nodes === undefined ? firstLinuxServer : undefined;
}
