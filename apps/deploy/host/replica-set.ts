/** This host's replicas of one deployment. It carries out what `plan-replicas.ts` decides. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Grant, signInstance } from '../../../protocol/identity/instance-proof.ts';
import type { Pass } from '../plan/pass.ts';
import type { Deployment, Release } from '../plan/plan.ts';
import { hasSeveralReplicas } from '../plan/plan.ts';
import type { BundleFolders } from './bundle-folders.ts';
import {
  findTarget,
  mergeVerdicts,
  planReplicas,
  type ReplicaAction,
  type RolloutFacts,
  shouldPrepare,
} from './plan-replicas.ts';
import { Replica, type ReplicaInit } from './replica.ts';
import { type DeploymentReport, type HostVerdicts, reasonLengthMax } from './reports.ts';

export interface ReplicaSetInit extends Pick<ReplicaInit, 'launch'> {
  readonly machine: string;
  readonly pass: Pass;
  readonly bundles: BundleFolders;
  /** Holds the home folders of the replicas. */
  readonly folder: string;
  listLacking(needs: Release['needs']): string[];
  log(line: string, version?: number): void;
  onProblem(problem: unknown): void;
}

type Verdicts = Pick<DeploymentReport, 'passed' | 'rejected' | 'probation'>;

export class ReplicaSet {
  readonly #init: ReplicaSetInit;
  readonly #replicas = new Set<Replica>();
  #needsRunOnce = false;
  #preparedVersion = 0;
  #grant: Grant | undefined;
  #lacks: string[] = [];
  /** This host's latest rejection, with the text of its error. */
  #rejection: Verdicts['rejected'][number] | undefined;
  verdicts: Verdicts;

  constructor(init: ReplicaSetInit, verdicts: Verdicts = { passed: [], rejected: [] }) {
    this.#init = init;
    this.verdicts = verdicts;
  }

