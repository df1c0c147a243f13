/** A machine with a home folder of its own, on which `ampmesh` is typed as people type it. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { commandFlags } from '../../node/local/own-command.ts';
import { prepareSocket } from '../../node/local/private-socket.ts';
import type { PartStatus, ServiceStatus } from '../../server/service/service-client.ts';
import { bin } from '../harness/command.ts';
import { reservePort } from '../harness/reserve-port.ts';
import type { Namespace } from '../node/cluster/hosts/network.ts';

export interface MachineStatus {
  readonly did?: string;
  readonly mesh?: string;
  readonly problems: readonly { readonly what: string }[];
  readonly service: ServiceStatus | null;
}

/** On a busy machine, a service with eight parts can take more than a minute to start. */
const patienceMs = 150_000;

/** Each poll starts a command, and takes CPU time from the work that it waits for. So the pauses grow up to this limit. */
const pauseMsMax = 2_000;
const pauseAfter = (pollCount: number) => sleep(Math.min(pollCount * 500, pauseMsMax));

/**
 * Flags of `ampmesh up` for a node on loopback. Test files run at the same time, so they must not compete for the default
 * ports. The port lies below the ephemeral range, so that no outgoing connection takes it while the node restarts.
 */
export async function ownPortFlags(): Promise<readonly string[]> {
  const { port } = await reservePort();
  return ['--detach', '--address', `127.0.0.1:${port}`, '--set', 'port=0'];
}

export class ServiceMachine {
  readonly home: string;
  readonly env: NodeJS.ProcessEnv;
  /** The `ampmesh` that is installed. */
  command = bin;
  readonly #host: Namespace | undefined;

  constructor(home: string, host?: Namespace) {
    this.home = home;
    this.#host = host;
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    this.env = { PATH, NODE_COMPILE_CACHE, HOME: home, AMPMESH_EMBEDDER: 'builtin', AMPMESH_MODEL_URLS: '' };
    mkdirSync(home, { recursive: true });
  }

  /** Returns the file's path. */
  write(name: string, content: string | Buffer): string {
    const path = join(this.home, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  }

  spawn(words: readonly string[], options: SpawnOptions = {}): ChildProcess {
    return this.spawnProgram([process.execPath, ...commandFlags(), this.command, ...words], options);
  }

  spawnProgram(command: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const all = { cwd: this.home, env: this.env, ...options };
    return this.#host?.spawn(command, all) ?? spawn(command[0]!, command.slice(1), all);
  }

  async try(...words: readonly string[]): Promise<{ code: number; out: string; said: string }> {
    const child = this.spawn(words, { stdio: ['ignore', 'pipe', 'pipe'] });
    const [out, notes, [code]] = await Promise.all([
      text(child.stdout!),
      text(child.stderr!),
      once(child, 'exit'),
    ]);
    return { code, out, said: out + notes };
  }

  /** Returns the output, and throws if the command fails. */
  async run(...words: readonly string[]): Promise<string> {
    const { code, out, said } = await this.try(...words);
    if (code !== 0) throw new Error(`ampmesh ${words[0]} ended with ${code}: ${said}`);
    return out;
  }

  async status(): Promise<MachineStatus> {
    return JSON.parse((await this.try('status', '--json')).out);
  }

  /** Polls the status, and throws with the last one after `timeoutMs`. */
  async until(holds: (status: MachineStatus) => unknown, timeoutMs = patienceMs): Promise<MachineStatus> {
    const untilMs = Date.now() + timeoutMs;
    for (let pollCount = 1; ; await pauseAfter(pollCount++)) {
      const status = await this.status();
      if (holds(status)) return status;
      if (Date.now() > untilMs) throw new Error(`Never ${holds}: ${JSON.stringify(status)}`);
    }
  }

  /** Waits on the control socket, which costs no process, and then confirms with `ampmesh status`. */
  async untilPart(name: string, holds: (part: PartStatus) => unknown): Promise<PartStatus> {
    const find = (service: ServiceStatus | null) =>
      service?.parts.find((part) => part.name === name && holds(part));

    // The service sends no events. The command adds to its report, as on a full disk, so it also runs every few seconds.
    for (const untilMs = Date.now() + patienceMs; ; await sleep(300)) {
      for (const confirmAtMs = Date.now() + 5_000; Date.now() < confirmAtMs; await sleep(200)) {
        const service = await this.#askService();
        if (service === null || find(service)) break;
      }

      const status = await this.status();
      const part = find(status.service);
      if (part !== undefined) return part;
      if (Date.now() > untilMs) throw new Error(`Never ${holds} for ${name}: ${JSON.stringify(status)}`);
    }
  }

  /** Returns `null` if no service answers in the usual folder. */
  async #askService(): Promise<ServiceStatus | null> {
    const folder = this.env.AMPMESH_HOME ?? join(this.home, '.ampmesh');
    if (!existsSync(join(folder, 'service'))) return null;

    const socket = connect({
      path: prepareSocket(folder, 'service', 'control'),
      signal: AbortSignal.timeout(10_000),
    });
    socket.write('status\n');
    return json(socket).then(
      (status) => status as ServiceStatus,
      () => null,
    );
  }

  /** Repeats a command until its output matches, as while nodes reconnect. */
  async untilOutput(wanted: RegExp, ...words: readonly string[]): Promise<string> {
    const untilMs = Date.now() + patienceMs;
    for (let pollCount = 1; ; await pauseAfter(pollCount++)) {
      const { out, said } = await this.try(...words);
      if (wanted.test(out)) return out;
      if (Date.now() > untilMs) throw new Error(`Never ${wanted}: ${said}`);
    }
  }

  /** The process ids of the service and of everything that it runs. */
  async listPids(): Promise<readonly number[]> {
    const { service } = await this.status();
    const all = service ? [service, service.node, ...service.parts] : [];
    return [...new Set(all.flatMap(({ pid }) => pid ?? []))];
  }

  /** A power cut. */
  async killAll(): Promise<void> {
    const pids = await this.listPids();
    for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal);
  }
}

/** A model that repeats the last line of each numbered source in its prompt, and cites it. */
export function citeAll({ text: prompt }: { readonly text: string }) {
  const sources = [...prompt.matchAll(/^``` (\[\d+\]).*\n(?:.*\n)*?(.*)\.\n```/gm)];
  return { text: sources.map(([, number, line]) => `${line} ${number}.`).join(' ') };
}
