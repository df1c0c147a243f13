/** What a cluster's head stores, what it sends to each host, and what a host reports. */

import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as z from 'zod';
import { findJobCluster } from '../../migrations/apps/slurm-job.ts';
import { machineName, sharedFolder, writePrivateFile } from '../../node/internal.ts';
import { AmpError } from '../../protocol/errors.ts';

const namePattern = /^\w[\w.-]{0,39}$/;
const words = z.array(z.string()).readonly();
const fields = z.record(z.string(), z.unknown());
const profileSchema = z.object({ node: fields, service: fields, parts: z.record(z.string(), fields) });
const work = {
  agents: z.string().optional(),
  /** `agents` travels as a deployment, because it has code or a host lacks the folder. */
  isDeployed: z.boolean().optional(),
  add: words,
  set: words,
  /** Deployed code may read the hosts' keys and secrets. */
  isUnconfined: z.boolean().optional(),
  /** How long running work may take after Slurm's notice of the time limit. */
  graceMs: z.number().optional(),
};

/** What a batch must know of a skill to check and store its inputs. */
const plannedSkillSchema = z.object({
  name: z.string(),
  input: fields.optional(),
  state: z.object({ name: z.string() }).optional(),
});
export type PlannedSkill = z.infer<typeof plannedSkillSchema>;

const planSchema = z.object({
  ...work,
  env: words,
  hosts: words,
  /** The hosts to which ssh has never logged in, such as mistyped ones. */
  unreached: words.optional(),
  ssh: z.string().optional(),
  /** A path, or the name of a built-in profile. A file is read again at each run. */
  profile: z.string().optional(),
  /** The built-in profile as it was applied. */
  builtInProfile: profileSchema.optional(),
  install: z.boolean().optional(),
  allowDeploy: z.boolean().optional(),
  serveOnly: z.boolean().optional(),
  /** Nobody has asked for `serveOnly`, so hosts that were trusted members before stay so. */
  keepsMembers: z.boolean().optional(),
  /** The DID of each host's node. A reinstalled host replaces it, and no serve-only host can report another machine's. */
  nodes: z.record(z.string(), z.string()).optional(),
  /** By host. */
  labels: z.record(z.string(), words).optional(),
  /** The command of the hosts' model servers, and the GPUs of each. */
  serve: z.string().optional(),
  gpus: z.int().optional(),
  slurm: z.int().optional(),
  sbatch: z.string().optional(),
  /** The Slurm job, and the invitation with which its nodes join. */
  job: z.object({ id: z.string(), cluster: z.string().optional(), invitation: z.string() }).optional(),
  /** The last job, once it has ended by itself. Slurm may have forgotten its state. */
  ended: z.object({ id: z.string(), state: z.string().optional() }).optional(),
  /** How many further jobs may follow the first, and how many have. */
  resubmit: z.int().optional(),
  resubmitted: z.int().optional(),
  /** The skills of the cluster's agents, as far as the head node could load them. */
  skills: z.array(plannedSkillSchema).readonly().optional(),
  /** The bundle of `agents`, and its names, such as `skill discuss`. SSH hosts that are down have none. */
  code: z.object({ sha256: z.string(), names: words }).optional(),
});
export type ClusterPlan = z.infer<typeof planSchema>;
export type NamedPlan = ClusterPlan & { readonly name: string };

/**
 * The order that a host gets. It holds secrets, so it travels through stdin or in a file that only this user can
 * read.
 */
export const hostOrderSchema = z.object({
  ...work,
  head: z.string(),
  link: z.string(),
  cluster: z
    .object({
      name: z.string().regex(namePattern),
      labels: words,
      profile: profileSchema,
      /** The head knows no profile, so `profile` is empty. */
      lacksProfile: z.boolean().optional(),
    })
    .optional(),
  /** The installed release that runs this order. */
  release: z.string().optional(),
  /** The link that allows the head's user to deploy. */
  pass: z.string().optional(),
  /** Where the head keeps its keys and secrets. A shared file system shows them to the hosts. */
  hide: words.optional(),
  env: z.record(z.string(), z.string()),
});
export type HostOrder = z.infer<typeof hostOrderSchema>;

export const hostHealthSchema = z.object({
  host: z.string(),
  /** The name of its node. */
  machine: z.string().optional(),
  did: z.string().optional(),
  embeddingSpace: z.string().optional(),
  parts: z.array(z.object({ name: z.string(), state: z.string() })),
  faults: words,
  warnings: words.optional(),
  lacksAgents: z.boolean().optional(),
  /** The machine takes no deployments, because it could not confine them. */
  cannotConfine: z.boolean().optional(),
  /** The names of its agents' skills. */
  skills: words.optional(),
  /** Why its task of a Slurm job stops: Slurm's notice of the time limit, any other signal, or one of its `faults`. */
  end: z.enum(['notice', 'signal', 'fault']).optional(),
  release: z.string().optional(),
  /** The changes that `cluster up` has made. */
  changes: words.optional(),
  /** The rollout stopped before this host. */
  isSkipped: z.boolean().optional(),
});
export type HostHealth = z.infer<typeof hostHealthSchema>;

/** `node2` comes before `node10`. */
export const byHost = (a: HostHealth, b: HostHealth) => a.host.localeCompare(b.host, 'en', { numeric: true });

/** Marks the report among the output of a login shell. */
export const healthField = 'ampmeshHealth';

export const describeLostHost = (host: string, fault: string): HostHealth => ({
  host,
  parts: [],
  faults: [fault],
});

/**
 * The folder of a cluster. It is outside the machine's own folder, because the hosts of a Slurm job read and write
 * it.
 */
export function clusterFolder(name: string): string {
  if (!namePattern.test(name)) {
    throw new AmpError('AMP-1502', '--name takes up to 40 letters, digits and ._-');
  }
  return join(sharedFolder(), 'clusters', `${machineName()}-${name}`);
}

export const nameCluster = (folder: string) => basename(folder).slice(`${machineName()}-`.length);

/** The plans of all clusters that this machine heads. */
export function listPlans(): NamedPlan[] {
  const cwd = join(sharedFolder(), 'clusters');
  return globSync(`${machineName()}-*`, { cwd }).flatMap((folder) => {
    const plan = readPlan(join(cwd, folder));
    return plan === undefined ? [] : { ...plan, name: nameCluster(folder) };
  });
}

/** The command with which a user acts on this cluster, in quotes. */
export const quoteCommand = (action: string, cluster: string) =>
  `"ampmesh cluster ${action}${cluster === 'default' ? '' : ` --name ${cluster}`}"`;

export function readPlan(folder: string): ClusterPlan | undefined {
  const file = join(folder, 'plan.json');
  if (!existsSync(file)) return undefined;
  const plan = planSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  return {
    ...plan,
    job: plan.job && { ...plan.job, cluster: plan.job.cluster ?? findJobCluster(plan.sbatch) },
  };
}

export function savePlan(folder: string, plan: ClusterPlan): void {
  writePrivateFile(join(folder, 'plan.json'), JSON.stringify(plan, null, 2));
}

export const quoteForShell = (word: string) => `'${word.replaceAll("'", `'\\''`)}'`;
