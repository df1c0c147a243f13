/** The profile of `ampmesh up`, from `--profile` or from the head of a cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PreparedProfile } from '../../server/service/profile/prepare-profile.ts';
import type { Fields, Profile } from '../../server/service/profile/read-profile.ts';
import { awaitService, hasFailed, type PartStatus } from '../../server/service/service-client.ts';

export interface ClusterProfile {
  readonly name: string;
  readonly profile: Profile;
  readonly labels: readonly string[];
}

export type ProfileReport = Pick<PreparedProfile, 'changes' | 'skipped'>;

const startMs = 90_000;
/** A changed part reports its earlier health until it has stopped, and a new one its first problem after its start. */
const reportMs = 1_000;

/** The `typed` settings override the profile's, but labels add up. */
export async function openProfile(
  file: string | undefined,
  cluster: ClusterProfile | undefined,
  typed: Fields,
) {
  if (file === undefined && cluster === undefined) return undefined;
  const { listProfileSecrets, readProfile } = await import('../../server/service/profile/read-profile.ts');
  const { listLabels } = await import('../../server/service/profile/plan-profile.ts');
  const { prepareProfile } = await import('../../server/service/profile/prepare-profile.ts');

  const profile = cluster?.profile ?? (await readProfile(file!));
  const { labels: typedLabels, ...overrides } = typed;
  const labels = listLabels([cluster?.labels, profile.node.labels, typedLabels]);
  const node = Object.fromEntries(Object.entries(profile.node).filter(([name]) => !(name in overrides)));
  if (labels.length > 0) node.labels = labels;

  const prepared = prepareProfile({ ...profile, node }, cluster ? `cluster-${cluster.name}` : 'up');
  const secrets = listProfileSecrets(profile).filter((name) => process.env[name] !== undefined);
  return { ...prepared, node: { ...prepared.node, ...overrides }, secrets };
}

/** Waits until each part runs or fails, so that the first question finds it. */
export async function awaitParts({
  hasChangedParts,
}: Pick<PreparedProfile, 'hasChangedParts'>): Promise<void> {
  const isSettled = (part: PartStatus) => part.state === 'running' || hasFailed(part);
  const settle = () => awaitService((status) => status?.parts.every(isSettled) ?? true, startMs);

  await settle();
  if (hasChangedParts) await sleep(reportMs).then(settle);
}
