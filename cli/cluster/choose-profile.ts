/** A built-in profile stays as it was applied until `--profile` names it again, so that an upgrade shares nothing new. */
import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { emptyProfile, type Profile, readProfile } from '../../server/service/profile/read-profile.ts';
import { type ClusterPlan, hostOrderSchema } from './cluster-plan.ts';

export interface ChosenProfile {
  readonly profile: Profile;
  /** To be stored in the plan. */
  readonly builtInProfile?: Profile;
  readonly notice?: string;
}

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

/**
 * @param name an absolute path, or the name of a built-in profile
 * @param kept the cluster's earlier plan, unless `--profile` was given
 */
export async function chooseProfile(
  name: string | undefined,
  kept: ClusterPlan | undefined,
  folder: string,
): Promise<ChosenProfile> {
  if (name === undefined) return { profile: emptyProfile };
  const current = await readProfile(name);
  if (isAbsolute(name)) return { profile: current };

  const profile = (kept && findApplied(kept, folder)) ?? current;
  if (isDeepStrictEqual(profile, current)) return { profile, builtInProfile: profile };

  const added = Object.keys(current.parts).filter((part) => !Object.hasOwn(profile.parts, part));
  const more = added.length === 0 ? '' : `, which also shares ${added.join(', ')}`;
  const notice = `This release has a newer profile ${name}${more}. The hosts keep theirs until you add --profile ${name}.`;
  return { profile, builtInProfile: profile, notice };
}

/** Returns `undefined` for the profiles of release 0.9.0, which are still the current ones. */
function findApplied(plan: ClusterPlan, folder: string): Profile | undefined {
  if (plan.builtInProfile !== undefined) return plan.builtInProfile;

  const jobOrder = join(folder, 'order.json');
  if (existsSync(jobOrder))
    return hostOrderSchema.parse(JSON.parse(readFileSync(jobOrder, 'utf8'))).cluster?.profile;

  // Each `cluster up` of release 0.9.0 has stored `nodes` for SSH hosts.
  return plan.profile === 'linux-server' && plan.nodes === undefined ? firstLinuxServer : undefined;
}
