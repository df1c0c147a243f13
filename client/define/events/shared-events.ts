/**
 * Runs each event on one replica of an agent with `runOnce`. The others keep it until that replica confirms it, and take
 * over if it is lost or has missed the event. `python/ampmesh/define/shared_events.py` does the same.
 */
import * as z from 'zod';
import type { Did } from '../../../protocol/brand.ts';
import { evictOldest, oldestKey } from '../../../protocol/collections/bounded.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { chooseInstance, isOwnTurn, readInstances } from '../agent/run-once.ts';
import type { Self } from '../types.ts';

export interface SharedEvent {
  /** Names the handler and the event, in the same way on all replicas. */
  readonly key: string;
  /**
   * Orders the events with one key, such as the deposits of a trace. Handling an event also covers the earlier
   * events.
   */
  readonly at: number;
}

interface KeptEvent extends SharedEvent {
  readonly run: () => Promise<unknown>;
  readonly keptAtMs: number;
}

type Stage = 'done' | 'running' | 'kept' | 'unknown';

const eventsSkill = 'amp:events';
/** How often a replica asks the others about the events that it has kept for at least this long. */
const reviewMs = 2_000;
/** A replica that gets an event this late was probably frozen, so it asks first whether another has taken over. */
const lateMs = 10_000;
const replyMs = 5_000;
/** The most events whose keys fit into one call. */
const batchMax = 200;
/** The most events that are kept, and the most that are remembered as done. */
const eventsMax = 20_000;

const eventSchema = z.object({ key: z.string(), at: z.number() });
const requestSchema = z.object({
  done: z.array(eventSchema).default([]),
  asked: z.array(eventSchema).default([]),
});

export class SharedEvents {
  readonly #self: Self;
  readonly #hint: (line: string) => void;
  readonly #kept = new Map<string, KeptEvent>();
  readonly #running = new Set<SharedEvent>();
  /** By key: the latest event that is done, and the latest that another replica has done or asked about. */
  readonly #done = new Map<string, number>();
  readonly #othersKnow = new Map<string, number>();
  readonly #unconfirmed: SharedEvent[] = [];
  #confirming: Promise<void> = Promise.resolve();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isEnded = false;
  /** Runs an event that this replica takes over, so that a shutdown waits for it. */
  readonly #guard: (work: () => unknown) => unknown;