  /** The hashes of the bundles that its replicas run. */
  get bundlesInUse(): string[] {
    return [...this.#replicas].map(({ release }) => release.bundle.sha256);
  }

  report(name: string, isDetailed = false): DeploymentReport {
    const own = isDetailed ? this.#rejection : undefined;
    return {
      name,
      replicas: [...this.#replicas].map((replica) => replica.report(isDetailed)),
      lacks: this.#lacks,
      passed: this.verdicts.passed,
      rejected: this.verdicts.rejected.map((rejection) =>
        rejection.version === own?.version ? own : rejection,
      ),
      probation: this.verdicts.probation,
    };
  }

  learn(deployment: Deployment, heard: readonly HostVerdicts[]): void {
    this.verdicts = mergeVerdicts(deployment, [this.verdicts, ...heard]);
    this.#lacks = this.#init.listLacking(findTarget({ deployment, verdicts: this.verdicts }).needs);
    for (const replica of this.#replicas) {
      if (this.verdicts.passed.includes(replica.release.version)) replica.endTrial();
    }

    if (deployment.grant === undefined || deployment.grant.serial === this.#grant?.serial) return;
    this.#grant = deployment.grant;
    for (const replica of this.#replicas) replica.renewProofs();
  }

  act(self: string, known: Omit<RolloutFacts, 'verdicts'>): void {
    const facts = { ...known, verdicts: this.verdicts };
    this.#needsRunOnce = facts.deployment.needsRunOnce === true && hasSeveralReplicas(facts.deployment);
    for (const action of planReplicas(self, facts)) this.#perform(action, facts.deployment);
    const { version, bundle } = findTarget(facts);
    if (version === this.#preparedVersion || !shouldPrepare(self, facts)) return;
    this.#preparedVersion = version;
    this.#init.bundles.open(bundle, (line) => this.#init.log(line, version)).catch(this.#init.onProblem);
  }

  retireAll(why: string): void {
    for (const replica of this.#replicas) this.#retire(replica, why);
    this.#preparedVersion = 0;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#replicas].map((replica) => replica.stop()));
  }

  #perform(action: ReplicaAction, deployment: Deployment): void {
    const { log } = this.#init;
    const find = (id: number) => [...this.#replicas].find((replica) => replica.id === id)!;
    switch (action.do) {
      case 'start':
        return this.#start(deployment.releases.find(({ version }) => version === action.version)!, {
          ...action,
          environment: deployment.environment,
          hasOwnGraph: deployment.hasOwnGraph,
        });
      case 'stop':
        return this.#retire(find(action.id), action.why);
      case 'keep':
        find(action.id).isSurge = false;
        return;
      case 'pass':
        log(`This version is accepted${action.probation ? ', on probation' : ''}.`, action.version);
        return this.learn(deployment, [
          { passed: [action.version], rejected: [], probation: action.probation },
        ]);
      case 'reject':
        return this.#reject(deployment, action.version, action.reason);
    }
  }

  #reject(deployment: Deployment, version: number, reason: string): void {
    const { log, machine } = this.#init;
    const describe = (text: string) => `On ${machine}: ${text}`.slice(0, reasonLengthMax).toWellFormed();
    const replica = [...this.#replicas].find(
      (replica) => replica.release.version === version && replica.report().problem,
    );
    const detail = replica?.report(true).problem ?? '';
    const detailed = reason.includes(detail) ? reason : `${reason} ${detail}`;

    log(`This version is rejected. ${detailed}`, version);
    this.#rejection = { version, reason: describe(detailed) };
    this.learn(deployment, [{ passed: [], rejected: [{ version, reason: describe(reason) }] }]);
  }

  #start(
    release: Release,
    {
      isSurge,
      isOnTrial,
      environment,
      hasOwnGraph,
    }: Pick<ReplicaInit, 'environment' | 'hasOwnGraph' | 'isSurge' | 'isOnTrial'>,
  ): void {
    const { pass, bundles, launch } = this.#init;
    const { version, bundle, secrets } = release;
    const log = (line: string) => this.#init.log(line, version);
    let id = 0;
    while (this.#replicas.values().some((replica) => replica.id === id)) id += 1;
    log(`Starting a replica${isOnTrial ? ', on trial' : ''}.`);
    this.#deleteOldHomes(version);
    this.#replicas.add(
      new Replica({
        id,
        release,
        isSurge,
        isOnTrial,
        environment,
        hasOwnGraph,
        launch,
        log,
        needsRunOnce: () => this.#needsRunOnce,
        readGuards: () => (this.verdicts.passed.includes(version) ? undefined : release.guards),
        home: this.#chooseHome(version),
        secrets: pass.did in secrets ? pass.open(secrets[pass.did]!) : {},
        issueProof: async (name, did) => this.#grant && signInstance(pass, this.#grant, name, did),
        install: (onLine) => bundles.open(bundle, onLine),
      }),
    );
  }

  /** A home that a stopped replica of this version has left comes first, so that its agents keep their keys. */
  #chooseHome(version: number): string {
    const { folder } = this.#init;
    const left = (existsSync(folder) ? readdirSync(folder) : []).filter((name) =>
      name.startsWith(`v${version}-`),
    );
    const fresh = Array.from({ length: this.#replicas.size + 1 }, (_, number) => `v${version}-${number}`);
    const inUse = [...this.#replicas].map(({ home }) => home);
    return [...left.sort(), ...fresh]
      .map((name) => join(folder, name))
      .find((home) => !inUse.includes(home))!;
  }

  /**
   * Deletes the home folders of replicas that were stopped with the service, and whose version was replaced
   * meanwhile.
   */
  #deleteOldHomes(version: number): void {
    const { folder } = this.#init;
    const inUse = [version, ...[...this.#replicas].map(({ release }) => release.version)];
    for (const name of existsSync(folder) ? readdirSync(folder) : []) {
      if (!inUse.some((version) => name.startsWith(`v${version}-`))) {
        rmSync(join(folder, name), { recursive: true, force: true });
      }
    }
  }

  #retire(replica: Replica, why: string): void {
    if (replica.report().state === 'stopping') return;
    this.#init.log(`Stopping a replica, because ${why}.`, replica.release.version);
    void replica
      .retire()
      .catch(this.#init.onProblem)
      .finally(() => this.#replicas.delete(replica));
  }
}
