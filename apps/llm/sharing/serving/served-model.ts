/** One model server that ampmesh runs. It is shared while it answers, and started again when it ends. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { maskSecrets } from '../../../../client/internal.ts';
import { findFreePorts, isPortFree, isServiceStopping } from '../../../../node/internal.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { AgentSeat } from '../../../host/agent-kind.ts';
import { Backoff, crashLoopCount } from '../../../host/backoff.ts';
import { startMemberProcess } from '../../../host/member-process.ts';
import { logLineCharsMax, readLines } from '../../../host/process-channel.ts';
import type { Secrets } from '../../agent-file/read-agent-file.ts';
import { createModelShareKind, type ShareHealth } from '../model-share.ts';
import { type ModelShareSettings, portMark } from '../share-settings.ts';
import type { GpuGroup } from './assign-gpus.ts';

export interface ServedModelInit {
  /** That of the share, whose servers have one budget. */
  readonly name: string;
  /** A line for the shell, with {@link portMark}. */
  readonly command: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly gpus: GpuGroup;
  readonly settings: Omit<ModelShareSettings, 'url'>;
  readonly secrets: Secrets;
  /** The ports of the share's servers. A server that is still loading may not have opened its own. */
  readonly takenPorts: Set<number>;
  log(line: string): void;
  onChange(): void;
}

export interface ServerHealth {
  readonly state: 'loading' | 'serving' | 'failing';
  readonly gpus: readonly string[];
  readonly problem?: string | undefined;
  /** The models that the server serves, with their audience and budget. */
  readonly summary?: string | undefined;
}

/** A server that has served, and then does not answer for this long, hangs. Loading has no limit. */
const silenceMsMax = 300_000;
/** A scheduler signals the shell too, whose end would cut off the server's last replies. */
const keepShell = process.platform === 'win32' ? '' : 'trap : TERM; ';
const portBucket = 'served-port';

export class ServedModel {
  readonly #init: ServedModelInit;
  readonly #backoff = new Backoff();
  readonly #stopping = new AbortController();
  /** vLLM listens on all interfaces by default, and other users of a machine reach its loopback too. */
  readonly #key = randomBytes(24).toString('hex');
  #port = 0;
  #running = Promise.resolve();
  #process: ReturnType<typeof startMemberProcess> | undefined;
  #stopSharing: (() => unknown) | undefined;
  /** When the current process last answered. */
  #answeredAtMs: number | undefined;
  #isHung = false;
  health: ServerHealth;

  constructor(init: ServedModelInit) {
    this.#init = init;
    this.health = { state: 'loading', gpus: init.gpus.ids };
  }

  start(seat: AgentSeat): void {
    this.#running = this.#keepRunning(seat).catch((error: Error) => this.#report('failing', error.message));
  }

  /** The server keeps running, so that it can finish the calls that it has. */
  stopSharing(): void {
    this.#stopSharing?.();
    this.#stopSharing = undefined;
    this.#stopping.abort();
  }

  async stop(): Promise<void> {
    this.stopSharing();
    this.#process?.stop();
    await this.#running;
  }

  async #keepRunning(seat: AgentSeat): Promise<void> {
    const { signal } = this.#stopping;

    while (!isServiceStopping()) {
      await this.#choosePort(seat);
      if (signal.aborted) return;

      const reason = await this.#runOnce(seat);
      if (signal.aborted) return;

      const delayMs = this.#backoff.crashed(reason);
      const isFailing = this.#answeredAtMs === undefined || this.#backoff.crashesInRow >= crashLoopCount;
      this.#init.log(reason);
      if (isFailing) this.#report('failing', reason);
      else this.#report('loading', undefined);
      // Sharing again announces at once that the server is down, so that its callers go elsewhere or wait.
      this.#share(seat);

      await Promise.allSettled([sleep(delayMs, undefined, { signal })]);
    }
  }

  /** Prefers the server's earlier port, because the share can then name its models while they load. */
  async #choosePort({ store }: AgentSeat): Promise<void> {
    const { takenPorts } = this.#init;
    let port = this.#port || Number(store.load(portBucket, 'last') ?? 0);
    takenPorts.delete(this.#port);

    while (port === 0 || !(await isPortFree(port)) || takenPorts.has(port)) {
      port = (await findFreePorts(1))[0]!;
    }
    takenPorts.add(port);
    this.#port = port;
    if (!this.#stopping.signal.aborted) store.save(portBucket, 'last', String(port));
  }

  /** Resolves with the reason for the end of the process. */
  async #runOnce(seat: AgentSeat): Promise<string> {
    const { command, cwd, env, gpus, settings, log } = this.#init;
    const line = command.replaceAll(portMark, String(this.#port));
    const keys = settings.key === undefined && { VLLM_API_KEY: this.#key, LLAMA_API_KEY: this.#key };
    const mask = (text: string) => maskSecrets(text).replaceAll(this.#key, '***');

    log(`Starting: ${line}`);
    this.#backoff.started();
    this.#answeredAtMs = undefined;
    this.#isHung = false;
    const running = startMemberProcess([keepShell + line], {
      shell: true,
      cwd,
      baseEnv: env,
      env: { ...gpus.env, ...keys },
      signal: new AbortController().signal,
    });
    this.#process = running;
    running.stdin.end();
    for (const output of [running.stdout, running.stderr]) {
      readLines(output, logLineCharsMax, (text) => text !== '' && log(mask(text)));
    }
    this.#share(seat);

    const failure = (await running.failure) ?? 'it ended by itself';
    this.#process = undefined;
    if (this.#isHung) return `Its server did not answer for ${silenceMsMax / 60_000} minutes.`;
    return `Its server has stopped: ${oneLine(mask(failure), 400)}`;
  }

  #share(seat: AgentSeat): void {
    const { name, settings, secrets } = this.#init;
    const access = settings.key === undefined && { authorization: `Bearer ${this.#key}` };
    const own = {
      hosted: false,
      ...settings,
      url: `http://127.0.0.1:${this.#port}/v1`,
      headers: { ...access, ...settings.headers },
    };
    const kind = createModelShareKind(name, own, secrets, (health) => this.#follow(health));

    this.#stopSharing?.();
    this.#stopSharing = kind.serve({ ...seat, warn: () => undefined });
  }

  #follow({ summary, problem, isDown }: ShareHealth): void {
    if (this.#process === undefined) return;

    if (problem === undefined) {
      this.#answeredAtMs = performance.now();
      this.#report('serving', undefined, summary);
    } else if (!isDown || this.#answeredAtMs !== undefined) {
      this.#report('failing', problem);
    }

    if (isDown && performance.now() - (this.#answeredAtMs ?? Infinity) > silenceMsMax) {
      this.#isHung = true;
      this.#process.stop();
    }
  }

  #report(state: ServerHealth['state'], problem?: string, summary?: string): void {
    this.health = { state, gpus: this.#init.gpus.ids, problem, summary };
    this.#init.onChange();
  }
}
