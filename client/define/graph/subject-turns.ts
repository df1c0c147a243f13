/**
 * Shares the subjects of `onBelief` among the replicas of an agent with `runOnce`, also while replicas fail and return.
 * `python/ampmesh/graph/subject_turns.py` does the same.
 */
import type { Did } from '../../../protocol/brand.ts';
import { type AttachedAgent, listServing } from '../../connection/index.ts';
import { chooseInstance } from '../agent/run-once.ts';

/** After a partition, the graphs of both sides have merged within this time. */
const mergeMs = 60_000;
/** An ended belief is forgotten after this time, by which a failure of its replica is known. */
const endedKeptMs = 600_000;
const absentMax = 1_000;

interface Turn {
  /** Whether this replica has handled the subject's latest state as its owner. */
  isOwn: boolean;
  /** Until then, this replica handles changes beside the owner, which has returned. */
  sharedUntilMs: number;
  forgetAtMs: number;
}

export class SubjectTurns {
  readonly #own: Did;
  readonly #predicate: string;
  readonly #onInherit: (subject: string) => void;
  readonly #turns = new Map<string, Turn>();
  /** The replicas that this one has seen offline, or has lost sight of. The latest comes last. */
  readonly #absent = new Set<Did>();
  #serving: readonly Did[] = [];

  /** @param onInherit gets a subject whose owner has left, perhaps without handling its latest state */
  constructor(own: Did, predicate: string, onInherit: (subject: string) => void) {
    this.#own = own;
    this.#predicate = predicate;
    this.#onInherit = onInherit;
  }

  get isEmpty(): boolean {
    return this.#turns.size === 0;
  }

  /** Whether this replica handles a new state of the subject, by the latest {@link update}. */
  takes(subject: string, hasEnded: boolean): boolean {
    const isOwn = this.#ownerOf(subject) === this.#own;
    const { sharedUntilMs = 0 } = this.#turns.get(subject) ?? {};
    const forgetAtMs = hasEnded ? Date.now() + endedKeptMs : Infinity;
    this.#turns.set(subject, { isOwn, sharedUntilMs, forgetAtMs });
    return isOwn || Date.now() < sharedUntilMs;
  }

  forgetEnded(): void {
    for (const [subject, { forgetAtMs }] of this.#turns) {
      if (forgetAtMs <= Date.now()) this.#turns.delete(subject);
    }
  }

  /** Takes the present list of the agent's instances. */
  update(instances: readonly AttachedAgent[]): void {
    const serving = listServing(instances).map(({ did }) => did);
    const left = this.#serving.filter((did) => !serving.includes(did));
    const offline = instances.filter(({ isOnline }) => !isOnline).map(({ did }) => did);
    for (const did of [...left, ...offline]) this.#absent.add(did);
    for (const did of [...this.#absent].slice(0, -absentMax)) this.#absent.delete(did);
    if (left.length === 0 && serving.length === this.#serving.length) return;

    this.#serving = serving;
    for (const [subject, turn] of this.#turns) {
      const owner = this.#ownerOf(subject);
      if (owner === this.#own && !turn.isOwn) this.#onInherit(subject);
      // Cut off from the owner, this replica may have acted last, and on an old value. The owner sees no change then.
      if (owner !== this.#own && turn.isOwn && this.#absent.has(owner)) {
        turn.sharedUntilMs = Date.now() + mergeMs;
      }
      if (owner !== this.#own) turn.isOwn = false;
    }
  }

  #ownerOf(subject: string): Did {
    return chooseInstance(`${this.#predicate} ${subject}`, this.#serving) ?? this.#own;
  }
}
