/** The runner's side of `protocol/calls/kept-calls.ts`. It asks each busy worker once a second, however many calls that has. */

import type { Agent } from '../../client/connection/index.ts';
import { type CallKeeper, failureOf, type ServiceWatch, sleep } from '../../client/internal.ts';
import type { Did } from '../../protocol/brand.ts';
import {
  adoptionForm,
  type CallError,
  type KeptRequest,
  keptSkill,
  syncReplyForm,
  type TabReport,
} from '../../protocol/calls/index.ts';
import { createLoopPacer } from '../../protocol/collections/loop-pacer.ts';

export interface WorkerSyncInit {
  readonly agent: Agent;
  readonly fencing: number;
  readonly watch: ServiceWatch;
  /** Aborts if this runner has lost the batch. */
  readonly lost: AbortSignal;
  isTight(): boolean;
  /** Gets what a long call has used so far. */
  onReport(name: string, report: TabReport): void;
}

interface Worker {
  readonly open: Set<string>;
  readonly ending: Map<string, (report: TabReport | undefined) => void>;
  released: string[];
  syncing?: Promise<void> | undefined;
  failureCount: number;
  /** When the first of the failures in `failureCount` occurred. */
  failingSince?: number | undefined;
  /** Aborts once it counts as lost. That ends the adoptions, which all begin with the attempt. */
  readonly gone: AbortController;
}

export interface Adoption {
  readonly name: string;
  readonly skill: string;
  readonly mayRepeat: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  onReport(report: TabReport): void;
}

const syncTimeoutMs = 10_000;
/** A worker keeps its outcomes until they are released, so so many do not wait for the next second. */
const releasedMax = 1_000;
/** After so many requests without a reply, a worker is asked again only for a new call. */
const failuresMax = 30;
/** A worker that is out of reach for this long is lost. */
const awayMs = 30_000;

export class WorkerSync {
  readonly #init: WorkerSyncInit;
  readonly #workers = new Map<Did, Worker>();
  readonly #paceAdoption = createLoopPacer((action) => setTimeout(action, 1));

  constructor(init: WorkerSyncInit) {
    this.#init = init;
  }

