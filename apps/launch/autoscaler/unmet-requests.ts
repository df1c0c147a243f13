/**
 * Detects broadcast requests that an agent of the served folder could meet, and notifies the requester while that agent
 * starts.
 */

import type { Agent, DeliveredOf } from '../../../client/connection/index.ts';
import { fitMin } from '../../../client/internal.ts';
import { createWordSimilarity } from '../../../node/internal.ts';
import { type JobMessage, jobMessage } from '../../../protocol/job/messages.ts';
import { needsMark, type ResourceNeeds } from '../../../protocol/own-marks.ts';
import type { KindPool } from './agent-pool.ts';

export interface UnmetNeedsInit {
  readonly agent: Agent;
  readonly pools: () => readonly KindPool[];
  /** Why none of this kind can start here; `undefined` when one can. */
  readonly findObstacle: (pool: KindPool) => string | undefined;
  /** Whether another machine runs one, or could. */
  readonly isElsewhere: (pool: KindPool, what: 'running' | 'room') => boolean;
  readonly onProblem: (problem: unknown) => void;
}

type Call = DeliveredOf<'broadcast'>;

/** Time limits: for an agent to start, for the validity of a notice to the requester, and for the agent's offer. */
const waitMs = { start: 300_000, word: 40_000, offerMin: 3_000, offerMax: 20_000, last: 1_000 } as const;
/** A running agent whose capability is at least this similar to a file's counts as equivalent. */
const sameMin = 0.8;
const needsMax = 256;

export class UnmetNeeds {
  readonly #init: UnmetNeedsInit;
  readonly #similarity = createWordSimilarity();
  readonly #needs = new Set<{
    readonly call: Call | undefined;
    readonly pools: readonly KindPool[];
    readonly sinceMs: number;
    told: { readonly doing: string; readonly atMs: number };
  }>();
  /** The requests that were repeated for newly started agents. */
  readonly #repeated = new Map<
    Call,
    { readonly ready: readonly KindPool[]; readonly atMs: number; readonly forMs: number }
  >();

  constructor(init: UnmetNeedsInit) {
    this.#init = init;
    init.agent.subscribe({ types: ['broadcast'] }, (event) => {
      const call = event.message as Call;
      if ((call.thread ?? call.id) === call.id) this.#hear(call.query, call).catch(init.onProblem);
    });
  }

  /** Loads the requests for missing skills that were recorded in the shared graph before this autoscaler started. */
  async catchUp(): Promise<void> {
    const { items } = await this.#init.agent.query('graph', undefined, {
      space: 'commons',
      types: ['need'],
      statuses: ['open'],
    });
    for (const { body } of items as { body: { capability?: string; text: string } }[]) {
      await this.#hear(body.capability ?? body.text);
    }
  }

  isNeeded(pool: KindPool): boolean {
    return (
      [...this.#needs].some(({ pools }) => pools.includes(pool)) ||
      [...this.#repeated.values()].some(({ ready }) => ready.includes(pool))
    );
  }

  /** Replies to each pending request whose agents have started or cannot be started. */
  look(): void {
    const { findObstacle, isElsewhere } = this.#init;
    for (const [call, { ready, atMs, forMs }] of this.#repeated) {
      const haveSpoken = ready.every((pool) => pool.hasSpokenSince(atMs));
      // From now on, the agents' own messages keep the requester waiting.
      if (haveSpoken) this.#say(call, { forMs: waitMs.last });
      if (haveSpoken || Date.now() > atMs + forMs) this.#repeated.delete(call);
    }
    for (const need of this.#needs) {
      const { call, pools, sinceMs, told } = need;
      const tookMs = Date.now() - sinceMs;
      const absent = pools.filter((pool) => pool.count().running === 0 && !isElsewhere(pool, 'running'));
      const starting = pools.filter((pool) => pool.count().running > 0 && !pool.isReady);
      const isComing = starting.length > 0 || absent.some((pool) => findObstacle(pool) === undefined);
      if (isComing && tookMs < waitMs.start) {
        const doing = starting.length > 0 ? `starts ${listNames(starting)}` : '';
        if (call?.job !== true && call?.ext?.waitsForSupply !== true) continue;
        if (doing === told.doing && Date.now() - told.atMs < waitMs.word / 4) continue;
        need.told = { doing, atMs: Date.now() };
        this.#say(call, { forMs: waitMs.word, ...(doing && { doing }) });
        continue;
      }
      this.#needs.delete(need);
      const ready = pools.filter((pool) => pool.isReady);
      const trouble = absent
        .filter((pool) => !isElsewhere(pool, 'room'))
        .map(
          (pool) => `could start ${pool.file.name}, but ${findObstacle(pool) ?? 'it did not come in time'}.`,
        )
        .join(' ');
      // A machine that is slow to start it is slow to bring its offer.
      const forMs = Math.min(waitMs.offerMax, Math.max(waitMs.offerMin, tookMs));
      if (call?.job === true && ready.length > 0) {
        this.#repeated.set(call, { ready, atMs: Date.now(), forMs });
      }
      if (call?.job === true) {
        this.#say(call, {
          forMs: ready.length > 0 ? forMs : 0,
          askAgain: ready.length > 0,
          ...(trouble && { trouble }),
        });
      } else if (call !== undefined) {
        for (const pool of ready) pool.offer(call.from, call.id);
      }
    }
  }

  async #hear(query: string, call?: Call): Promise<void> {
    const text = query.slice(0, 1_000);
    const absent = this.#init.pools().filter(({ file, isReady }) => !isReady && file.queue === undefined);
    const pools: KindPool[] = [];
    for (const pool of absent) {
      const { can } = pool.file;
      if (this.#similarity(can, text) < fitMin) continue;
      const [found] = await this.#init.agent.discover(can, {
        similarityMin: sameMin,
        needs: call?.ext?.[needsMark] as ResourceNeeds | undefined,
      });
      if (found?.isCovered !== true) pools.push(pool);
    }
    if (pools.length > 0 && this.#needs.size < needsMax) {
      this.#needs.add({ call, pools, sinceMs: Date.now(), told: { doing: '', atMs: Date.now() } });
      if (call?.job === true) {
        this.#say(call, { forMs: waitMs.word, doing: `has a file for ${listNames(pools)}` });
      }
    } else if (call?.job === true && absent.length > 0) {
      this.#say(call, {
        forMs: 0,
        startable: absent
          .slice(0, 5)
          .map(({ file }) => `${file.name} ("${file.can.slice(0, 80)}")`)
          .join(', '),
      });
    }
  }

  #say({ from, id }: Call, judging: JobMessage['judging']): void {
    this.#init.agent
      .send({ ...jobMessage(id, { judging }), to: from, thread: id })
      .catch(this.#init.onProblem);
  }
}

function listNames(pools: readonly KindPool[]): string {
  return pools.map(({ file }) => file.name).join(', ');
}