  constructor(self: Self, hint: (line: string) => void, guard: (work: () => unknown) => unknown) {
    this.#self = self;
    this.#hint = hint;
    this.#guard = guard;
    self.agent.calls.serve(eventsSkill, ({ from, value }) => this.#answer(from, value));
  }

  /**
   * Runs the event if it is this replica's turn, and otherwise keeps it.
   * @param turn chooses the replica
   */
  async take(
    turn: string,
    event: SharedEvent,
    run: () => Promise<unknown>,
    sentAtMs = Date.now(),
  ): Promise<void> {
    // A replica that has asked about the event may have taken it over since.
    const isOwn = (await isOwnTurn(this.#self, turn)) && !covers(this.#othersKnow, event);
    const isLate = Date.now() - sentAtMs > lateMs && (await readInstances(this.#self)).length > 1;
    if (isOwn && !isLate) return this.#run(event, run);
    if (covers(this.#done, event)) return;

    this.#kept.set(event.key, { ...event, run, keptAtMs: Date.now() });
    if (this.#kept.size > eventsMax) {
      this.#kept.delete(oldestKey(this.#kept));
      this.#hint(
        `${this.#self.name} keeps only ${eventsMax} events for other replicas, so their failure would lose some.`,
      );
    }
    this.#scheduleReview();
  }

  /** Takes over no further event. */
  end(): void {
    this.#isEnded = true;
    this.#kept.clear();
    clearTimeout(this.#timer);
  }

  async #run(event: SharedEvent, run: () => Promise<unknown>): Promise<void> {
    this.#running.add(event);
    try {
      await run();
    } finally {
      this.#running.delete(event);
      // The handler of a stopped agent may not have finished.
      if (!this.#self.signal.aborted) await this.#confirm(event);
    }
  }

  #confirm({ key, at }: SharedEvent): Promise<void> {
    this.#noteDone({ key, at });
    this.#unconfirmed.push({ key, at });

    // Events that end during one confirmation share the next. A replica that misses it asks.
    this.#confirming = this.#confirming.then(async () => {
      const done = this.#unconfirmed.splice(0, batchMax);
      if (done.length === 0) return;
      const others = await this.#listOthers().catch(() => []);
      await Promise.allSettled(others.map((did) => this.#send(did, { done })));
    });
    return this.#confirming;
  }

  #noteDone(event: SharedEvent): void {
    remember(this.#done, event);
    const kept = this.#kept.get(event.key);
    if (kept !== undefined && kept.at <= event.at) this.#kept.delete(event.key);
  }

  #scheduleReview(): void {
    if (this.#isEnded || this.#kept.size === 0) return;

    this.#timer ??= setTimeout(async () => {
      const due = [...this.#kept.values()].filter(({ keptAtMs }) => Date.now() - keptAtMs >= reviewMs);
      try {
        while (due.length > 0) await this.#review(due.splice(0, batchMax));
      } catch (error) {
        // A replica that does not answer may still run the events. That replica is asked again until it counts as
        // offline.
        if (!(error instanceof AmpError)) this.#self.agent.report(error as AmpError);
      }
      this.#timer = undefined;
      this.#scheduleReview();
    }, reviewMs);
  }

  /**
   * If no replica is running an event or has finished it, the replicas that keep the event choose which of them
   * runs it.
   */
  async #review(events: readonly KeptEvent[]): Promise<void> {
    const { did } = this.#self.agent;
    const asked = events.map(({ key, at }) => ({ key, at }));
    const others = await this.#listOthers();
    const replies = await Promise.all(others.map((other) => this.#ask(other, asked)));

    for (const [index, event] of events.entries()) {
      const stages = replies.map((reply) => reply[index]);
      if (stages.includes('done')) this.#noteDone(event);
      if (this.#kept.get(event.key) !== event || stages.includes('running')) continue;

      const keepers = [did, ...others.filter((_, at) => stages[at] === 'kept')];
      if (chooseInstance(event.key, keepers) !== did) continue;
      this.#kept.delete(event.key);
      this.#guard(() => this.#run(event, event.run));
    }
  }

  async #ask(other: Did, asked: readonly SharedEvent[]): Promise<readonly Stage[]> {
    try {
      return (await this.#send(other, { asked })) as Stage[];
    } catch (error) {
      // A version without `runOnce` handles events without confirming them.
      const kind = error instanceof AmpError && error.facts.kind;
      if (kind === 'unsupported' || kind === 'no-skill') return asked.map(() => 'done');
      throw error;
    }
  }

  async #answer(from: Did, value: unknown): Promise<readonly Stage[]> {
    const { done, asked } = requestSchema.parse(value);
    const instances = await readInstances(this.#self);
    if (!instances.some(({ did }) => did === from)) throw new Error('only its replicas may ask that');

    for (const event of done) this.#noteDone(event);
    const stages = asked.map((event) => this.#stageOf(event));
    for (const event of [...done, ...asked]) remember(this.#othersKnow, event);
    return stages;
  }

  #stageOf(event: SharedEvent): Stage {
    const isCovering = ({ key, at }: SharedEvent) => key === event.key && at >= event.at;
    if (covers(this.#done, event)) return 'done';
    if (this.#running.values().some(isCovering)) return 'running';

    const kept = this.#kept.get(event.key);
    return kept !== undefined && isCovering(kept) ? 'kept' : 'unknown';
  }

  async #listOthers(): Promise<readonly Did[]> {
    const instances = await readInstances(this.#self);
    return instances.flatMap(({ did, isOnline }) => (isOnline && did !== this.#self.agent.did ? did : []));
  }

  #send(did: Did, value: object): Promise<unknown> {
    const request = { skill: eventsSkill, value, timeoutMs: replyMs, isIdempotent: true };
    return this.#self.agent.calls.call(request, { replicas: () => [{ did }] });
  }
}

const covers = (latest: ReadonlyMap<string, number>, { key, at }: SharedEvent) =>
  (latest.get(key) ?? -1) >= at;

function remember(latest: Map<string, number>, { key, at }: SharedEvent): void {
  const known = latest.get(key) ?? at;
  latest.delete(key);
  latest.set(key, Math.max(known, at));
  evictOldest(latest, eventsMax);
}
