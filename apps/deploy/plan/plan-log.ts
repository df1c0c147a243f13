/** Stores plans in the replicated log, as tasks that no worker takes. The keepers also store each task's bundles. */

import { randomUUID } from 'node:crypto';
import type { Agent, AgentKey } from '../../../client/connection/index.ts';
import { QueueLink } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { describeProof } from '../../../protocol/identity/instance-proof.ts';
import { deploymentsQueue } from '../../../protocol/queue/requests.ts';
import type { TaskRecord, TaskShown } from '../../../protocol/queue/task-record.ts';
import { renewGrants, sealSecrets } from './change-plan.ts';
import { deriveSecret } from './pass.ts';
import { checkPlan, createEmptyPlan, type Plan, planLimits, signPlan } from './plan.ts';

export interface StoredPlan {
  readonly plan: Plan;
  /** The plan with its signature. */
  readonly signed: unknown;
}

const attemptsMax = 5;
const publishMs = 30_000;

/** Reads the plans of one deployer. It fetches each task once, so repeated reads cost one request. */
export class PlanReader {
  readonly #link: QueueLink;
  readonly #terms: { readonly mesh: string; readonly deployer: string; serialMin: number };
  readonly #onRefused: (reason: string) => void;
  /** The ids of the deployer's tasks at the last read. */
  ids: readonly string[] = [];

  constructor(
    agent: Agent,
    { deployer, serialMin = 0, timeoutMs = publishMs, onRefused = () => undefined }: ReaderInit,
  ) {
    this.#link = new QueueLink(agent, deploymentsQueue, { timeoutMs });
    this.#terms = { mesh: agent.mesh, deployer, serialMin };
    this.#onRefused = onRefused;
  }

  /** Returns the newest valid plan among the tasks that are new since the last read. @throws AmpError AMP-2001 */
  async read(): Promise<StoredPlan | undefined> {
    const tasks = await Array.fromAsync(this.#link.page<TaskRecord>('list', { state: 'waiting' }));
    const ids = tasks.filter(({ owner }) => owner === this.#terms.deployer).map(({ id }) => id);
    let newest: StoredPlan | undefined;
    for (const id of ids.filter((id) => !this.ids.includes(id))) {
      const { input } = (await this.#link.call<TaskShown>('show', { id })).items[0]!;
      const signed =
        (input.long?.bytes ?? 0) > planLimits.bytesMax ? undefined : await this.#link.unpack(input);
      const plan = checkPlan(signed, this.#terms);
      if (typeof plan === 'string') this.#onRefused(plan);
      else {
        newest = { plan, signed };
        this.#terms.serialMin = plan.serial;
      }
    }
    this.ids = ids;
    return newest;
  }
}

interface ReaderInit {
  readonly deployer: string;
  readonly serialMin?: number;
  readonly timeoutMs?: number;
  readonly onRefused?: (reason: string) => void;
}

/**
 * Lets `change` edit the deployer's plan, and stores it with its bundles. If another command changes the plan meanwhile,
 * `change` runs again on that command's result. An unchanged plan is not stored.
 * @throws AmpError AMP-2001 without a majority of the keepers
 */
export async function changePlan(
  agent: Agent,
  key: AgentKey,
  change: (plan: Plan) => void | Promise<void>,
  timeoutMs = publishMs,
): Promise<Plan> {
  const link = new QueueLink(agent, deploymentsQueue, { owner: key, timeoutMs });
  let lostAt: number | undefined;
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const reader = new PlanReader(agent, { deployer: key.did, timeoutMs });
    const stored = await reader.read();
    // An empty plan in its place would stop every deployment.
    if (stored === undefined && reader.ids.length > 0) {
      throw new AmpError(
        'AMP-1502',
        'Your stored plan cannot be read, so nothing was changed. Has a newer release of ampmesh written it?',
      );
    }
    const before = stored?.plan ?? createEmptyPlan(agent.mesh, key.did);
    const plan = structuredClone(before);
    await change(plan);
    await sealSecrets(plan, key);
    await renewGrants(plan, key);
    if (JSON.stringify(plan) === JSON.stringify(before)) return plan;
    // With the time, hosts accept the next plan even if the log was restored from a backup.
    plan.serial = Math.max(before.serial + 1, Date.now());
    // All successors of a plan have one id, so only one is stored. Nobody else can compute that id, and take it first.
    const id = lostAt === before.serial ? randomUUID() : await deriveSecret(key, `after ${before.serial}`);
    const bundles = plan.deployments.flatMap(({ name, releases }) =>
      releases.map(({ bundle }) => ({ ...bundle, name, mediaType: 'application/gzip' })),
    );
    const label = randomUUID();
    await link.call('add', {
      tasks: [{ id, label, ...(await link.pack(await signPlan(plan, key), bundles)) }],
    });
    lostAt = before.serial;
    if ((await link.call<TaskShown>('show', { id })).items[0]!.label !== label) continue;
    announceDismissals(agent, before, plan);
    for (const old of reader.ids) await link.call('cancel', { id: old });
    return plan;
  }
  throw new AmpError('AMP-1505', 'Other commands keep changing your deployments, so nothing was changed.');
}

/** Replicas spread a new grant too, but none may be left. */
function announceDismissals(agent: Agent, before: Plan, after: Plan): void {
  for (const { name, grant } of after.deployments) {
    const { issuers = [] } = before.deployments.find((deployment) => deployment.name === name)?.grant ?? {};
    if (grant !== undefined && issuers.some((issuer) => !grant.issuers.includes(issuer))) {
      agent.announce(describeProof({ grant }));
    }
  }
}
