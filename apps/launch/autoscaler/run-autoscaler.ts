/**
 * `ampmesh agent serve`: the autoscaler of one host. It publishes its running agents and free capacity, and starts or
 * stops its share.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { connectAgent, createAgentKey, openTopic } from '../../../client/connection/index.ts';
import { readAutoscalerKey, reasonOf } from '../../../client/internal.ts';
import { followAddress, type NodeAccess, relocateNode } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { digestIssuer, signGrant, signInstance } from '../../../protocol/identity/instance-proof.ts';
import { autoscalerPrefix } from '../../../protocol/own-marks.ts';
import type { KindPool } from './agent-pool.ts';
import { findCapacity, measureMachine } from './host-capacity.ts';
import { goneMs, type PoolStatus, planScaling, poolStatusSchema } from './plan-scaling.ts';
import type { ScalingFile } from './scaling-file.ts';
import { ServedFolder } from './served-folder.ts';
import { UnmetNeeds } from './unmet-requests.ts';

export interface AutoscalerInit {
  readonly folder: string;
  /** The nodes to connect to. The first is on this machine. */
  readonly nodes: readonly NodeAccess[];
  readonly signal: AbortSignal;
  readonly note: (line: string) => void;
  /** Set if specialists are proposed for the folder, which may then be empty. */
  readonly proposals?: { noteWork(name: string): void } | undefined;
}

const everyMs = { look: 200, read: 1_000, measure: 5_000, tell: 5_000 } as const;
/** How long each higher-ranked host gets to start an agent before the next host tries. */
const turnMs = 3_000;
const suppliersMax = 1_000;
const statusReportSchema = z.object({
  stocks: z.array(poolStatusSchema).max(1_000),
  owner: z.string().optional(),
});

