/** One supervised child process. It is started again with backoff when it ends, and killed when it hangs. */
import { type ChildProcess, type Serializable, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { findNodeProgram, readDrainMs, stopMs, supervisorVariable } from '../../node/internal.ts';
import { Backoff, type CrashHistory, crashLoopCount, describeFailure, notResponding } from './backoff.ts';
import { ipcChannel, type OutputStream, type ProcessChannel } from './process-channel.ts';

export interface Launch {
  /** @default Node.js */
  readonly program?: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface SupervisedProcessInit {
  /** Called before each start. If it throws, the start counts as a crash. */
  launch(): Launch;
  /** @default the IPC channel of Node.js */
  readonly channel?: ProcessChannel;
  /**
   * The process's launcher decides what runs after a crash. The process also stays in that launcher's process
   * group.
   */
  readonly runsOnce?: boolean | undefined;
  /** Whether the process must answer pings now. @default always */
  isWatched?(): boolean;
  /** Tests shorten the interval of pings. */
  readPingMs?(launch: Launch): number | undefined;
  /** Returns the reason for a crash, if this line of output has one. */
  readFatal?(line: string): string | undefined;
  onLine(line: string, stream: OutputStream): void;
  onStart?(): void;
  onMessage?(message: unknown): void;
  onCrash(reason: string): void;
}

export interface ProcessHealth extends CrashHistory {
  readonly state: 'starting' | 'running' | 'failing';
  readonly problem?: string | undefined;
}

const pingEveryMs = 10_000;
/** Pings are counted instead of time, which also passes while a laptop sleeps. */
const unansweredPings = { reported: 3, killed: 30 };
/** After its exit, a process's own children may hold its output open. */
const outputMs = 200;
/** After its work, a process runs its shutdown handlers and closes its files. */
const closeMs = stopMs / 2 + 2_000;

export class SupervisedProcess {
  readonly #init: SupervisedProcessInit;
  readonly #channel: ProcessChannel;
  readonly backoff = new Backoff();
  #child: ChildProcess | undefined;
  #ended = Promise.resolve();
  #retry: NodeJS.Timeout | undefined;
  #unansweredCount = 0;
  #killReason: string | undefined;
  #isStopped = false;
  /** How the current process was started. */
  launched: Launch | undefined;

  /** @param after is awaited before the first start, so that a process never overlaps with the one that it replaces. */
  constructor(init: SupervisedProcessInit, after?: Promise<unknown>) {
    this.#init = init;
    this.#channel = init.channel ?? ipcChannel;
    if (after === undefined) this.#start();
    else this.#ended = after.then(() => this.#start());
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get health(): ProcessHealth {
    const { history, crashesInRow } = this.backoff;
    const reason = history.lastCrash?.reason;
    if (this.#unansweredCount > unansweredPings.reported) {
      return { ...history, state: 'failing', problem: notResponding };
    }
    if (crashesInRow >= crashLoopCount) {
      const now = this.#child === undefined ? '' : ' It has restarted, and counts as healthy after a minute.';
      return { ...history, state: 'failing', problem: `It keeps crashing. ${reason}${now}` };
    }
    if (this.#child !== undefined) return { ...history, state: 'running' };
    return { ...history, state: reason === undefined ? 'starting' : 'failing', problem: reason };
  }

  send(message: Serializable): void {
    if (this.#child !== undefined) this.#channel.send(this.#child, message);
  }

  retryNow(): void {
    if (this.#retry !== undefined) this.#start();
  }

  /** Unless the process is being stopped, this counts as a crash. */
  kill(reason: string): void {
    this.#killReason ??= reason;
    this.#child?.kill('SIGKILL');
  }

  /** Gives the running work `drainMs`, and kills the process if it has not ended shortly after that. */
  async stop(drainMs = readDrainMs(), graceMs = closeMs): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#retry);
    if (this.#child !== undefined) this.#channel.stop(this.#child, drainMs);

    const kill = setTimeout(() => this.kill('It did not stop in time.'), drainMs + graceMs);
    await this.#ended;
    clearTimeout(kill);
  }

  #start(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#killReason = undefined;
    if (this.#isStopped) return;
    this.backoff.started();
    this.#ended = this.#run()
      .catch(describeFailure)
      .then((reason) => {
        this.#child = undefined;
        this.launched = undefined;
        this.#unansweredCount = 0;
        if (this.#isStopped) return;

        const delayMs = this.backoff.crashed(reason);
        if (!this.#init.runsOnce) this.#retry = setTimeout(() => this.#start(), delayMs);
        this.#init.onCrash(reason);
      });
  }

  /** Resolves with the reason for the end of the process. */
  async #run(): Promise<string> {
    this.launched = this.#init.launch();
    const { program = findNodeProgram(), args, cwd, env } = this.launched;
    if (!existsSync(cwd)) return `The folder ${cwd} is missing. Is its drive mounted?`;
    const child = spawn(program, args, {
      cwd,
      env: this.#channel === ipcChannel ? { ...env, [supervisorVariable]: String(process.pid) } : env,
      stdio: this.#channel.stdio,
      // Ctrl-C must reach only the service, which stops its processes in order.
      detached: process.platform !== 'win32' && !this.#init.runsOnce,
      windowsHide: true,
    });
    this.#child = child;

    let lastError = '';
    this.#channel.listen(child, {
      onLine: (line, stream) => {
        lastError =
          /^ampmesh: (?:AMP-\d+ )?(.*)|^(\w*Error\b.*|FATAL ERROR.*)/.exec(line)?.findLast(Boolean) ??
          this.#init.readFatal?.(line) ??
          lastError;
        this.#init.onLine(line, stream);
      },
      onMessage: (message) => {
        if (message === 'pong') this.#unansweredCount = 0;
        else this.#init.onMessage?.(message);
      },
    });

    const pings = setInterval(() => {
      if (this.#init.isWatched?.() === false) return;
      if (++this.#unansweredCount <= unansweredPings.killed) this.send('ping');
      else this.kill('It did not respond for five minutes.');
    }, this.#init.readPingMs?.(this.launched) ?? pingEveryMs);

    const { promise, resolve } = Promise.withResolvers<string>();
    child.on('error', (error) => resolve(`${program} cannot be started: ${error.message}`));
    child.once('exit', (code, signal) => {
      const how =
        signal === null ? `Its process ended with code ${code}.` : `Its process was ended by ${signal}.`;
      const finish = () => resolve(this.#killReason ?? `${how} ${lastError}`.trim());
      child.once('close', finish);
      setTimeout(finish, outputMs);
    });
    this.#init.onStart?.();
    return promise.finally(() => clearInterval(pings));
  }
}
