/** A built-in profile stays as it was applied until `--profile` names it again, so that an upgrade shares nothing new. */

import { isAbsolute } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterPlan } from '../../apps/cluster/cluster-plan.ts';
import { findEarlierProfile } from '../../migrations/cli/cluster-profile.ts';
import { AmpError } from '../../protocol/errors.ts';
import { emptyProfile, type Profile, readProfile } from '../../server/service/profile/read-profile.ts';
import { readServedShare } from '../flags/share-flags.ts';

export interface ChosenProfile {
  readonly profile: Profile;
  /** To be stored in the plan. */
  readonly builtInProfile?: Profile;
  readonly notice?: string;
}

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

  const profile = (kept && (kept.builtInProfile ?? findEarlierProfile(kept, folder))) ?? current;
  if (isDeepStrictEqual(profile, current)) return { profile, builtInProfile: profile };

  const added = Object.keys(current.parts).filter((part) => !Object.hasOwn(profile.parts, part));
  const more = added.length === 0 ? '' : `, which also shares ${added.join(', ')}`;
  const notice = `This release has a newer profile ${name}${more}. The hosts keep theirs until you add --profile ${name}.`;
  return { profile, builtInProfile: profile, notice };
}

/** `--serve` is short for a part `models` in the profile. @throws AmpError AMP-1502 */
export async function addServers(
  profile: Profile,
  { serve, gpus, env, slurm }: ClusterPlan,
): Promise<Profile> {
  if (serve === undefined) return profile;
  if (Object.hasOwn(profile.parts, 'models')) {
    throw new AmpError(
      'AMP-1502',
      '--serve adds the part "models", which the profile has too. Rename it there.',
    );
  }

  const models = {
    ...(await readServedShare(serve, { ...(gpus !== undefined && { gpus: String(gpus) }) })),
    // As in any job, a relative path starts in the folder of its submission.
    ...(slurm !== undefined && { cwd: process.cwd() }),
    ...(env.length > 0 && { secrets: env }),
  };
  return { ...profile, parts: { ...profile.parts, models } };
}