export async function runAutoscaler({
  folder,
  nodes,
  signal,
  note,
  proposals,
}: AutoscalerInit): Promise<void> {
  const served: ServedFolder = new ServedFolder(folder, {
    nodes,
    note,
    onWork: proposals?.noteWork,
    issueProof: (name, did) => signInstance(owner, grant, name, did),
    hasCapacity: (file) => capacityFor(file).capacity > 0,
  });
  if (served.pools.length === 0 && proposals === undefined) {
    throw new AmpError(
      'AMP-1502',
      `${folder} contains no agent file (*.yaml). Run TypeScript and Python with "ampmesh agent dev".`,
    );
  }
  const capacityFor = (file: ScalingFile) =>
    findCapacity(
      machine,
      served.pools.flatMap((pool) => pool.reserved),
      file,
    );
  let machine = await measureMachine(nodes[0]!);
  const owner = await readAutoscalerKey();
  const agent = await connectAgent({
    nodes: nodes.map(followAddress),
    name: `${autoscalerPrefix}${nodes[0]!.name}`.slice(0, 64),
    key: await createAgentKey(),
    reachMs: 5_000,
    reconnectMs: Number.POSITIVE_INFINITY,
  });
  const grant = await signGrant(owner, {
    mesh: agent.mesh,
    environment: '',
    deployment: 'agent serve',
    serial: 0,
    issuers: [digestIssuer(owner.did)],
  });
  const lost = Promise.withResolvers<void>();
  agent.on('lost', lost.reject);
  agent.on('down', (reason) =>
    note(`Lost the connection to the node (${reason}). No agent starts here until it is back.`),
  );
  agent.on('up', () => {
    note('Attached again.');
    needs.catchUp().catch(onProblem);
  });
  const topic = openTopic(agent, 'ampmesh/supply/1');
  const others = new Map<string, { readonly atMs: number; readonly stocks: readonly PoolStatus[] }>();
  const queued = new WeakMap<KindPool, number>();
  const shortSinceMs = new WeakMap<KindPool, number>();
  // Wait for the other hosts' reports before starting anything.
  const actFromMs = new WeakMap(served.pools.map((pool) => [pool, Date.now() + everyMs.read]));
  let lastReport = { text: '', atMs: 0 };
  let lastProblem = '';

  topic.subscribe(({ from: supplier, content }) => {
    const report = statusReportSchema.safeParse(content).data;
    const stocks = report?.stocks.map((stock) => ({ ...stock, supplier }));
    if (stocks === undefined || (!others.has(supplier) && others.size >= suppliersMax)) return;
    if (!others.has(supplier)) lastReport.atMs = 0;

    const shared = stocks.find(({ name }) => served.pools.some(({ file }) => file.name === name));
    if (shared !== undefined && report?.owner !== owner.did && !others.has(supplier)) {
      note(
        `${shared.name} counts as a different agent on another machine. To make them one, give all machines this release and the same file agents/autoscaler.key.`,
      );
    }
    others.set(supplier, { atMs: Date.now(), stocks });
  });
  const listElsewhere = ({ file }: KindPool) =>
    [...others.values()].flatMap(({ stocks }) => stocks.filter(({ name }) => name === file.name));
  const needs = new UnmetNeeds({
    agent,
    findObstacle,
    onProblem,
    pools: () => served.pools,
    isElsewhere: (pool, what) => listElsewhere(pool).some((stock) => stock[what] > 0),
  });

  function onProblem(problem: unknown): void {
    if (reasonOf(problem) !== lastProblem && !signal.aborted) note(reasonOf(problem));
    lastProblem = reasonOf(problem);
  }

  function findObstacle(pool: KindPool): string | undefined {
    const { lacks } = capacityFor(pool.file);
    if (lacks.length > 0) return `this machine lacks ${lacks.join(' and ')}`;
    if (pool.serve.max === 0) return 'its `max` is 0';
    return pool.isBackingOff ? 'it has just crashed' : undefined;
  }

  function statusOf(pool: KindPool): PoolStatus {
    const capacity = findObstacle(pool) === undefined ? capacityFor(pool.file).capacity : 0;
    return { supplier: agent.did, name: pool.file.name, ...pool.count(), room: capacity };
  }

  function supply(pool: KindPool, nowMs: number): void {
    pool.look();
    const { place, stop } = planScaling({
      self: agent.did,
      stocks: [statusOf(pool), ...listElsewhere(pool)],
      serve: pool.serve,
      isNeeded: needs.isNeeded(pool) || pool.isShort,
      queued: queued.get(pool) ?? 0,
    });
    const sinceMs = shortSinceMs.get(pool) ?? nowMs;
    shortSinceMs.delete(pool);
    if (stop !== undefined) pool.stopOne(stop);
    if (place === undefined) return;
    if (nowMs - sinceMs >= place * turnMs) pool.start();
    else shortSinceMs.set(pool, sinceMs);
  }

  function look(): void {
    const nowMs = Date.now();
    if (!agent.isUp) return;
    for (const [supplier, { atMs }] of others) if (nowMs - atMs > goneMs) others.delete(supplier);
    for (const pool of served.pools) {
      // A file that is copied to all machines at once is read by each at another moment.
      if (!actFromMs.has(pool)) actFromMs.set(pool, nowMs + 2 * everyMs.read);
      if (nowMs >= actFromMs.get(pool)!) supply(pool, nowMs);
    }
    needs.look();
    const stocks = served.pools.map(statusOf);
    const text = JSON.stringify(stocks);
    if (text === lastReport.text && nowMs - lastReport.atMs < everyMs.tell) return;
    lastReport = { text, atMs: nowMs };
    topic.publish({ stocks, owner: owner.did }).catch(onProblem);
  }

  async function readQueues(): Promise<void> {
    for (const pool of served.pools) {
      const stats = pool.file.queue === undefined ? undefined : await agent.queue(pool.file.queue).stats();
      queued.set(pool, stats === undefined || stats.settings.isPaused ? 0 : stats.waiting - stats.delayed);
    }
  }

  let isRunning = true;
  async function repeat(ms: number, action: () => unknown): Promise<void> {
    for (; isRunning && !signal.aborted; await sleep(ms, undefined, { ref: ms === everyMs.look })) {
      await Promise.resolve().then(action).catch(onProblem);
    }
  }

  try {
    for (const pool of served.pools) {
      note(
        `${pool.file.name}: ${findObstacle(pool) ?? `can start here; ${pool.serve.min} to ${pool.serve.max} in the mesh`}`,
      );
    }
    needs.catchUp().catch(onProblem);
    await Promise.race([
      lost.promise,
      repeat(everyMs.look, look),
      repeat(everyMs.read, () => served.read()),
      repeat(everyMs.read, readQueues),
      repeat(everyMs.measure, async () => {
        if (agent.isUp) machine = await measureMachine(relocateNode(nodes[0]!));
      }),
    ]);
  } finally {
    isRunning = false;
    topic.publish({ stocks: [] }).catch(onProblem);
    await Promise.all(served.pools.map((pool) => pool.stop()));
    agent.close();
  }
}
