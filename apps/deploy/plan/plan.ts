/** A deployer's plan: everything that it wants to run, and where. One signed document, replaced as a whole. */

import * as z from 'zod';
import type { AgentKey } from '../../../client/connection/index.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { didPattern } from '../../../protocol/identity/did.ts';
import { environmentPattern } from '../../../protocol/identity/environment.ts';
import { grantSchema } from '../../../protocol/identity/instance-proof.ts';
import { signingBytes } from '../../../protocol/signing/canonical.ts';
import { bundleLimits, isSafePath } from '../bundle/archive.ts';
import { isSignedBy } from './pass.ts';

export const planLimits = {
  /** The most deployments. Together with their releases, this many stay within the 256 files of a task. */
  deploymentsMax: 50,
  /** The wanted release, the one before it, and one more for a second rollback. */
  releasesMax: 3,
  passesMax: 100,
  replicasMax: 1_000,
  secretBytesMax: 32 * 1024,
  bytesMax: 16 * 2 ** 20,
} as const;

/** A name is used for folders, so it must be safe on every file system. */
export const namePattern = /^[a-z0-9][a-z0-9_-]{0,39}$/;
export const nameSchema = z.string().regex(namePattern);
const didSchema = z.string().regex(didPattern);

/** The conditions that the hosts check before they start a version that has not passed its trial. */
const guardsSchema = z.object({
  /** The agents and skills of other deployments, such as `skill review~staging`. */
  takenNames: z.array(z.object({ name: z.string(), by: z.string(), isAgent: z.boolean().optional() })),
  /** The highest version that a key of each state has, if that is above 1. */
  storedStates: z.array(z.object({ name: z.string(), version: z.int() })),
  /** The models of its YAML agents must exist. */
  checksModels: z.boolean(),
});

const releaseSchema = z.object({
  /** Counts from 1 and never repeats. A rollback is a new version with an earlier bundle. */
  version: z.int().min(1),
  bundle: z.object({
    sha256: z.string().regex(/^[0-9a-f]{64}$/),
    bytes: z.int().min(1).max(bundleLimits.packedBytesMax),
  }),
  /** The files that define agents. */
  entries: z.array(z.string().refine(isSafePath)).min(1).max(100),
  /** The same secrets, encrypted for the deployer and for each pass that may run this release. By DID. */
  secrets: z.record(didSchema, z.string()),
  /** What the release's YAML agents need together. GPU memory is in MiB. */
  needs: z
    .object({ gpuMemory: z.number().min(0), model: z.array(z.string()), tools: z.array(z.string()) })
    .optional(),
  /** By name: the versions of its states that are above 1. It is absent until the deployer has seen a replica run. */
  states: z.record(z.string(), z.int()).optional(),
  /** The people and groups that may use its agents. @default every member, except for states */
  audience: z.array(z.string().max(64)).min(1).optional(),
  guards: guardsSchema.optional(),
  trialMs: z.int().min(0),
  /** The release has passed a trial, so it needs no other. */
  isProven: z.boolean(),
});

const deploymentSchema = z.object({
  name: nameSchema,
  /** `all` is one on each host. */
  replicas: z.union([z.int().min(0).max(planLimits.replicasMax), z.literal('all')]),
  /** Only hosts whose pass has this name or label take part. */
  label: nameSchema.optional(),
  /** Absent for the default environment. */
  environment: z.string().regex(environmentPattern).optional(),
  /** The environment has its own knowledge graph and traces. */
  hasOwnGraph: z.literal(true).optional(),
  /** With several replicas, its agents must say who handles an event. Deployments from before 0.13.0 need not. */
  needsRunOnce: z.literal(true).optional(),
  /** These two are only in the signed plan. @see hideEnvironment */
  ownGraphEnvironment: z.string().regex(environmentPattern).optional(),
  ownLabel: nameSchema.optional(),
  /** Lets the admitted passes certify replicas as instances. A stored plan of 0.6.0 has none. */
  grant: grantSchema.optional(),
  lastVersion: z.int().min(0),
  /** The `states` of its releases when it was removed. The states outlive it. */
  leftStates: z.record(z.string(), z.int()).optional(),
  /** The newest first. A removed deployment has none. */
  releases: z.array(releaseSchema).max(planLimits.releasesMax),
});

