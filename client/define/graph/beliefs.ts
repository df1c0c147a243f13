/**
 * Reads and follows what the agents believe. The rules are in `crdt/graph/count-voices.ts`, and
 * `python/ampmesh/graph/beliefs.py` does the same.
 */

import type { CountedBelief } from '../../../crdt/graph/index.ts';
import type { AmpError } from '../../../protocol/errors.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';
import { type Agent, sleep, unlessAborted } from '../../connection/index.ts';
import { type Known, openMemory } from '../../graph/index.ts';
import { whenUp } from '../agent/reconnect.ts';
import { readInstances } from '../agent/run-once.ts';
import type { Self } from '../types.ts';
import type { Belief, BeliefChange } from './graph-types.ts';
import { pageClaimsMax, type Replacement, space, standingStatuses, type Topic, types } from './own-claims.ts';
import { SubjectTurns } from './subject-turns.ts';

/** Between two looks at one subject. It also slows down handlers that answer each other. */
const pauseMs = 1_000;
const readsAtOnce = 16;
/** Between two looks at the replicas. No event reports that one has gone offline. */
const takeoverMs = 5_000;
/** No claim has this subject. */
const allSubjects = '';

export async function readBelief(agent: Agent, signal: AbortSignal, { subject, predicate }: Topic) {
  const asked = { type: 'query', what: 'beliefs', filter: { space, subject, predicate } };
  const { items } = await unlessAborted(agent.askNode(asked), signal);
  return (items as CountedBelief[])[0];
}

/** A report ends all claims up to the newest one of another value. An own claim after that makes it needless. */
export function planReport(
  value: unknown,
  present: CountedBelief | undefined,
  repeatable: readonly Known[],
): Replacement {
  if (present === undefined) return { same: undefined, endsClaims: { untilMs: 0, earlierMs: 0 } };

  const { endedMs, lastValue, lastMs, otherMs } = present.ends;
  const untilMs = toCanonicalJson(lastValue) === toCanonicalJson(value) ? otherMs : lastMs;
  const hasRival = untilMs > endedMs;
  const same = hasRival
    ? undefined
    : repeatable.find(({ provenance }) => Number(fieldsOf(provenance).at) > endedMs);
  return { same, endsClaims: { untilMs, earlierMs: endedMs } };
}

interface BeliefListeners {
  readonly onChange: (change: BeliefChange) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
  /** Only one replica of the agent handles each subject. */
  readonly isRunOnce: boolean;
}

/** Reports the beliefs of one predicate at the start, and then their changes. A subject waits for its listener. */
export class BeliefWatch {
  readonly #self: Self;
  readonly #predicate: string;
  readonly #listeners: BeliefListeners;
  /** The last reported state of each subject that has a belief. */
  readonly #reported = new Map<string, string>();
  /** The subjects that need another look, and the subjects that are being looked at. */
  readonly #stale = new Set<string>();
  readonly #busy = new Set<string>();
  /** The subjects whose belief is reported again, although it has not changed. */
  readonly #inherited = new Set<string>();
  readonly #turns: SubjectTurns | undefined;
  readonly #lastReads: Promise<unknown>[] = [];
  readonly #endReconnects: () => void;
  #unsubscribe: (() => void) | undefined;
  #readCount = 0;
  #isEnded = false;

  constructor(self: Self, predicate: string, listeners: BeliefListeners) {
    this.#self = self;
    this.#predicate = predicate;
    this.#listeners = listeners;
    if (listeners.isRunOnce) {
      this.#turns = new SubjectTurns(self.agent.did, predicate, (subject) => {
        this.#inherited.add(subject);
        this.#noteChange(subject);
      });
      this.#followReplicas(this.#turns).catch((error) => this.#report(error));
    }
    this.#endReconnects = self.agent.on('up', () => this.#followNode());
    this.#followNode();
  }

  end(): void {
    this.#isEnded = true;
    this.#endReconnects();
    this.#unsubscribe?.();
  }

  #followNode(): void {
    const { agent } = this.#self;
    const filter = { topic: 'graph', space, predicate: this.#predicate, by: 'voices' };
    this.#unsubscribe ??= agent.subscribe(filter, ({ changes }) => {
      for (const { subject = allSubjects } of changes as { subject?: string }[]) this.#noteChange(subject);
    });

    this.#noteChange(allSubjects);
  }

  async #followReplicas(turns: SubjectTurns): Promise<void> {
    while (!this.#isEnded) {
      await sleep(takeoverMs, this.#self.signal);
      turns.forgetEnded();
      if (turns.isEmpty) continue;

      await readInstances(this.#self).then(
        (instances) => turns.update(instances),
        // The next look follows in any case.
        (error: AmpError) => isErrorNamed(error, 'timed-out') || this.#report(error),
      );
    }
  }

  #noteChange(subject: string): void {
    this.#stale.add(subject);
    if (!this.#busy.has(subject)) this.#lookWhileStale(subject).catch((error) => this.#report(error));
  }

  async #lookWhileStale(subject: string): Promise<void> {
    this.#busy.add(subject);
    try {
      while (this.#stale.delete(subject) && !this.#isEnded) {
        await (subject === allSubjects ? this.#lookAtAll() : this.#lookAt(subject)).catch(
          (error: AmpError) => {
            // A busy node has not answered in time, and no further event may come.
            if (isErrorNamed(error, 'timed-out')) this.#stale.add(subject);
            else this.#report(error);
          },
        );
        await sleep(pauseMs, this.#self.signal);
      }
    } finally {
      this.#busy.delete(subject);
    }
  }

  async #lookAt(subject: string): Promise<void> {
    const lane = this.#readCount++ % readsAtOnce;
    const read = Promise.allSettled([this.#lastReads[lane]]).then(() =>
      this.#self.graph.get(subject, this.#predicate),
    );
    this.#lastReads[lane] = read;

    const belief = await read;
    const state = belief && describeState(belief);
    if (state === this.#reported.get(subject) && !this.#inherited.has(subject)) return;
    if (this.#turns !== undefined) this.#turns.update(await readInstances(this.#self));
    if (this.#isEnded) return;

    this.#inherited.delete(subject);
    if (state === undefined) this.#reported.delete(subject);
    else this.#reported.set(subject, state);
    if (this.#turns?.takes(subject, belief === undefined) === false) return;
    await this.#listeners.onChange({ subject, belief });
  }

  async #lookAtAll(): Promise<void> {
    const { agent, signal } = this.#self;
    await whenUp(agent, signal);

    const subjects = new Set(this.#reported.keys());
    const query = { types, predicate: this.#predicate, statuses: standingStatuses, limit: pageClaimsMax };
    for (let cursor = {}; ;) {
      const page = await unlessAborted(openMemory(agent, space).query({ ...query, ...cursor }), signal);
      for (const { body } of page) if (body.subject) subjects.add(body.subject);
      if (!page.isCut || page.length === 0) break;
      cursor = { after: page.at(-1)!.id };
    }
    for (const subject of subjects) this.#noteChange(subject);
  }

  #report(error: AmpError): void {
    if (!this.#self.signal.aborted && !this.#isEnded) this.#listeners.onError(error);
  }
}

/** A checker must also learn that an unconfirmed value has a new claim. */
function describeState({ value, status, claim }: Belief): string {
  return toCanonicalJson([value, status, status === 'fact' ? '' : claim.id]);
}
