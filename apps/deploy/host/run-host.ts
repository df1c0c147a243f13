/** One machine as a host of one deployer: follows its plan, publishes a report, and runs its share of the replicas. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectAgent, createAgentKey, readAgentKey } from '../../../client/connection/index.ts';
import { reasonOf } from '../../../client/internal.ts';
import { followAddress, type NodeAccess, relocateNode, writePrivateFile } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { labelsCapability } from '../../../protocol/machines/index.ts';
import { deployHostPrefix } from '../../../protocol/own-marks.ts';
import { readSmallFile } from '../../host/fetch-file.ts';
import { findCapacity, listLacking, measureMachine } from '../../launch/autoscaler/host-capacity.ts';
import { goneMs } from '../../launch/autoscaler/plan-scaling.ts';
import type { Confine } from '../bundle/install.ts';
import { createProof, openPass, type PassLink } from '../plan/pass.ts';
import { checkPlan, createEmptyPlan, listAdmitted, listDeployments } from '../plan/plan.ts';
import { PlanReader } from '../plan/plan-log.ts';
import { BundleFolders } from './bundle-folders.ts';
import { viewHost } from './plan-replicas.ts';
import type { ReplicaInit } from './replica.ts';
import { serveLogs } from './replica-logs.ts';
import { ReplicaSet } from './replica-set.ts';
import { serveDetails } from './report-details.ts';
import { type HostReport, limitRows, watchHosts } from './reports.ts';

export interface HostInit extends Pick<ReplicaInit, 'launch'> {
  readonly link: PassLink;
  /** Holds everything that this deployer has put on the machine. */
  readonly folder: string;
  readonly node: NodeAccess;
  readonly signal: AbortSignal;
  /** Confines the install scripts of the bundle in this folder. Absent if deployed code runs unconfined. */
  readonly confine?: ((bundle: string) => Confine) | undefined;
  log(line: string): void;
  /** Called when the report or the host's own problem changes. */
  onChange(report: HostReport, notice: string | undefined): void;
}

/** The log is polled rarely, in case the notice of a change was missed. */
const everyMs = {
  look: 200,
  report: 5_000,
  rollCall: 500,
  measure: 30_000,
  readLog: 60_000,
  retryLog: 2_000,
};
/** Until the other hosts have reported, their replicas would seem to be missing. */
const listenMs = { afterAbsence: everyMs.report + 1_000, afterRollCall: 1_500 };
/** The resources that a replica is assumed to need. They only serve to exclude hosts that are full. */
const replicaNeeds = { serve: { cpu: 0, memory: 128 }, needs: undefined };

