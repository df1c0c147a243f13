/** The pool of local agent processes for one agent file. It handles restarts and the canary trial of a new version. */
import { dirname } from 'node:path';
import type { NodeAccess } from '../../../node/internal.ts';
import { describeHost } from '../host/host-process.ts';
import { type IssueProof, SupervisedHost } from '../host/supervised-host.ts';
import { judgeVersion, type VersionTally } from './plan-scaling.ts';
import type { ScalingFile } from './scaling-file.ts';

export interface KindPoolInit {
  readonly nodes: readonly NodeAccess[];
  readonly note: (line: string) => void;
  /** Called when the active version or the rolled-back version changes. */
  readonly onVersion: () => void;
  readonly onWork?: ((name: string) => void) | undefined;
  /** Makes the agents instances of one identity. */
  readonly issueProof?: IssueProof;
  readonly hasCapacity: (file: ScalingFile) => boolean;
}

interface Version extends VersionTally {
  readonly file: ScalingFile;
  crashCount: number;
  startAtMs: number;
  hasFreedCapacity?: boolean;
}

interface Instance {
  readonly version: Version;
  readonly host: SupervisedHost;
  /** The agent's name, set once it has joined. */
  name?: string;
  open: number;
  activeAtMs: number;
  isDraining: boolean;
}

/** The running work of an agent that stops may take as long as it needs. Timers allow about 24 days. */
const drainMs = 7 * 86_400_000;
const restartMs = { first: 1_000, max: 60_000 } as const;

export class KindPool {
  readonly #init: KindPoolInit;
  readonly #instances = new Set<Instance>();
  #inUse: Version;
  #onTrial: Version | undefined;
  /**
   * The last activity of the pool's last agent, if that agent crashed. The agent is restarted unless it would have
   * been stopped as idle by now.
   */
  #crashedAtMs: number | undefined;
  /** The version that was rolled back; it is not tried again. */
  refused: string | undefined;

  constructor(file: ScalingFile, init: KindPoolInit) {
    this.#init = init;
    this.#inUse = versionOf(file);
  }

  get file(): ScalingFile {
    return this.#inUse.file;
  }

