/** The Slurm job of a cluster, from its submission to the removal of its nodes. One process at a time may change it. */
import { type CreatedInvitation, type ShownInvitation, writePrivateFile } from '../../../node/internal.ts';
import { labelOfInvitation, type Operator, revokeInvitation } from '../cluster-members.ts';
import { type ClusterPlan, type HostOrder, readPlan, savePlan } from '../cluster-plan.ts';
import { JobFolder } from './job-folder.ts';
import { stopMsOf, writeJobScript } from './job-script.ts';
import type { JobState, Slurm } from './slurm.ts';

export interface ClusterJobInit {
  readonly folder: string;
  readonly slurm: Pick<Slurm, 'submit' | 'readState' | 'cancel'>;
  readonly operator: Operator;
}

export interface FollowInit {
  /** Returns `link` with another invitation. */
  renewLink(link: string, invitation: CreatedInvitation): string;
  /** The skills for which a batch has inputs left. */
  listAwaitedSkills(): Promise<readonly string[]>;
}

/** A job may wait in the queue, and each requeue brings new nodes. The invitation is revoked when the job ends. */
const invitationLimits = { usesMax: 10_000, lifeMs: 30 * 24 * 3_600_000 };

/** How many jobs may still follow. None follows one that a person has cancelled. */
export function countResubmissions({ job, ended, resubmit = 0, resubmitted = 0 }: ClusterPlan): number {
  const isActive = job !== undefined || (ended !== undefined && ended.state !== 'CANCELLED');
  return isActive ? resubmit - resubmitted : 0;
}

/** A job is pending or running, or will be submitted for a batch. */
export const expectsJob = (plan: ClusterPlan) => plan.job !== undefined || countResubmissions(plan) > 0;

export class ClusterJob {
  readonly #init: ClusterJobInit;
  readonly #folder: JobFolder;
  readonly #removed = new Set<string>();

  constructor(init: ClusterJobInit) {
    this.#init = init;
    this.#folder = new JobFolder(init.folder);
  }

  /**
   * Submits a job, and saves the plan with it.
   * @param terms further ones of the job's invitation
   */
  async submit(
    plan: ClusterPlan,
    cluster: string,
    writeOrder: (invitation: CreatedInvitation) => HostOrder,
    terms: object = {},
  ): Promise<ClusterPlan> {
    const { folder, slurm, operator } = this.#init;
    const invitation = await operator<CreatedInvitation>('POST /invitations', {
      change: 'create',
      label: labelOfInvitation(cluster),
      usesMax: invitationLimits.usesMax,
      expiresAt: Date.now() + invitationLimits.lifeMs,
      isUndivided: false,
      isTemporary: true,
      ...terms,
    });

    try {
      this.#folder.deleteReports();
      this.#folder.saveOrder(writeOrder(invitation));
      writePrivateFile(this.#folder.scriptFile, writeJobScript(this.#folder, cluster, plan));
      const job = await slurm.submit(this.#folder.scriptFile, `--nodes=${plan.slurm} ${plan.sbatch ?? ''}`);

      const submitted = { ...plan, ended: undefined, job: { ...job, invitation: invitation.id } };
      savePlan(folder, submitted);
      return submitted;
    } catch (error) {
      await revokeInvitation(operator, invitation.id);
      throw error;
    }
  }

  /** Looks at the job once. It removes the nodes that have ended, and submits the next job if one is due. */
  async follow(init: FollowInit): Promise<{ plan: ClusterPlan; state?: JobState }> {
    let plan = readPlan(this.#init.folder)!;

    if (plan.job !== undefined) {
      // A node that joins after this line belongs to a run that the state may not show yet.
      const joined = await this.#listJoined(plan.job.invitation);
      const state = await this.#init.slurm.readState(plan.job);
      if (!state.hasEnded) {
        await this.#remove(state.state === 'PENDING' ? joined : this.#selectRequeued(joined));
        return { plan, state };
      }
      plan = await this.#close(plan, { id: plan.job.id, state: state.state });
    }

    if (countResubmissions(plan) === 0) this.#folder.deleteSecrets();
    else if (await this.#isAwaited(plan, init)) plan = await this.#resubmit(plan, init);
    return { plan };
  }

  /** Ends the job, and lets no other follow. Returns false if Slurm is still ending it. */
  async cancel(): Promise<boolean> {
    const plan = readPlan(this.#init.folder)!;
    if (plan.job !== undefined && !(await this.#init.slurm.cancel(plan.job, stopMsOf(plan)))) return false;

    this.#folder.deleteSecrets();
    await this.#close(plan, undefined);
    return true;
  }

  /** The nodes of a job have lost their keys with it, so they leave the mesh. */
  async #close({ job, ...plan }: ClusterPlan, ended: ClusterPlan['ended']): Promise<ClusterPlan> {
    const { folder, operator } = this.#init;
    if (job !== undefined && (await this.#findInvitation(job.invitation)) !== undefined) {
      const { uses } = await revokeInvitation(operator, job.invitation);
      await this.#remove(uses.map(({ node }) => node));
    }

    savePlan(folder, { ...plan, ended });
    return { ...plan, ended };
  }

  async #isAwaited({ skills = [] }: ClusterPlan, { listAwaitedSkills }: FollowInit): Promise<boolean> {
    const reported = this.#folder.readReports().flatMap((health) => health.skills ?? []);
    const own = new Set([...skills.map(({ name }) => name), ...reported]);
    return (await listAwaitedSkills()).some((skill) => own.has(skill));
  }

  #resubmit(plan: ClusterPlan, { renewLink }: FollowInit): Promise<ClusterPlan> {
    const order = this.#folder.readOrder();
    const next = { ...plan, resubmitted: (plan.resubmitted ?? 0) + 1 };
    return this.submit(next, order.cluster!.name, (invitation) => ({
      ...order,
      link: renewLink(order.link, invitation),
    }));
  }

  /** The nodes of the runs before the latest. */
  #selectRequeued(joined: readonly string[]): string[] {
    const earlier = this.#folder.listRuns().slice(0, -1);
    const dids = new Set(earlier.flatMap((run) => this.#folder.readReports(run)).map(({ did }) => did));
    return joined.filter((node) => dids.has(node));
  }

  async #findInvitation(id: string): Promise<ShownInvitation | undefined> {
    const all = await this.#init.operator<ShownInvitation[]>('GET /invitations');
    return all.find((invitation) => invitation.id === id);
  }

  async #listJoined(invitation: string): Promise<string[]> {
    return (await this.#findInvitation(invitation))?.uses.map(({ node }) => node) ?? [];
  }

  async #remove(nodes: readonly string[]): Promise<void> {
    const removals = nodes
      .filter((node) => !this.#removed.has(node))
      .map(async (node) => {
        await this.#init.operator('POST /members', { change: 'remove', node });
        this.#removed.add(node);
      });
    await Promise.all(removals);
  }
}
