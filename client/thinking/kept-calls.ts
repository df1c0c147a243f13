/** The worker's side of `protocol/calls/kept-calls.ts`: runs a batch's calls whether or not their runner stays. */
import type { Did } from '../../protocol/brand.ts';
import {
  hasNotStarted,
  type KeptRequest,
  type KeptTerms,
  keptRequestForm,
  keptSkill,
  type LeaseAnswer,
  type LeaseRequest,
  leaseAnswerForm,
  leaseSkill,
  type SyncReply,
  type TabReport,
} from '../../protocol/calls/index.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import {
  type CallHandler,
  CallRefusal,
  delayMsMax,
  describeError,
  encodeValue,
  type IncomingCall,
} from '../calls/index.ts';
import type { Agent } from '../connection/index.ts';
import { Tab } from './tab.ts';

type Outcome = { readonly output: unknown } | { readonly error: unknown };

interface KeptCall {
  readonly tab: Tab;
  readonly controller: AbortController;
  /** Resolves when the call has ended, and never rejects. */
  readonly ended: Promise<Outcome & { readonly report: TabReport }>;
  endedAt?: number;
  reportedAt: number;
  charCount: number;
}

/** This worker's state for one batch. */
interface Batch {
  readonly calls: Map<string, KeptCall>;
  news: Omit<SyncReply, 'reports'>;
  charCount: number;
}

/** Of the outcomes that no runner has stored. Each counts as at least a KiB. */
const keptChars = { max: 256 * 2 ** 20, batchMax: 64 * 2 ** 20, each: 1_024 };
/** An older outcome gives way when that memory is full, because its batch may be gone. */
const keptMs = 86_400_000;
const reportMs = 60_000;
/** The most usage reports in one reply to a runner. It asks each second, so 50,000 calls can all report each minute. */
const reportsMax = 1_000;
/** A runner holds a request for five seconds if the budget is scarce. */
const leaseTimeoutMs = 20_000;
const batchesMax = 10_000;

const instances = new WeakMap<Agent, KeptCalls>();

export class KeptCalls {
  readonly #agent: Agent;
  /** By the DID of their runners. */
  readonly #batches = new Map<Did, Batch>();
  readonly #fencings = new BoundedMap<Did, number>(batchesMax);
  #charCount = 0;

  static of(agent: Agent): KeptCalls {
    return instances.getOrInsertComputed(agent, () => new KeptCalls(agent));
  }

  private constructor(agent: Agent) {
    this.#agent = agent;
    agent.calls.serve(keptSkill, ({ from, value }) => this.#answer(from, keptRequestForm.parse(value)));
    agent.on('over', () => this.abort());
  }

  /** Any other call goes straight to its handler. */
  take(call: IncomingCall, handle: CallHandler): unknown {
    const { kept } = call.terms;
    return kept === undefined ? handle(call) : this.#keep(call, kept, handle);
  }

  abort(): void {
    for (const { calls } of this.#batches.values()) {
      for (const { controller } of calls.values()) {
        controller.abort(new CallRefusal('cancelled', 'it was stopped during the call'));
      }
    }
  }

  async #keep(call: IncomingCall, terms: KeptTerms, handle: CallHandler): Promise<unknown> {
    this.#fence(call.from, terms.fencing);
    const kept = this.#batches.get(call.from)?.calls.get(terms.name) ?? this.#begin(call, terms, handle);

    // Only a call that still waits for a place ends with its request.
    call.signal.addEventListener('abort', () => {
      if (hasNotStarted(call.signal.reason?.kind)) kept.controller.abort(call.signal.reason);
    });

    const outcome = await kept.ended;
    if ('error' in outcome) throw outcome.error;
    return outcome;
  }

