/** What the hosts of a cluster may do, and who may read what they share. */
import { isDeepStrictEqual } from 'node:util';
import type { ClusterPlan } from '../../apps/cluster/cluster-plan.ts';
import { languageOf } from '../../apps/launch/host/host-protocol.ts';
import { AmpError } from '../../protocol/errors.ts';
import { hasPeople } from '../../server/service/open-shares.ts';
import { isShare } from '../../server/service/part-kinds.ts';
import type { Profile } from '../../server/service/profile/read-profile.ts';
import { askForKind } from '../access/machine-kind.ts';
import { findNodes } from '../connect/find-nodes.ts';

type Kind = Pick<ClusterPlan, 'serveOnly' | 'keepsMembers'>;
type Wish = Pick<ClusterPlan, 'serveOnly' | 'agents' | 'allowDeploy' | 'profile' | 'add' | 'serve'>;

export const isAgentFile = (path: string) => /\.ya?ml$/i.test(path) || languageOf(path) !== undefined;

/** The kind that follows from the flags, or `undefined` if the user must name it. A stored cluster keeps its kind. */
export function inferKind(wish: Wish, before: Kind | undefined, profile: Profile): Kind | undefined {
  if (wish.serveOnly !== undefined) return { serveOnly: wish.serveOnly, keepsMembers: undefined };
  if (before !== undefined) return { serveOnly: before.serveOnly, keepsMembers: before.keepsMembers };
  if ((wish.agents ?? wish.serve) !== undefined || wish.allowDeploy) return { serveOnly: false };

  const onlyShares = Object.values(profile.parts).every(isShare) && !wish.add.some(isAgentFile);
  return wish.profile !== undefined && onlyShares ? { serveOnly: true, keepsMembers: true } : undefined;
}

/** @throws AmpError AMP-1502 */
export async function askForHostKind(flags: { readonly json?: boolean }): Promise<Kind> {
  return { serveOnly: (await askForKind(['serve-only', 'trusted'], flags)) === 'serve-only' };
}

/** @throws AmpError AMP-1502 if a new profile or path would be open in a mesh with people */
export async function refuseOpenShares(
  plan: ClusterPlan,
  before: ClusterPlan | undefined,
  profile: Profile,
): Promise<void> {
  const parts = isDeepStrictEqual(plan.profile, before?.profile) ? [] : Object.entries(profile.parts);
  const open = [
    ...parts.flatMap(([name, entry]) =>
      isShare(entry) && (entry.with ?? entry.open) === undefined ? name : [],
    ),
    ...plan.add.filter((path) => !isAgentFile(path) && !before?.add.includes(path)),
  ];
  if (open.length === 0 || !(await hasPeople(findNodes({ json: true }, 'operator')[0]!))) return;

  throw new AmpError(
    'AMP-1502',
    `No host was changed. This mesh has people, who could all read ${open.join(', ')}.`,
    {},
    undefined,
    'To allow that, add --open. Otherwise use a profile in which each share has "with".',
  );
}
