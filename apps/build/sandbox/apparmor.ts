import { existsSync, readFileSync } from 'node:fs';

const profile = 'bwrap-userns-restrict';

/** Ubuntu 24.04 denies user namespaces to programs without a profile. Returns the remedy if this machine does. */
export function findAppArmorAdvice(
  setting = '/proc/sys/kernel/apparmor_restrict_unprivileged_userns',
): string | undefined {
  if (!existsSync(setting) || readFileSync(setting, 'utf8').trim() !== '1') return undefined;
  return `Keep AppArmor's restriction on, and load Ubuntu's profile for bubblewrap: sudo apt install apparmor-profiles && sudo cp /usr/share/apparmor/extra-profiles/${profile} /etc/apparmor.d/ && sudo apparmor_parser -r /etc/apparmor.d/${profile}`;
}
