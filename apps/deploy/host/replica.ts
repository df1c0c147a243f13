/** One replica on this host, from the installation of its bundle to the end of its last call. */

import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { maskSecrets } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { IssueProof } from '../../launch/host/supervised-host.ts';
import type { Secrets } from '../plan/pass.ts';
import type { Guards, Release } from '../plan/plan.ts';
import { type ReplicaReport, reasonLengthMax } from './reports.ts';

export interface ReplicaLaunch {
  /** The installed bundle. */
  readonly folder: string;
  readonly entries: readonly string[];
  /** The replica's own `AMPMESH_HOME`, which holds its agents' keys. */
  readonly home: string;
  readonly secrets: Secrets;
  readonly audience?: readonly string[] | undefined;
  readonly isOnTrial: boolean;
  readonly version?: number | undefined;
  readonly issueProof?: IssueProof | undefined;
  readonly environment?: string | undefined;
  readonly hasOwnGraph?: boolean | undefined;
  /** Asked at each start of a process, because the number of replicas can change. */
  readonly needsRunOnce?: (() => boolean) | undefined;
  /** Asked at each start of a process. A version that has passed its trial has none. */
  readonly readGuards?: (() => Guards | undefined) | undefined;
  readonly log: (line: string) => void;
}

export interface ReplicaHealth extends Omit<ReplicaReport, 'id' | 'version' | 'isSurge' | 'runningMs'> {
  /** The problem with the text of its error. */
  readonly detail?: string | undefined;
}

/** The processes of a replica, which their supervisor restarts. */
export interface ReplicaProcess {
  readonly health: ReplicaHealth;
  endTrial(): void;
  renewProofs(): void;
  /** Resolves when the replica has ended its calls. The replica gets no new calls. */
  drain(): Promise<void>;
  stop(): Promise<void>;
}

export interface ReplicaInit extends Omit<ReplicaLaunch, 'folder' | 'entries'> {
  readonly id: number;
  readonly release: Release;
  readonly isSurge: boolean;
  install(log: (line: string) => void): Promise<string>;
  launch(launch: ReplicaLaunch): ReplicaProcess;
}

/** A registry that is down may return. */
const installAgainMs = 60_000;

export class Replica {
  readonly id: number;
  readonly release: Release;
  readonly #init: ReplicaInit;
  readonly #stopping = new AbortController();
  isSurge: boolean;
  #isOnTrial: boolean;
  #process: ReplicaProcess | undefined;
  #installProblem: string | undefined;
  #readyAtMs: number | undefined;

  constructor(init: ReplicaInit) {
    this.id = init.id;
    this.release = init.release;
    this.#init = init;
    this.isSurge = init.isSurge;
    this.#isOnTrial = init.isOnTrial;
    void this.#start();
  }

  get home(): string {
    return this.#init.home;
  }

  /** @param isDetailed with the text of its error, which is only for the deployer and the hosts */
  report(isDetailed = false): ReplicaReport {
    const { problem: summary, detail, state, ...counts } = this.#process?.health ?? this.#readInstallHealth();
    const problem = isDetailed ? (detail ?? summary) : summary;
    this.#readyAtMs = state === 'running' ? (this.#readyAtMs ?? performance.now()) : undefined;
    return {
      id: this.id,
      version: this.release.version,
      isSurge: this.isSurge,
      ...counts,
      state: this.#stopping.signal.aborted ? 'stopping' : state,
      runningMs: Math.max(0, Math.round(performance.now() - (this.#readyAtMs ?? Infinity))),
      problem: problem && maskSecrets(problem, this.#init.secrets).slice(0, reasonLengthMax).toWellFormed(),
    };
  }

  renewProofs(): void {
    this.#process?.renewProofs();
  }

  endTrial(): void {
    if (this.#isOnTrial) this.#process?.endTrial();
    this.#isOnTrial = false;
  }

  /** Lets the replica end its calls, however long they take, and deletes its home folder. */
  async retire(): Promise<void> {
    this.#stopping.abort();
    await this.#process?.drain();
    await this.#process?.stop();
    await rm(this.#init.home, { recursive: true, force: true });
  }

  /** Stops the replica within seconds. Its home folder is kept for the next start of the service. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#process?.stop();
  }

  #readInstallHealth(): ReplicaHealth {
    const counts = { crashCount: 0, open: 0, done: 0, failed: 0 };
    if (this.#installProblem === undefined) return { ...counts, state: 'installing' };
    return {
      ...counts,
      state: 'failing',
      problem: 'Its installation has failed.',
      detail: this.#installProblem,
    };
  }

  async #start(): Promise<void> {
    const { install, launch, home, secrets, issueProof, environment, hasOwnGraph } = this.#init;
    const { signal } = this.#stopping;
    const log = (line: string) => this.#init.log(maskSecrets(line, secrets));
    while (!signal.aborted) {
      try {
        const folder = await install(log);
        const { entries, audience } = this.release;
        if (!signal.aborted) {
          this.#process = launch({
            folder,
            entries,
            audience,
            home,
            secrets,
            issueProof,
            environment,
            hasOwnGraph,
            needsRunOnce: this.#init.needsRunOnce,
            readGuards: this.#init.readGuards,
            log,
            isOnTrial: this.#isOnTrial,
            version: this.release.version,
          });
        }
        return;
      } catch (error) {
        if (signal.aborted) return;
        this.#installProblem = error instanceof AmpError ? error.what : String(error);
        log(this.#installProblem);
        // An abort ends the loop.
        await sleep(installAgainMs, undefined, { signal }).catch(() => undefined);
      }
    }
  }
}