const passSchema = z.object({
  name: nameSchema,
  labels: z.array(nameSchema).max(32),
  did: didSchema,
  /** The deployer derives the pass from this and its own key. */
  nonce: z.string().max(64),
});

const planSchema = z.object({
  format: z.literal(1),
  mesh: z.string(),
  deployer: didSchema,
  /** Increases with each change. A host never goes back to a lower one. */
  serial: z.int().min(0),
  passes: z.array(passSchema).max(planLimits.passesMax),
  deployments: z.array(deploymentSchema),
});

export type Guards = z.infer<typeof guardsSchema>;
export type Release = z.infer<typeof releaseSchema>;
export type Deployment = z.infer<typeof deploymentSchema>;
export type Plan = z.infer<typeof planSchema>;

export interface PlanTerms {
  readonly mesh: string;
  readonly deployer: string;
  /** The highest serial that the reader has seen. */
  readonly serialMin: number;
}

const domain = 'amp/1/deploy-plan';

export function createEmptyPlan(mesh: string, deployer: string): Plan {
  return { format: 1, mesh, deployer, serial: 0, passes: [], deployments: [] };
}

export async function signPlan(plan: Plan, key: AgentKey): Promise<Plan & { readonly sig: string }> {
  const checked = planSchema.parse({ ...plan, deployments: plan.deployments.map(hideEnvironment) });
  return { ...checked, sig: toBase64Url(await key.sign(signingBytes(domain, checked))) };
}

/** Returns the plan, or why it is refused. */
export function checkPlan(signed: unknown, { mesh, deployer, serialMin }: PlanTerms): Plan | string {
  const plan = planSchema.safeParse(signed).data;
  if (plan === undefined) return 'it is malformed, or needs a newer release of ampmesh';
  if (
    plan.deployer !== deployer ||
    !isSignedBy(deployer, signingBytes(domain, Object(signed)), fieldsOf(signed).sig)
  ) {
    return 'the deployer has not signed it';
  }
  if (plan.mesh !== mesh) return 'it is for another mesh';
  if (plan.serial < serialMin) return 'it is a replay of an earlier plan';
  return { ...plan, deployments: plan.deployments.map(restoreLabel) };
}

/** The signed form of a deployment in a named environment, which hosts of 0.13.0 read and write too. */
function hideEnvironment(deployment: Deployment): Deployment {
  const { environment, label, ...rest } = deployment;
  if (environment === undefined) return deployment;

  const place = deployment.hasOwnGraph ? { ownGraphEnvironment: environment } : { environment };
  return { ...rest, ...place, label: 'needs-a-release-with-environments', ...(label && { ownLabel: label }) };
}

function restoreLabel(signed: Deployment): Deployment {
  const { label: _, ownLabel, ownGraphEnvironment, environment = ownGraphEnvironment, ...rest } = signed;
  if (environment === undefined) return signed;

  return { ...rest, environment, ...(ownLabel && { label: ownLabel }) };
}

export const hasSeveralReplicas = ({ replicas }: Pick<Deployment, 'replicas'>) =>
  replicas === 'all' || replicas > 1;

export function listDeployments(plan: Plan): Deployment[] {
  return plan.deployments.filter(({ releases }) => releases.length > 0);
}

/** The DIDs of the passes whose hosts may run a deployment. */
export function listAdmitted({ passes }: Plan, { label }: Pick<Deployment, 'label'>): string[] {
  return passes
    .filter(({ name, labels }) => label === undefined || name === label || labels.includes(label))
    .map(({ did }) => did);
}