  /** The newest scaling settings. They apply immediately, even while their version is on trial. */
  get serve(): ScalingFile['serve'] {
    return (this.#onTrial ?? this.#inUse).file.serve;
  }

  get reserved(): readonly ScalingFile[] {
    return [...this.#instances].map(({ version }) => version.file);
  }

  get isBackingOff(): boolean {
    return Date.now() < (this.#onTrial ?? this.#inUse).startAtMs || Date.now() < this.#inUse.startAtMs;
  }

  get isReady(): boolean {
    return this.#serving.some(({ name }) => name !== undefined);
  }

  /** Whether a crashed agent still has to be replaced. */
  get isShort(): boolean {
    return this.#crashedAtMs !== undefined && !this.#isLongAgo(this.#crashedAtMs);
  }

  hasSpokenSince(atMs: number): boolean {
    return this.#serving.some(({ activeAtMs }) => activeAtMs > atMs);
  }

  count() {
    const open = [...this.#instances].reduce((sum, instance) => sum + instance.open, 0);
    return { running: this.#serving.length, idle: this.#listIdle().length, open };
  }

  /** Applies the current content of the agent file. A changed version starts a canary trial. */
  update(file: ScalingFile): void {
    if (file.version === this.#onTrial?.file.version) return;
    this.#onTrial = [this.file.version, this.refused].includes(file.version) ? undefined : versionOf(file);
    if (this.#onTrial !== undefined) {
      this.#init.note(`version ${file.version} is on trial for ${file.serve.trial} tasks`);
    }
    this.#tellShares();
  }

  /** Evaluates the trial version, and keeps one agent of it running next to the current version. */
  look(): void {
    this.#judge();
    const trial = this.#onTrial;
    for (const instance of this.#instances) {
      if (instance.version !== this.#inUse && instance.version !== trial) {
        this.#drain(instance, 'its version is not in use');
      }
    }
    if (
      trial === undefined ||
      !this.isReady ||
      this.#listOf(trial).length > 0 ||
      Date.now() < trial.startAtMs
    ) {
      return;
    }
    // If the host has no capacity for a second agent, the new version replaces the old one for its trial.
    if (this.#init.hasCapacity(trial.file)) this.#spawn(trial);
    else if (!trial.hasFreedCapacity) {
      trial.hasFreedCapacity = true;
      this.#drain(this.#serving[0]!, 'to free capacity for the trial');
    }
  }

  start(): void {
    const trial = this.#onTrial;
    const isTrialNext =
      trial !== undefined && this.#listOf(trial).length === 0 && this.#init.hasCapacity(trial.file);
    this.#spawn(isTrialNext ? trial : this.#inUse, this.#crashedAtMs);
    this.#crashedAtMs = undefined;
  }

  stopOne(which: 'idle' | 'any'): void {
    const chosen = this.#listIdle()[0] ?? (which === 'any' ? this.#serving.at(-1) : undefined);
    if (chosen !== undefined) {
      this.#drain(chosen, which === 'idle' ? 'idle' : 'more agents than `max` are running in the mesh');
    }
  }

  offer(to: string, parent: string): void {
    this.#serving.find(({ name }) => name !== undefined)?.host.send({ offer: { to, parent } });
  }

  /** Each agent finishes its running work first. If this process is killed meanwhile, they end at once. */
  async stop(): Promise<void> {
    await Promise.all(
      [...this.#instances].map((instance) => {
        instance.isDraining = true;
        return instance.host.process.stop(drainMs).then(() => this.#instances.delete(instance));
      }),
    );
  }

  /** The instances that count towards the limits. A trial instance counts only if it is the only one. */
  get #serving(): readonly Instance[] {
    const inUse = this.#listOf(this.#inUse);
    return inUse.length > 0 ? inUse : this.#listOf(this.#onTrial);
  }

  #listOf(version: Version | undefined): readonly Instance[] {
    return [...this.#instances].filter((instance) => instance.version === version && !instance.isDraining);
  }

  #listIdle(): readonly Instance[] {
    return this.#serving.filter(
      (instance) =>
        instance.name !== undefined && instance.open === 0 && this.#isLongAgo(instance.activeAtMs),
    );
  }

  #isLongAgo(atMs: number): boolean {
    return Date.now() - atMs > this.serve.idle * 1_000;
  }

  #judge(): void {
    const old = this.#inUse;
    const trial = this.#onTrial;
    if (trial === undefined) return;
    // Do not roll back to a version that never worked.
    const verdict =
      old.done === 0 && old.failed > 0 ? 'good' : judgeVersion(old, trial, trial.file.serve.trial);
    if (verdict === undefined) return;
    const told = ({ done, failed }: Version) => `${failed} of ${done + failed}`;
    const end = verdict === 'good' ? 'is rolled out' : 'is rolled back';
    this.#init.note(
      `version ${trial.file.version} ${end}: it failed ${told(trial)} tasks, and the previous version failed ${told(old)}`,
    );
    if (verdict === 'good') this.#inUse = trial;
    else this.refused = trial.file.version;
    this.#onTrial = undefined;
    this.#tellShares();
    this.#init.onVersion();
  }

  #shareOf(version: Version): number {
    const isTrial = version === this.#onTrial;
    const hasRival = this.#listOf(isTrial ? this.#inUse : this.#onTrial).some(
      ({ name }) => name !== undefined,
    );
    if (!hasRival) return 1;
    return isTrial ? this.serve.share : 1 - this.serve.share;
  }

  #tellShares(): void {
    for (const instance of [...this.#listOf(this.#inUse), ...this.#listOf(this.#onTrial)]) {
      if (instance.host.isStarted) instance.host.send({ share: this.#shareOf(instance.version) });
    }
  }

  #drain(instance: Instance, why: string): void {
    if (instance.isDraining) return;
    instance.isDraining = true;
    this.#init.note(`stops ${instance.name ?? 'the one that is starting'}: ${why}`);
    void instance.host.retire(drainMs).then(() => this.#instances.delete(instance));
    this.#tellShares();
  }

  #spawn(version: Version, activeAtMs = Date.now()): void {
    const { file } = version;
    const { nodes, note } = this.#init;
    note(`starts an agent of version ${file.version}`);

    const startedAtMs = Date.now();
    let share = 1;
    const host: SupervisedHost = new SupervisedHost({
      launch: () => describeHost(undefined, { cwd: dirname(file.path), env: process.env }),
      load: () => ({ load: [file.path], texts: { [file.path]: file.text } }),
      start: () => {
        share = this.#shareOf(version);
        return { nodes, share };
      },
      // Another machine may be better placed for the next start.
      runsOnce: true,
      issueProof: this.#init.issueProof,
      log: (line) => note(line.replace(`${file.name}: `, '')),
      onStarted: ([name]) => {
        instance.name = name!;
        instance.activeAtMs = Date.now();
        note(`started ${name}, version ${file.version}, as process ${host.process.pid}`);
        if (this.#onTrial !== undefined || share < 1) this.#tellShares();
      },
      onCounts: ({ open, done, failed }, before, isActive) => {
        if (done > before.done) this.#init.onWork?.(version.file.name);
        if (isActive) instance.activeAtMs = Date.now();
        instance.open = open;
        version.done += done - before.done;
        version.failed += failed - before.failed;
      },
      onCrash: (reason) => this.#backOff(instance, reason, Date.now() - startedAtMs),
    });

    const instance: Instance = { version, host, open: 0, activeAtMs, isDraining: false };
    this.#instances.add(instance);
  }

  #backOff(instance: Instance, reason: string, ranMs: number): void {
    const { version } = instance;
    this.#instances.delete(instance);
    if (ranMs > restartMs.max) version.crashCount = 0;

    const pauseMs = Math.min(restartMs.max, restartMs.first * 2 ** version.crashCount++);
    version.failed += 1;
    version.startAtMs = Date.now() + pauseMs;
    if (this.#serving.length === 0) this.#crashedAtMs = instance.open > 0 ? Date.now() : instance.activeAtMs;

    this.#init.note(
      `${instance.name ?? 'one'} ended; the next start here is in ${pauseMs / 1_000} s at the earliest. ${reason}`,
    );
    this.#tellShares();
  }
}

function versionOf(file: ScalingFile): Version {
  return { file, done: 0, failed: 0, crashCount: 0, startAtMs: 0 };
}
