/** One part inside a host process: starts it, restarts it with backoff, and follows changes of its settings and files. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { unwatchFile, watchFile } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { Backoff, crashLoopCount, describeFailure } from '../../apps/host/backoff.ts';
import { runKind } from '../../apps/host/run-kind.ts';
import { readDrainMs } from '../../node/local/follow-supervisor.ts';
import { type NodeAccess, relocateNode } from '../../node/local/local-nodes.ts';
import type { HostReport } from './host-messages.ts';
import { refuseUndecidedShare } from './open-shares.ts';
import type { PartContext } from './part-kind.ts';
import { openPart, sharesModels } from './part-kinds.ts';
import { withPartRule } from './part-rule.ts';
import type { PartHealth } from './service-client.ts';
import type { PartEntry } from './service-file.ts';

export interface PartOrder {
  readonly entry: PartEntry;
  readonly owner: string;
  readonly keepDays: number;
}

type Opened = Awaited<ReturnType<typeof openPart>> & PartOrder;

const pollMs = 2_000;
/** Progress arrives with every file, and is sent at most this often. */
const reportMs = 200;
/** This timeout is long, because other parts can block the process while they load. */
const reachMs = 10_000;

/** Within a part's asynchronous calls, holds the function that fails this run of the part. */
export const currentPart = new AsyncLocalStorage<(error: unknown) => void>();

export class HostedPart {
  readonly #name: string;
  readonly #node: NodeAccess;
  readonly #send: (report: HostReport) => void;
  readonly #backoff = new Backoff();
  readonly #onFileChange = () => this.#enqueue(() => this.#apply());
  #order: PartOrder | undefined;
  #health: PartHealth = { state: 'starting' };
  /** Why the latest settings are not in use. */
  #settingsProblem: string | undefined;
  #files: readonly string[] = [];
  #run: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
  #queue = Promise.resolve();
  #retry: NodeJS.Timeout | undefined;
  #reportTimer: NodeJS.Timeout | undefined;

  constructor(name: string, node: NodeAccess, send: (report: HostReport) => void) {
    this.#name = name;
    this.#node = node;
    this.#send = send;
  }

  get sharesModels(): boolean {
    return this.#order !== undefined && sharesModels(this.#order.entry);
  }

  /** Without an order, the part stops. Resolves when the change is made. */
  update(order: PartOrder | undefined, isRetry = false): Promise<void> {
    const isSame = isDeepStrictEqual(order, this.#order);
    this.#order = order;
    const isRetryDue = isRetry && this.#retry !== undefined;
    if (isSame && !isRetryDue) return this.#queue;
    if (!isSame) this.#backoff.forgive();
    if (order !== undefined && this.#run === undefined) {
      this.#report({ state: 'starting', problem: undefined });
    }
    if (order !== undefined) this.#flush();
    return this.#enqueue(() => this.#apply());
  }

  #enqueue(change: () => Promise<void>): Promise<void> {
    this.#queue = this.#queue.then(change);
    return this.#queue;
  }