/** Runs until `signal` aborts. Without the log, it follows the plan that it has stored. */
export async function runHost({
  link,
  folder,
  node,
  signal,
  launch,
  confine,
  log,
  onChange,
}: HostInit): Promise<void> {
  const { deployer } = link;
  const keyFile = join(folder, 'host.key');
  const stateFile = join(folder, 'state.json');
  if (!existsSync(keyFile)) writePrivateFile(keyFile, await (await createAgentKey()).export());
  const saved: { signed?: unknown; verdicts?: Record<string, ReplicaSet['verdicts']> } = existsSync(stateFile)
    ? JSON.parse(readFileSync(stateFile, 'utf8'))
    : {};
  let machine = await measureMachine(node);
  const agent = await connectAgent({
    nodes: [followAddress(node)],
    name: `${deployHostPrefix}${node.name}`.slice(0, 64),
    key: await readAgentKey(readFileSync(keyFile, 'utf8')),
    reachMs: 10_000,
    reconnectMs: Number.POSITIVE_INFINITY,
  });
  const pass = openPass(link.seed);
  const proof = await createProof(pass, agent.mesh, agent.did);
  const stored = checkPlan(saved.signed, { mesh: agent.mesh, deployer, serialMin: link.serial });
  let plan = typeof stored === 'string' ? createEmptyPlan(agent.mesh, deployer) : stored;
  let { signed } = saved;
  const sets = new Map<string, ReplicaSet>();
  const now = () => performance.now();
  const times = { plan: now(), look: now(), actFrom: 0, read: -Infinity, report: -Infinity };
  const last = { saved: '', published: '', shown: '', problem: '', bundles: '', labels: '' };
  let isLogWanted = true;
  let isReportWanted = true;
  let isRollCallWanted = true;
  let notice: string | undefined;

  const bundles = new BundleFolders(
    join(folder, 'bundles'),
    ({ sha256, bytes }) => readSmallFile(agent, { sha256, from: deployer }, bytes),
    confine,
  );
  const listReaders = (name: string) => [
    deployer,
    ...plan.deployments
      .filter((deployment) => deployment.name === name)
      .flatMap((deployment) => listAdmitted(plan, deployment)),
  ];
  const record = serveLogs(agent, listReaders);
  serveDetails(agent, () => report(true).deployments, listReaders);
  const reader = new PlanReader(agent, {
    deployer,
    serialMin: Math.max(link.serial, plan.serial),
    timeoutMs: 0,
    onRefused: (reason) => log(`A plan in the log is refused, because ${reason}.`),
  });
  const watch = watchHosts(agent, ({ isRollCall, changed, report }) => {
    const news = changed ?? report;
    isReportWanted ||= isRollCall === true;
    isLogWanted ||= news?.deployer === deployer && news.serial > plan.serial;
  });
  const lost = Promise.withResolvers<void>();
  agent.on('lost', lost.reject);
  const { agentUrl } = relocateNode(node);
  agent.on('up', () => {
    if (relocateNode(node).agentUrl !== agentUrl) {
      lost.reject(new Error('The node has another port now, so the replicas restart.'));
    }
    isLogWanted = true;
    listen(listenMs.afterAbsence);
  });

  function listen(ms: number): void {
    times.actFrom = Math.max(times.actFrom, now() + ms);
    isRollCallWanted = true;
  }

  function onProblem(problem: unknown): void {
    if (reasonOf(problem) !== last.problem && !signal.aborted) log(reasonOf(problem));
    last.problem = reasonOf(problem);
  }

  function listPeers(passes: readonly string[]): HostReport[] {
    // A host that cannot read the plan would never start its share.
    const isFollowing = ({ serial }: HostReport) => serial >= plan.serial || now() - times.plan < goneMs;
    return watch
      .list()
      .filter(
        (hostReport) =>
          hostReport.deployer === deployer &&
          passes.includes(hostReport.proof.did) &&
          isFollowing(hostReport),
      );
  }

  function report(isDetailed = false): HostReport {
    const deployments = [...sets].map(([name, set]) => set.report(name, isDetailed));
    const reserved = deployments.flatMap(({ replicas }) => replicas.map(() => replicaNeeds));
    return {
      host: agent.did,
      deployer,
      proof,
      machine: node.name.slice(0, 64),
      serial: plan.serial,
      deployments,
      room: findCapacity(machine, reserved, replicaNeeds).capacity,
      isConfined: confine !== undefined,
      hostCount: 1 + listPeers(plan.passes.map(({ did }) => did)).length,
    };
  }

  function openSet(name: string): ReplicaSet {
    function logLine(line: string, version?: number): void {
      record(name, line, version);
      log(`${name} v${version}: ${line}`);
    }
    const init = { machine: node.name, pass, bundles, launch, onProblem, log: logLine };
    const verdicts = Object.hasOwn(saved.verdicts ?? {}, name) ? saved.verdicts![name] : undefined;
    if (!sets.has(name)) {
      sets.set(
        name,
        new ReplicaSet(
          {
            ...init,
            folder: join(folder, 'replicas', name),
            listLacking: (needs) => listLacking(machine, needs),
          },
          verdicts,
        ),
      );
    }
    return sets.get(name)!;
  }

  async function readLog(): Promise<void> {
    const readEveryMs = isLogWanted ? 0 : everyMs.readLog;
    if (now() - times.read < readEveryMs || !agent.isUp) return;
    times.read = now();
    isLogWanted = false;
    const found = await reader.read().catch((error: unknown) => {
      isLogWanted = true;
      notice = `It cannot read the deployer's plan, and follows the last one. ${error instanceof AmpError ? error.what : error}`;
      return 'failed' as const;
    });
    if (found !== 'failed') notice = undefined;
    // A false notice of a change must not make the host ask without a pause.
    if (found === 'failed' || found === undefined) return sleep(everyMs.retryLog, undefined, { ref: false });
    if (sets.size === 0) listen(listenMs.afterRollCall);
    ({ plan, signed } = found);
    times.plan = now();
  }

  /**
   * The node adds the name and the labels of the pass to its machine's name and labels. The record does not leave
   * the node.
   */
  function announceLabels(): void {
    const own = plan.passes.find(({ did }) => did === pass.did);
    const summary = own === undefined ? '' : [own.name, ...own.labels].join();
    if (summary === last.labels) return;

    last.labels = summary;
    if (own === undefined) {
      agent.withdraw(labelsCapability);
    } else {
      agent.announce({
        capability: labelsCapability,
        text: 'Labels',
        tags: own.labels,
        guarantees: [own.name],
        audience: [agent.did],
      });
    }
  }

  function reconcile(): void {
    // This process was suspended, as on a laptop, or its node is away.
    if (now() - times.look > everyMs.report || !agent.isUp) listen(listenMs.afterAbsence);
    times.look = now();
    announceLabels();
    const ownDeployments = listDeployments(plan).filter((deployment) =>
      listAdmitted(plan, deployment).includes(pass.did),
    );
    for (const [name, set] of sets) {
      if (ownDeployments.some((deployment) => deployment.name === name)) continue;
      set.retireAll('the plan has none for this host');
      if (set.bundlesInUse.length === 0) sets.delete(name);
    }
    const known = ownDeployments.map((deployment) => {
      const set = openSet(deployment.name);
      const peers = listPeers(listAdmitted(plan, deployment));
      set.learn(
        deployment,
        peers.flatMap(({ deployments }) => deployments.filter(({ name }) => name === deployment.name)),
      );
      return { deployment, set, peers };
    });
    // The serial is on disk before its plan runs, so that a restart cannot be used for a replay.
    const state = {
      signed,
      verdicts: Object.fromEntries([...sets].map(([name, set]) => [name, set.verdicts])),
    };
    const summary = JSON.stringify([plan.serial, state.verdicts]);
    if (summary !== last.saved) writePrivateFile(stateFile, JSON.stringify(state));
    last.saved = summary;
    for (const { deployment, set, peers } of now() < times.actFrom ? [] : known) {
      set.act(agent.did, {
        deployment,
        hosts: [report(), ...peers].map((hostReport) => viewHost(hostReport, deployment.name)),
      });
    }
    const wanted = [
      ...ownDeployments.flatMap(({ releases }) => releases.map(({ bundle }) => bundle.sha256)),
      ...[...sets.values()].flatMap((set) => set.bundlesInUse),
    ];
    if (wanted.join() !== last.bundles) bundles.keepOnly(new Set(wanted)).catch(onProblem);
    last.bundles = wanted.join();
  }

  function publish(): void {
    const whole = report();
    const own = { ...whole, deployments: limitRows(whole.deployments) };
    const text = JSON.stringify(own, (key, value) => (unsteadyFields.has(key) ? undefined : value));
    const isDismissed = plan.serial > 0 && !plan.passes.some(({ did }) => did === pass.did);
    const shown = isDismissed ? 'The deployer has dismissed this host, so it runs nothing.' : notice;
    if (`${text}${shown}` !== last.shown) onChange(report(true), shown);
    last.shown = `${text}${shown}`;
    // Without a deployment, nobody needs a heartbeat.
    let pauseMs = Infinity;
    if (isReportWanted) pauseMs = everyMs.rollCall;
    else if (sets.size > 0) pauseMs = everyMs.report;

    const isRecentlyReported = () =>
      text === last.published && !isRollCallWanted && now() - times.report < pauseMs;
    if (!agent.isUp || isRecentlyReported()) return;
    watch.publish({ report: own, isRollCall: isRollCallWanted }).catch(onProblem);
    last.published = text;
    times.report = now();
    isReportWanted = false;
    isRollCallWanted = false;
  }

  let isRunning = true;
  async function repeat(ms: number, action: () => unknown): Promise<void> {
    for (; isRunning && !signal.aborted; await sleep(ms, undefined, { ref: ms === everyMs.look })) {
      await Promise.resolve().then(action).catch(onProblem);
    }
  }

  try {
    if (link.mesh !== agent.mesh) {
      throw new AmpError('AMP-1502', 'This deployer was allowed for another mesh.');
    }
    listen(listenMs.afterAbsence);
    await Promise.race([
      lost.promise,
      repeat(everyMs.look, reconcile),
      repeat(everyMs.look, publish),
      repeat(everyMs.look, readLog),
      repeat(everyMs.measure, async () => {
        if (agent.isUp) machine = await measureMachine(relocateNode(node));
      }),
    ]);
  } finally {
    isRunning = false;
    watch.publish({ report: { ...report(), deployments: [], isLeaving: true } }).catch(onProblem);
    await Promise.all([bundles.close(), ...[...sets.values()].map((set) => set.stop())]);
    await agent.flush();
    agent.close();
  }
}

/** These fields change all the time, and travel with the next heartbeat. */
const unsteadyFields = new Set([
  'runningMs',
  'open',
  'done',
  'failed',
  'hostCount',
  'problem',
  'skills',
  'llm',
]);
