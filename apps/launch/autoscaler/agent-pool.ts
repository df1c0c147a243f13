/** The pool of local agent processes for one agent file. It handles restarts and the canary trial of a new version. */
import { type ChildProcess, fork } from 'node:child_process';
import { dirname, extname } from 'node:path';
import type { NodeAccess } from '../../../node/internal.ts';
import type { AutoscalerCommand, SuppliedNews } from './managed-agent-messages.ts';
import { judgeVersion, type VersionTally } from './plan-scaling.ts';
import type { ScalingFile } from './scaling-file.ts';

export interface KindPoolInit {
  readonly nodes: readonly NodeAccess[];
  readonly note: (line: string) => void;
  /** Called when the active version or the rolled-back version changes. */
  readonly onVersion: () => void;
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
  readonly child: ChildProcess;
  readonly ended: Promise<void>;
  /** The agent's name, set once it has joined. */
  name?: string;
  open: number;
  activeAtMs: number;
  isDraining: boolean;
}

const program = new URL(`./managed-agent${extname(import.meta.url)}`, import.meta.url);
const restartMs = { first: 1_000, max: 60_000 } as const;

export class KindPool {
  readonly #init: KindPoolInit;
  readonly #instances = new Set<Instance>();
  #inUse: Version;
  #onTrial: Version | undefined;
  /**
   * The last activity of the pool's last agent, if it crashed. It is restarted unless it would have been stopped as
   * idle by now.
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
    const open = [...this.#instances].reduce((sum, one) => sum + one.open, 0);
    return { running: this.#serving.length, idle: this.#listIdle().length, open };
  }

  /** Applies the current content of the agent file. A changed version starts a canary trial. */
  update(file: ScalingFile): void {
    if (file.version === this.#onTrial?.file.version) return;
    this.#onTrial = [this.file.version, this.refused].includes(file.version) ? undefined : versionOf(file);
    if (this.#onTrial !== undefined)
      this.#init.note(`version ${file.version} is on trial for ${file.serve.trial} tasks`);
    this.#tellShares();
  }

  /** Evaluates the trial version, and keeps one agent of it running next to the current version. */
  look(): void {
    this.#judge();
    const trial = this.#onTrial;
    for (const one of this.#instances)
      if (one.version !== this.#inUse && one.version !== trial) this.#drain(one, 'its version is not in use');
    if (
      trial === undefined ||
      !this.isReady ||
      this.#listOf(trial).length > 0 ||
      Date.now() < trial.startAtMs
    )
      return;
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
    const one = this.#listIdle()[0] ?? (which === 'any' ? this.#serving.at(-1) : undefined);
    if (one !== undefined)
      this.#drain(one, which === 'idle' ? 'idle' : 'more agents than `max` are running in the mesh');
  }

  offer(to: string, parent: string): void {
    send(this.#serving[0]!, { do: 'offer', to, parent });
  }

  /** Each agent finishes its running work first. If this process is killed meanwhile, they end at once. */
  async stop(): Promise<void> {
    await Promise.all(
      [...this.#instances].map((one) => {
        one.isDraining = true;
        one.child.kill('SIGTERM');
        return one.ended;
      }),
    );
  }

  /** The instances that count towards the limits. A trial instance counts only if it is the only one. */
  get #serving(): readonly Instance[] {
    const inUse = this.#listOf(this.#inUse);
    return inUse.length > 0 ? inUse : this.#listOf(this.#onTrial);
  }

  #listOf(version: Version | undefined): readonly Instance[] {
    return [...this.#instances].filter((one) => one.version === version && !one.isDraining);
  }

  #listIdle(): readonly Instance[] {
    return this.#serving.filter(
      (one) => one.name !== undefined && one.open === 0 && this.#isLongAgo(one.activeAtMs),
    );
  }

  #isLongAgo(atMs: number): boolean {
    return Date.now() - atMs > this.serve.idle * 1_000;
  }

  #judge(): void {
    const [old, trial] = [this.#inUse, this.#onTrial];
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
    for (const one of [...this.#listOf(this.#inUse), ...this.#listOf(this.#onTrial)])
      send(one, { do: 'share', share: this.#shareOf(one.version) });
  }

  #drain(one: Instance, why: string): void {
    if (one.isDraining) return;
    one.isDraining = true;
    this.#init.note(`stops ${one.name ?? 'the one that is starting'}: ${why}`);
    if (one.name === undefined && one.open === 0) one.child.kill('SIGTERM');
    else send(one, { do: 'drain' });
    this.#tellShares();
  }

  #spawn(version: Version, activeAtMs = Date.now()): void {
    const { file } = version;
    const { nodes, note } = this.#init;
    note(`starts an agent of version ${file.version}`);
    const child = forkManagedAgent(file);
    const ended = Promise.withResolvers<void>();
    const one: Instance = { version, child, ended: ended.promise, open: 0, activeAtMs, isDraining: false };
    const startedAtMs = Date.now();
    this.#instances.add(one);
    child.on('message', (news: SuppliedNews) => this.#hear(one, news));
    child.on('error', (error) => note(error.message));
    child.on('close', (code, signal) => {
      this.#instances.delete(one);
      ended.resolve();
      if (one.isDraining) return;
      if (Date.now() - startedAtMs > restartMs.max) version.crashCount = 0;
      const pauseMs = Math.min(restartMs.max, restartMs.first * 2 ** version.crashCount++);
      version.failed += 1;
      version.startAtMs = Date.now() + pauseMs;
      if (this.#serving.length === 0) this.#crashedAtMs = one.open > 0 ? Date.now() : one.activeAtMs;
      note(
        `${one.name ?? 'one'} ended with ${code ?? signal}; the next start here is in ${pauseMs / 1_000} s at the earliest`,
      );
      this.#tellShares();
    });
    send(one, { do: 'start', file, nodes, share: this.#shareOf(version) });
  }

  #hear(one: Instance, { name, open, outcome, warning }: SuppliedNews): void {
    if (warning !== undefined) {
      return this.#init.note(warning.replace(`${this.file.name}: `, ''));
    }
    one.activeAtMs = Date.now();
    one.open = open ?? one.open;
    if (outcome !== undefined) one.version[outcome] += 1;
    if (name === undefined) return;
    one.name = name;
    this.#init.note(`started ${name}, version ${one.version.file.version}, as process ${one.child.pid}`);
    if (this.#onTrial !== undefined) this.#tellShares();
  }
}

/** Starts the process of one agent, which waits for the command `start`. */
export function forkManagedAgent({ path }: ScalingFile): ChildProcess {
  return fork(program, { cwd: dirname(path), execArgv: [], stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
}

function versionOf(file: ScalingFile): Version {
  return { file, done: 0, failed: 0, crashCount: 0, startAtMs: 0 };
}

function send({ child }: Instance, order: AutoscalerCommand): void {
  if (child.connected) child.send(order);
}