  async #apply(): Promise<void> {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    const order = this.#order;
    if (order === undefined) {
      this.#watch([]);
      await this.#stop();
      return this.#flush();
    }
    try {
      const { kind, settings } = await openPart(order.entry);
      this.#watch(kind.files?.(settings) ?? []);
      await kind.check?.(settings);
      await refuseUndecidedShare(this.#name, order.entry);
      await this.#stop();
      this.#settingsProblem = undefined;
      this.#start({ kind, settings, ...order });
    } catch (error) {
      if (this.#run === undefined) return this.#fail(error);
      this.#settingsProblem = `${describeFailure(error)} It keeps running with its earlier settings.`;
      this.#log(this.#settingsProblem);
      this.#report({});
    }
  }

  #start({ kind, settings, ...order }: Opened): void {
    const stop = new AbortController();
    let failure: unknown;
    const fail = (error: unknown) => {
      this.#log(error instanceof Error ? String(error.stack) : String(error));
      if (!stop.signal.aborted) failure = error;
      stop.abort();
    };
    this.#backoff.started();
    this.#health = { state: 'starting' };
    this.#report({});
    const ended = currentPart
      .run(fail, async () => kind.run(settings, this.#createContext(order, stop.signal)))
      .then(
        () => failure ?? (stop.signal.aborted ? undefined : 'It ended by itself.'),
        (error: unknown) => failure ?? error,
      )
      .then((error) => {
        const isWanted = this.#run?.stop === stop;
        stop.abort();
        if (isWanted) this.#run = undefined;
        if (isWanted && error !== undefined) this.#fail(error);
      });
    this.#run = { stop, ended };
  }

  async #stop(): Promise<void> {
    const run = this.#run;
    this.#run = undefined;
    run?.stop.abort();
    await run?.ended;
  }

  #fail(error: unknown): void {
    const problem = describeFailure(error);
    if (problem !== this.#backoff.history.lastCrash?.reason || this.#backoff.crashesInRow === 0) {
      this.#log(problem);
    }
    this.#health = { state: 'failing', problem };
    this.#settingsProblem = undefined;
    this.#retry = currentPart.exit(() => setTimeout(this.#onFileChange, this.#backoff.crashed(problem)));
    this.#report({});
  }

  #createContext({ entry, owner, keepDays }: PartOrder, signal: AbortSignal): PartContext {
    const name = this.#name;
    const node = withPartRule(relocateNode(this.#node), entry);
    const log = (line: string) => this.#log(line);
    const report = (health: Partial<PartHealth>) => void (signal.aborted || this.#report(health));
    const warn = (text: string) => {
      log(text);
      report({ warning: { text, atMs: Date.now() } });
    };
    const runAgents: PartContext['runAgents'] = async (kind, init) => {
      const force = new AbortController();
      signal.addEventListener('abort', () => setTimeout(() => force.abort(), readDrainMs()).unref());
      await runKind({
        kind,
        name,
        nodes: [node],
        first: 0,
        count: 1,
        ...init,
        drain: signal,
        signal: force.signal,
        note: (_, line) => log(line),
        warn: (_, line) => warn(line),
        onConnection: (_, line) => log(line),
        onServing: (agents) => report({ state: 'running', agents }),
        onHealth: report,
        onWork: (skills) => report({ skills }),
        keepDays,
        reachMs,
        progress: (task, done, total) =>
          report({
            progress:
              done < total ? { task: task.slice(name.length).replace(/^-\d+ /, ''), done, total } : undefined,
          }),
      });
    };
    return { name, owner, node, keepDays, signal, log, warn, report, runAgents };
  }

  #watch(files: readonly string[]): void {
    if (isDeepStrictEqual(files, this.#files)) return;
    for (const file of this.#files) unwatchFile(file, this.#onFileChange);
    for (const file of files) watchFile(file, { interval: pollMs }, this.#onFileChange);
    this.#files = files;
  }

  #log(line: string): void {
    this.#send({ type: 'log', part: this.#name, line });
  }

  #report(change: Partial<PartHealth>): void {
    this.#health = { ...this.#health, ...change };
    this.#reportTimer ??= setTimeout(() => this.#flush(), reportMs);
  }

  #flush(): void {
    clearTimeout(this.#reportTimer);
    this.#reportTimer = undefined;
    if (this.#order === undefined && this.#run === undefined) {
      return this.#send({ type: 'health', part: this.#name });
    }
    const { history, crashesInRow } = this.#backoff;
    const { state, problem } = this.#health;
    // A part that fails at every start stays failing between the attempts.
    const repeated =
      state === 'starting' && crashesInRow >= crashLoopCount ? history.lastCrash?.reason : undefined;
    const fault = problem ?? repeated;
    const health = { ...this.#health, ...history, problem: fault ?? this.#settingsProblem };
    this.#send({ type: 'health', part: this.#name, health: { ...health, state: fault ? 'failing' : state } });
  }
}
