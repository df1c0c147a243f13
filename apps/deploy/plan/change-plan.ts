/** The edits that a deployer makes to its plan. */

import { randomUUID } from 'node:crypto';
import type { AgentKey } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { digestIssuer, signGrant } from '../../../protocol/identity/instance-proof.ts';
import { derivePass, type Pass, type Secrets } from './pass.ts';
import {
  type Deployment,
  listAdmitted,
  listDeployments,
  type Plan,
  planLimits,
  type Release,
} from './plan.ts';

/** The hosts' verdicts on a deployment's versions. */
export interface VersionVerdicts {
  readonly passed: readonly number[];
  readonly rejected: readonly { readonly version: number; readonly reason: string }[];
}

/** The nonce of the pass that the deployer keeps for itself. */
const ownNonce = 'own';

/** @throws AmpError AMP-1502 */
export function findDeployment(plan: Plan, name: string): Deployment {
  const all = listDeployments(plan);
  const found = all.find((deployment) => deployment.name === name);
  if (found !== undefined) return found;
  const names = all.map((deployment) => deployment.name);
  const todo =
    '"ampmesh deploy status" lists the deployments. Only the key that has deployed one can change it.';
  throw new AmpError(
    'AMP-1502',
    `You have no deployment "${name}".${suggest(name, names)}`,
    {},
    undefined,
    todo,
  );
}

/** Returns the deployment, which is created if it is new. @throws AmpError AMP-1502 */
export function openDeployment(plan: Plan, name: string): Deployment {
  const known = plan.deployments.find((deployment) => deployment.name === name);
  if (known?.releases.length) return known;
  if (listDeployments(plan).length >= planLimits.deploymentsMax) {
    throw new AmpError('AMP-1502', `A deployer has at most ${planLimits.deploymentsMax} deployments.`);
  }
  const created = {
    name,
    replicas: 1,
    needsRunOnce: true as const,
    lastVersion: known?.lastVersion ?? 0,
    releases: [],
    ...(known?.grant && { grant: known.grant }),
    ...(known?.leftStates && { leftStates: known.leftStates }),
  };
  plan.deployments = [...plan.deployments.filter((deployment) => deployment !== known), created];
  return created;
}

/** The releases that the hosts have not rejected, the newest first. */
export function listUsable({ releases }: Deployment, { passed, rejected }: VersionVerdicts): Release[] {
  return releases
    .filter(({ version }) => !rejected.some((rejection) => rejection.version === version))
    .map((release) => ({ ...release, isProven: release.isProven || passed.includes(release.version) }));
}

/** Makes `release` the wanted one. Proven releases stay as its fallbacks. */
export function addRelease(
  deployment: Deployment,
  release: Omit<Release, 'version'>,
  verdicts: VersionVerdicts,
): void {
  const usable = listUsable(deployment, verdicts);
  const proven = usable.filter(({ isProven }) => isProven);
  // While no host answers, the verdicts are unknown.
  const fallbacks = verdicts.passed.length > 0 ? proven : usable;
  deployment.lastVersion += 1;
  deployment.releases = [{ ...release, version: deployment.lastVersion }, ...fallbacks].slice(
    0,
    planLimits.releasesMax,
  );
}

/** Goes back to the release before the one in use, and returns that. @throws AmpError AMP-1502 */
export function rollBack(deployment: Deployment, verdicts: VersionVerdicts): Release {
  const [, earlier, ...older] = listUsable(deployment, verdicts);
  if (earlier === undefined) throw new AmpError('AMP-1502', `${deployment.name} has no earlier version.`);
  deployment.lastVersion += 1;
  // Earlier code must not bring back an earlier audience.
  const { audience } = deployment.releases[0]!;
  deployment.releases = [{ ...earlier, audience, version: deployment.lastVersion }, ...older];
  return earlier;
}

/**
 * Returns the pass with this name, which is created if it is new. Without `labels`, an existing pass keeps its
 * labels.
 */
export async function admitPass(
  plan: Plan,
  key: AgentKey,
  name: string,
  labels?: readonly string[],
): Promise<Pass> {
  const known = plan.passes.find((pass) => pass.name === name);
  if (known === undefined && plan.passes.length >= planLimits.passesMax) {
    throw new AmpError(
      'AMP-1502',
      `A deployer has at most ${planLimits.passesMax} passes. Hosts can share one.`,
    );
  }
  const nonce = known?.nonce ?? randomUUID();
  const pass = await derivePass(key, nonce);
  if (known === undefined) plan.passes.push({ name, labels: [...(labels ?? [])], did: pass.did, nonce });
  else if (labels !== undefined) known.labels = [...labels];
  return pass;
}

/** The `secrets` of a new release. {@link sealSecrets} adds those for the hosts. @throws AmpError AMP-1502 */
export async function sealOwnSecrets(key: AgentKey, secrets: Secrets): Promise<Release['secrets']> {
  if (Buffer.byteLength(JSON.stringify(secrets)) > planLimits.secretBytesMax) {
    throw new AmpError('AMP-1502', `The secrets are larger than ${planLimits.secretBytesMax / 1024} KiB.`);
  }
  return Object.keys(secrets).length === 0
    ? {}
    : { [key.did]: (await derivePass(key, ownNonce)).seal(secrets) };
}

export async function readOwnSecrets(key: AgentKey, release: Release | undefined): Promise<Secrets> {
  const sealed = release?.secrets[key.did];
  return sealed === undefined ? {} : (await derivePass(key, ownNonce)).open(sealed);
}

/** Gives the secrets of each release to exactly the passes that may run it. */
export async function sealSecrets(plan: Plan, key: AgentKey): Promise<void> {
  for (const deployment of plan.deployments) {
    const admitted = listAdmitted(plan, deployment);
    for (const release of deployment.releases.filter(({ secrets }) => key.did in secrets)) {
      const secrets = await readOwnSecrets(key, release);
      const sealed = { [key.did]: release.secrets[key.did]! };
      for (const { did, nonce } of plan.passes.filter((pass) => admitted.includes(pass.did))) {
        sealed[did] = release.secrets[did] ?? (await derivePass(key, nonce)).seal(secrets);
      }
      release.secrets = sealed;
    }
  }
}

/** Signs a new grant for each deployment whose admitted passes have changed. A removed deployment admits none. */
export async function renewGrants(plan: Plan, key: AgentKey): Promise<void> {
  for (const deployment of plan.deployments) {
    const { name, grant, releases, environment = '' } = deployment;
    const issuers = releases.length === 0 ? [] : listAdmitted(plan, deployment).map(digestIssuer);
    if (String(grant?.issuers ?? []) === String(issuers)) continue;

    const serial = Math.max(plan.serial + 1, Date.now());
    deployment.grant = await signGrant(key, {
      mesh: plan.mesh,
      environment,
      deployment: name,
      serial,
      issuers,
    });
  }
}
