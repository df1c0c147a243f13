/** A host with a home folder and a clock of its own, on which `ampmesh` is typed as people type it, and one agent runs. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Did } from '../../../../client.ts';
import { commandFlags } from '../../../../node/local/spawn-node.ts';
import type { AgentCalls, AgentReport } from './host-agent.ts';
import type { Namespace } from './network.ts';

export class Machine {
  readonly host: Namespace;
  readonly home: string;
  /** All that its nodes wrote to stderr. */
  readonly log: string[] = [];
  /** Messages that its agent got, and how often without being marked as sent again. */
  readonly heard = new Map<string, number>();
  /** Messages of its agent that were given up, with the reason. */
  readonly dead = new Map<string, string>();
  did!: Did;
  readonly #command: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #callCount = 0;
  #node: ChildProcess | undefined;
  #agent: ChildProcess | undefined;

  constructor(host: Namespace, folder: string, command: string) {
    this.host = host;
    this.home = join(folder, host.name);
    this.#command = command;
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    this.#env = { PATH, NODE_COMPILE_CACHE, HOME: this.home, TMPDIR: folder };
    mkdirSync(this.home);
  }

  /** Call it once before anything starts; later calls move the clock of what runs, within a second. */
  setClock(aheadSeconds: number): void {
    const file = join(this.home, 'clock');
    writeFileSync(`${file}.new`, `${aheadSeconds < 0 ? '' : '+'}${aheadSeconds}\n`);
    renameSync(`${file}.new`, file);
    Object.assign(this.#env, {
      LD_PRELOAD: globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')[0],
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      FAKETIME_FORCE_MONOTONIC_FIX: '0',
      FAKETIME_DISABLE_SHM: '1',
    });
  }

  /** `ampmesh …`, to its end. */
  async run(...words: readonly string[]): Promise<{ code: number; out: string; said: string }> {
    const child = this.#ampmesh(words);
    const [out, notes, [code]] = await Promise.all([
      text(child.stdout!),
      text(child.stderr!),
      once(child, 'exit'),
    ]);
    return { code, out, said: out + notes };
  }

  /** `ampmesh node …`, until it is ready; at the first start its agent too. */
  async start(...flags: readonly string[]): Promise<void> {
    const ready = Promise.withResolvers<string>();
    this.#node = this.#ampmesh(['node', ...flags]);
    this.#node.once('close', () => ready.reject(new Error(this.log.slice(-5).join('\n'))));
    createInterface({ input: this.#node.stderr! }).on('line', (line) => {
      this.log.push(line);
      if (line.includes('"msg":"ready"')) ready.resolve(JSON.parse(line).tokenFile);
    });
    const tokenFile = await ready.promise;
    if (this.#agent !== undefined) return;
    const program = fileURLToPath(new URL('host-agent.ts', import.meta.url));
    this.#agent = this.host.spawn([process.execPath, program, tokenFile], {
      env: this.#env,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#agent.on('message', (report: AgentReport) => this.#hear(report));
    this.did = (await this.#answerTo(0)) as Did;
  }

  /** Kills the node and returns its exit code. Its agent waits for it to return. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    if (this.#node?.kill(signal) !== true) {
      throw new Error(`It ended by itself: ${this.log.slice(-3).join('\n')}`);
    }
    return (await once(this.#node, 'exit'))[0];
  }

  /** How long its node has been ready to run while all cores were taken. */
  secondsWithoutCore(): number {
    return Number(readFileSync(`/proc/${this.#node?.pid}/schedstat`, 'utf8').split(' ')[1]) / 1e9;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const child of [this.#node, this.#agent]) child?.kill(signal);
  }

  agent<Name extends keyof AgentCalls>(
    name: Name,
    ...args: Parameters<AgentCalls[Name]>
  ): ReturnType<AgentCalls[Name]> {
    this.#agent!.send([++this.#callCount, name, args]);
    return this.#answerTo(this.#callCount) as ReturnType<AgentCalls[Name]>;
  }

  #ampmesh(words: readonly string[]): ChildProcess {
    return this.host.spawn([process.execPath, ...commandFlags(), this.#command, ...words], {
      cwd: this.home,
      env: this.#env,
    });
  }

  #answerTo(call: number): Promise<unknown> {
    const answer = Promise.withResolvers<unknown>();
    this.#calls.set(call, answer);
    return answer.promise.finally(() => this.#calls.delete(call));
  }

  #hear(report: AgentReport): void {
    if ('heard' in report) {
      this.heard.set(report.heard, (this.heard.get(report.heard) ?? 0) + Number(!report.isAgain));
    } else if ('dead' in report) {
      for (const id of report.dead) this.dead.set(id, report.reason);
    } else if (report.error === undefined) {
      this.#calls.get(report.call)?.resolve(report.value);
    } else {
      this.#calls.get(report.call)?.reject(new Error(report.error));
    }
  }
}

/**
 * Seconds until every agent has found every other by semantic search and delivered a new message to it. `onMet` is
 * called after each step. Throws after two minutes.
 */
export async function untilAllMeet(
  machines: readonly Machine[],
  onMet?: (what: string, seconds: number) => void,
): Promise<number> {
  const startedAtMs = performance.now();
  const seconds = () => Math.round((performance.now() - startedAtMs) / 100) / 10;
  const missing = new Set<string>();
  async function wait(what: string, holds: () => Promise<boolean>): Promise<void> {
    missing.add(what);
    while (!(await holds().catch(() => false))) {
      if (performance.now() - startedAtMs > 120_000) throw new Error(`Never: ${[...missing].join(', ')}`);
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
    missing.delete(what);
    onMet?.(what, seconds());
  }
  await Promise.all(
    machines.map(async (from) => {
      const others = machines.filter((to) => to !== from);
      const messages = others.map(async (to) => {
        const id = await from.agent('send', to.did, 20, 600_000);
        await wait(`${from.host.name} to ${to.host.name}`, async () => to.heard.has(id));
      });
      const findsAll = (found: readonly Did[]) => others.every(({ did }) => found.includes(did));
      // Searching all the while would take the processor from the nodes.
      await Promise.all(messages);
      await wait(`${from.host.name} finds all`, () => from.agent('find').then(findsAll));
    }),
  );
  return seconds();
}