  open(did: Did, name: string): void {
    const worker = this.#workers.getOrInsertComputed(did, () => ({
      open: new Set(),
      ending: new Map(),
      released: [],
      failureCount: 0,
      gone: new AbortController(),
    }));
    worker.open.add(name);
    worker.failureCount = 0;
  }

  /** The worker has refused the call, and so has nothing of it. */
  drop(did: Did, name: string): void {
    this.#workers.get(did)!.open.delete(name);
  }

  /** Cancels the call if it still runs. Resolves with `undefined` if the worker does not report the call's usage. */
  end(did: Did, name: string): Promise<TabReport | undefined> {
    const worker = this.#workers.get(did)!;
    const { promise, resolve } = Promise.withResolvers<TabReport | undefined>();
    worker.ending.set(name, resolve);
    this.#sync(did, worker);
    return promise;
  }

  /** Lets the worker forget a call. Call this once the call's outcome is stored. */
  release(did: Did, name: string): void {
    const worker = this.#workers.get(did)!;
    worker.open.delete(name);
    if (worker.released.push(name) >= releasedMax) this.#sync(did, worker);
  }

  tick(): void {
    for (const [did, worker] of this.#workers) {
      if (worker.failureCount < failuresMax && worker.open.size + worker.released.length > 0) {
        this.#sync(did, worker);
      }
    }
  }

  /**
   * Tells the workers that the batch is over. Call it when no call is open. A worker that misses the message
   * forgets the batch when it needs the room.
   */
  async close(): Promise<void> {
    const request = { do: 'sync', end: [], release: [], isLast: true } as const;
    const reachable = [...this.#workers].filter(([, { failureCount }]) => failureCount === 0);
    await Promise.allSettled(reachable.map(([did]) => this.#call(did, request, { timeoutMs: 2_000 })));
  }

  /**
   * Resolves with the output of a call that an earlier runner has sent.
   * @throws AmpError as the call itself would have
   */
  async adopt({ did, name: workerName, instance }: CallKeeper, call: Adoption): Promise<unknown> {
    const { name, skill, signal, timeoutMs, mayRepeat } = await this.#paceAdoption(call);
    const fail = (error: CallError) => failureOf(workerName, skill, error);
    const gone = this.#workers.get(did)!.gone.signal;
    const limits = {
      timeoutMs,
      signal: AbortSignal.any([signal, gone]),
      awayMsMax: awayMs,
      silenceMsMax: mayRepeat ? awayMs : undefined,
    };

    for (let failureCount = 0; failureCount * 1_000 < awayMs; failureCount++) {
      const startedAt = Date.now();
      const [asked] = await Promise.allSettled([this.#call(did, { do: 'adopt', name, instance }, limits)]);
      signal.throwIfAborted();
      if (asked.status === 'rejected') {
        if (gone.aborted || (mayRepeat && Date.now() - startedAt >= awayMs)) break;
        await sleep(1_000, signal);
        continue;
      }

      const { state, output, error, report = {} } = adoptionForm.parse(asked.value);
      if (state === 'lost') break;
      if (state === 'absent') {
        throw fail({ kind: 'lost', message: 'its runner was lost before it sent the call' });
      }

      call.onReport(report);
      if (error !== undefined) throw fail(error);
      return output;
    }

    const lost = fail({
      kind: 'unknown',
      message: 'it has ended or lost the call, so the outcome is unknown',
    });
    Object.assign(lost.facts, { lostCount: 1 });
    throw lost;
  }

  #sync(did: Did, worker: Worker): void {
    worker.syncing ??= this.#exchange(did, worker).finally(() => {
      worker.syncing = undefined;
      if (worker.ending.size > 0) this.#sync(did, worker);
    });
  }

  async #exchange(did: Did, worker: Worker): Promise<void> {
    const { watch, isTight, onReport } = this.#init;
    const ending = new Map([...worker.ending].slice(0, releasedMax));
    const release = worker.released.splice(0, 10 * releasedMax);
    for (const name of ending.keys()) worker.ending.delete(name);

    const request = { do: 'sync', end: [...ending.keys()], release, isTight: isTight() } as const;
    const [asked] = await Promise.allSettled([this.#call(did, request, { timeoutMs: syncTimeoutMs })]);
    const reply = asked.status === 'fulfilled' ? syncReplyForm.safeParse(asked.value).data : undefined;
    worker.failureCount = reply === undefined ? worker.failureCount + 1 : 0;
    worker.failingSince = reply === undefined ? (worker.failingSince ?? Date.now()) : undefined;
    if (isLost(worker)) worker.gone.abort();
    if (reply === undefined) worker.released = [...release, ...worker.released];

    const reports = new Map(Object.entries(reply?.reports ?? {}));
    for (const [name, resolve] of ending) resolve(reports.get(name));
    for (const [name, report] of reports) {
      if (!ending.has(name) && worker.open.has(name)) onReport(name, report);
    }
    if (reply?.outage !== undefined) watch.noteOutage(reply.outage);
    if (reply?.isAccepted) watch.noteAccepted();
  }

  #call(
    did: Did,
    request: { readonly do: KeptRequest['do'] } & Record<string, unknown>,
    limits: { readonly timeoutMs: number },
  ): Promise<unknown> {
    const { agent, fencing, lost } = this.#init;
    const call = {
      skill: keptSkill,
      value: { ...request, fencing },
      isIdempotent: true,
      signal: lost,
      ...limits,
    };
    return agent.calls.call(call, { replicas: () => [{ did }] });
  }
}

/** A runner that was frozen sees one request fail, however long that took. */
function isLost({ failureCount, failingSince = Infinity }: Worker): boolean {
  return failureCount >= failuresMax || (failureCount > 2 && Date.now() - failingSince >= awayMs);
}
