/**
 * The node's record of the workers that its agents use, for each kind of work. The node sees calls itself, and agents
 * report other work with `track_work`. The record is in memory, and a new agent on this node profits from it at once.
 */
import type { Did } from '../../../protocol/brand.ts';
import { BoundedMap, BoundedSet } from '../../../protocol/collections/bounded.ts';
import {
  type Avoidance,
  type WorkEnd,
  WorkerHealth,
  type WorkerReport,
} from '../../../protocol/work/index.ts';
import type { PeerCore } from '../core/index.ts';

export interface TrackedWork {
  readonly requester: Did;
  readonly worker: Did;
  readonly id: string;
}

type Finding = Omit<WorkerReport, 'name' | 'machine'>;

/** Work becomes overdue without an event. */
const checkMs = 250;
const kindsMax = 1_024;
const openMax = 16_384;
const lateMax = 1_024;

export class HealthService {
  readonly #core: PeerCore;
  readonly #onChange: () => void;
  readonly #kinds = new BoundedMap<string, WorkerHealth>(kindsMax);
  /** By requester and key. */
  readonly #open = new Map<Did, Map<string, { readonly kind: string; readonly worker: Did }>>();
  /** The kinds with open work or an avoided worker, and a summary of what agents were last notified of. */
  readonly #active = new Map<string, string>();
  readonly #lateKeys = new BoundedSet<string>(lateMax);
  #isChecking = false;

  /** `onChange` is called when a worker is newly avoided, or no longer. */
  constructor(core: PeerCore, onChange: () => void) {
    this.#core = core;
    this.#onChange = onChange;
  }

  begin(work: TrackedWork, kind: string, promisedMs?: number): void {
    const key = keyOf(work);
    const open = this.#open.get(work.requester) ?? new Map();
    if (open.has(key)) return;
    if (open.size >= openMax) return this.#core.countIgnored('health', 'too-much-work');
    this.#open.set(work.requester, open.set(key, { kind, worker: work.worker }));

    if (!this.#kinds.has(kind)) {
      this.#kinds.set(kind, new WorkerHealth(kind.startsWith('[skill:')));
    }
    this.#kinds.get(kind)!.begin(work.worker, key, this.#core.clock.nowMs(), promisedMs);
    if (!this.#active.has(kind)) this.#active.set(kind, '');
    this.#checkLater();
  }

  end(work: TrackedWork, end: WorkEnd, isExpired = false): void {
    this.#end(work.requester, keyOf(work), end, isExpired);
  }

  /** Ends the work of a requester that has disconnected. */
  abandon(requester: Did): void {
    for (const key of this.#open.get(requester)?.keys() ?? []) this.#end(requester, key, 'abandoned');
    this.#open.delete(requester);
  }

  /** Whether this recent work succeeded, but late. */
  wasLate(work: TrackedWork): boolean {
    return this.#lateKeys.has(keyOf(work));
  }

  avoidanceOf(kind: string, worker: string): Avoidance | undefined {
    return this.#kinds.get(kind)?.avoidanceOf(worker, this.#core.clock.nowMs());
  }

  /** The kinds that have an avoided worker, and another worker that can go first. */
  listContestedKinds(): string[] {
    return [...this.#active].flatMap(([kind, summary]) => {
      const [, second] = this.#kinds.get(kind)?.workers() ?? [];
      return summary === '' || second === undefined ? [] : kind;
    });
  }

  /** The workers that are avoided or on trial. A kind's only worker is listed too, because others may not have been tried. */
  list(kinds: Iterable<string>): Finding[] {
    const nowMs = this.#core.clock.nowMs();
    return [...kinds].flatMap((kind) => {
      const health = this.#kinds.get(kind);
      return [...(health?.workers() ?? [])].flatMap((agent) => {
        const avoidance = health!.avoidanceOf(agent, nowMs);
        return avoidance !== undefined || health!.isOnTrial(agent) ? { kind, agent, ...avoidance } : [];
      });
    });
  }

  onTimer(): void {
    this.#isChecking = false;
    for (const kind of this.#active.keys()) this.#check(kind);
    if (this.#active.size > 0) this.#checkLater();
  }

  #end(requester: Did, key: string, end: WorkEnd, isExpired = false): void {
    const open = this.#open.get(requester);
    const work = open?.get(key);
    if (work === undefined) return;
    open!.delete(key);

    const isBad = this.#kinds.get(work.kind)?.end(work.worker, key, end, this.#core.clock.nowMs(), isExpired);
    if (!isBad) return;
    this.#check(work.kind);

    if (end === 'done') this.#lateKeys.add(key);
  }

  #check(kind: string): void {
    const summary = this.list([kind])
      .flatMap(({ agent, reason }) => (reason ? `${agent} ${reason}` : []))
      .join();
    if (summary !== (this.#active.get(kind) ?? '')) this.#onChange();

    if (summary === '' && !this.#kinds.get(kind)?.hasOpenWork) this.#active.delete(kind);
    else this.#active.set(kind, summary);
  }

  #checkLater(): void {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const dueAtMs = this.#core.clock.nowMs() + checkMs;
    this.#core.timers.apply('health', { type: 'set-timer', timer: 'check', dueAtMs }, this);
  }
}

const keyOf = ({ requester, worker, id }: TrackedWork) =>
  `${id} ${worker.slice(-12)} ${requester.slice(-12)}`;