  #begin(call: IncomingCall, { name, lease }: KeptTerms, handle: CallHandler): KeptCall {
    const { from, deadlineAt } = call;
    this.#requireRoom(from);
    const batch = this.#batches.getOrInsertComputed(from, () => ({
      calls: new Map(),
      news: {},
      charCount: 0,
    }));
    const tab = new Tab(this.#agent, {
      lease,
      requestLease: (request) => this.#requestLease(from, { ...request, name }),
      watch: {
        noteAccepted: () => Object.assign(batch.news, { isAccepted: true }),
        noteOutage: (outage) => Object.assign(batch.news, { outage }),
      },
    });

    const controller = new AbortController();
    const { signal } = controller;
    const timeoutMs = deadlineAt - Date.now();
    const late = () => controller.abort(new CallRefusal('deadline', `it took more than ${timeoutMs} ms`));
    const timer = setTimeout(late, Math.min(timeoutMs, delayMsMax));

    let outputChars = 0;
    const run = async (): Promise<Outcome> => {
      const items: unknown[] = [];
      const emit = call.emit && (async (item: unknown) => void items.push(item));
      const terms = { ...call.terms, kept: undefined, account: tab.account.address };
      const returned = await handle({ ...call, signal, emit, terms, isOfBatch: true });

      const output = emit === undefined ? returned : items;
      outputChars = (await encodeValue(`The output of ${call.skill}`, output)).charCount;
      return { output };
    };

    // A handler may ignore its signal.
    const settled = new Promise<Outcome>((resolve) => {
      signal.addEventListener('abort', () => resolve({ error: signal.reason }));
      run().then(resolve, (error: unknown) => resolve({ error }));
    });
    const ended = settled.then(async (outcome) => {
      clearTimeout(timer);
      const report = await tab.close();
      kept.endedAt = Date.now();

      if ('error' in outcome && isNotStarted(outcome.error)) {
        this.#forget(from, name);
      } else if (batch.calls.get(name) === kept) {
        kept.charCount = keptChars.each + outputChars;
        batch.charCount += kept.charCount;
        this.#charCount += kept.charCount;
      }
      return { ...outcome, report };
    });

    const kept: KeptCall = { tab, controller, ended, reportedAt: Date.now(), charCount: 0 };
    batch.calls.set(name, kept);
    return kept;
  }

  #requireRoom(runner: Did): void {
    const isFull = () =>
      this.#charCount >= keptChars.max || (this.#batches.get(runner)?.charCount ?? 0) >= keptChars.batchMax;
    if (!isFull()) return;

    for (const [from, { calls }] of this.#batches) {
      for (const [name, { endedAt = Infinity }] of calls) {
        if (Date.now() - endedAt > keptMs) this.#forget(from, name);
      }
    }
    if (isFull()) {
      throw new CallRefusal('overloaded', 'it holds too many outputs that no runner has stored');
    }
  }

  #forget(from: Did, name: string): void {
    const batch = this.#batches.get(from);
    const kept = batch?.calls.get(name);
    if (batch === undefined || kept === undefined) return;

    if (kept.endedAt === undefined) cancel(kept);
    batch.charCount -= kept.charCount;
    this.#charCount -= kept.charCount;
    batch.calls.delete(name);
    if (batch.calls.size === 0) this.#batches.delete(from);
  }

  /** A runner that has lost its batch may not know that yet. */
  #fence(from: Did, fencing: number): void {
    if (fencing < (this.#fencings.get(from) ?? 0)) {
      throw new CallRefusal('denied', 'a later runner has the batch');
    }
    this.#fencings.set(from, fencing);
  }

  async #answer(from: Did, request: KeptRequest): Promise<unknown> {
    this.#fence(from, request.fencing);
    if (request.do === 'sync') return this.#sync(from, request);
    if (request.instance !== this.#agent.calls.instance) return { state: 'lost' };

    const outcome = await this.#batches.get(from)?.calls.get(request.name)?.ended;
    if (outcome === undefined || ('error' in outcome && isNotStarted(outcome.error))) {
      return { state: 'absent' };
    }
    return { ...outcome, state: 'ended', ...('error' in outcome && { error: describeError(outcome.error) }) };
  }

  async #sync(
    from: Did,
    { end, release, isLast, isTight }: KeptRequest & { do: 'sync' },
  ): Promise<SyncReply> {
    const batch = this.#batches.get(from);
    const reports: SyncReply['reports'] = {};
    if (batch === undefined) return { reports };

    for (const name of isLast ? [...batch.calls.keys()] : release) this.#forget(from, name);
    for (const name of end) {
      const kept = batch.calls.get(name);
      if (kept === undefined) continue;

      cancel(kept);
      reports[name] = (await kept.ended).report;
    }

    let reportCount = 0;
    for (const [name, kept] of batch.calls) {
      if (kept.endedAt !== undefined) continue;
      if (isTight) kept.tab.giveBack();
      if (reportCount >= reportsMax || Date.now() - kept.reportedAt < reportMs) continue;

      reportCount += 1;
      kept.reportedAt = Date.now();
      reports[name] = kept.tab.report;
    }

    const { news } = batch;
    batch.news = {};
    return { ...news, reports };
  }

  async #requestLease(runner: Did, request: LeaseRequest): Promise<LeaseAnswer> {
    try {
      const call = { skill: leaseSkill, value: request, isIdempotent: true, timeoutMs: leaseTimeoutMs };
      return leaseAnswerForm.parse(await this.#agent.calls.call(call, { replicas: () => [{ did: runner }] }));
    } catch {
      // The thinker asks again, and reports it if no runner returns.
      return 'wait';
    }
  }
}

const isNotStarted = (error: unknown) => error instanceof CallRefusal && hasNotStarted(error.kind);

function cancel({ controller }: KeptCall): void {
  controller.abort(new CallRefusal('cancelled', 'the call was cancelled'));
}
