/** Watches a cluster's Slurm job from its head. `ampmesh cluster` adds and removes this part. */

import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { listOpenBatches } from '../../../apps/batches/list-open-batches.ts';
import { passesByItself } from '../../../apps/batches/read-batch.ts';
import type { Operator } from '../../../apps/cluster/cluster-members.ts';
import { nameCluster, readPlan } from '../../../apps/cluster/cluster-plan.ts';
import { ClusterJob, type FollowInit } from '../../../apps/cluster/slurm/cluster-job.ts';
import { describeEndedJob, describeOpenJob } from '../../../apps/cluster/slurm/describe-job.ts';
import { JobFolder } from '../../../apps/cluster/slurm/job-folder.ts';
import { Slurm } from '../../../apps/cluster/slurm/slurm.ts';
import { describeFailure } from '../../../apps/host/backoff.ts';
import { connectAgent, createAgentKey } from '../../../client/connection/index.ts';
import { type NodeAccess, readTokenFile, relocateNode } from '../../../node/local/local-nodes.ts';
import { callRoute } from '../../../node/local/node-client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { readJoinLink, writeJoinLink } from '../../join-link.ts';
import type { PartKind } from '../part-kind.ts';

/** The target is the cluster's folder. */
const schema = z.strictObject({ slurm: z.string() });

/** Sites ask their users not to poll Slurm every few seconds, least of all while it fails. */
const pollMs = { usual: 15_000, afterFailure: 120_000 };
const keepersMs = 20_000;

export const slurmPart: PartKind<z.infer<typeof schema>> = {
  schema,
  check({ slurm: path }) {
    if (readPlan(path) === undefined) throw new AmpError('AMP-1502', `${path} has no cluster.`);
  },
  async run({ slurm: path }, { node, signal, log, report }) {
    const folder = new JobFolder(path);
    const asOperator = () => ({ ...relocateNode(node), token: readTokenFile(node.keyFile)! });
    const operator: Operator = (route, body) => callRoute(asOperator(), route, body);
    const job = new ClusterJob({ folder: path, slurm: new Slurm(folder.readEnvironment()), operator });
    const init: FollowInit = {
      renewLink: (link, { secret, fallbacks }) =>
        writeJoinLink({ ...readJoinLink(link), invitation: secret, fallbacks }),
      listAwaitedSkills: () => listAwaitedSkills(asOperator()),
    };
    let lastState: string | undefined;

    async function look(): Promise<number> {
      const { plan, state } = await job.follow(init);
      let summary = describeEndedJob(plan, folder.readReports(), nameCluster(path));
      if (plan.job !== undefined) {
        summary = state ? describeOpenJob(plan.job.id, state) : `Submitted the Slurm job ${plan.job.id}.`;
      }

      const current = `${plan.job?.id} ${state?.state}`;
      if (current !== lastState) log(summary);
      lastState = current;
      report({ summary, problem: undefined });
      return pollMs.usual;
    }

    function fail(error: unknown): number {
      log(describeFailure(error));
      report({ problem: describeFailure(error) });
      return pollMs.afterFailure;
    }

    report({ state: 'running' });
    while (!signal.aborted) {
      await Promise.allSettled([sleep(await look().catch(fail), undefined, { signal })]);
    }
  },
};

/** A batch that waits for its owner, as with a spent budget, would leave the job idle. */
async function listAwaitedSkills({ agentUrl: url, token }: NodeAccess): Promise<string[]> {
  const key = await createAgentKey();
  const agent = await connectAgent({ nodes: [{ url, token }], name: 'cluster', key, transient: true });
  const batches = await listOpenBatches(agent, keepersMs).finally(() => agent.close());

  return batches
    .filter(({ environment, isCancelled }) => environment === '' && !isCancelled)
    .filter(({ pause }) => pause === undefined || (passesByItself(pause) && pause.cause !== 'feeder'))
    .map(({ skill }) => skill);
}
