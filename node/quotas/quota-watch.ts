/** Counts who was refused by which quota, tells the operator, and says when somebody keeps trying. */

import { TokenBucket } from '../adapters/token-bucket.ts';
import type { Access } from '../permissions/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { SlowLanes } from './slow-lane.ts';

export type Quota =
  | 'mail'
  | 'capabilities'
  | 'memory'
  | 'files'
  | 'approvals'
  | 'connections'
  | 'messages'
  | 'wrong tokens';

/** As much as the node knows of who it was. */
export interface Caller {
  readonly tokenName?: string | undefined;
  readonly address?: string | undefined;
  readonly agent?: string | undefined;
  readonly name?: string | undefined;
}

export interface QuotaHit extends Caller {
  readonly quota: Quota;
  /** Refusals since the node started. */
  readonly count: number;
  readonly lastAtMs: number;
}

/** Judgement, all four: what a person reads, and more refusals than a program collects before it notices. */
const rowsMax = 1_000;
const agentsPerTokenMax = 5;
const tellEveryMs = 60_000;
const tolerance = { perSecond: 2, burst: 100 };

interface Tally {
  /** By agent; further agents share the row without one. */
  readonly hits: Map<string | undefined, QuotaHit>;
  readonly tolerance: TokenBucket;
  toldAtMs: number;
}

export class QuotaWatch {
  readonly lanes = new SlowLanes(() => this.#peer.nowMs());
  readonly #peer: Pick<MeshPeer, 'events' | 'nowMs'>;
  /** By quota, token and address, since names of agents cost nothing. The latest comes last. */
  readonly #tallies = new Map<string, Tally>();

  constructor(peer: Pick<MeshPeer, 'events' | 'nowMs'>) {
    this.#peer = peer;
  }

  /** Note a refusal. True when this token keeps running into the quota, and the caller should be made to wait. */
  report(quota: Quota, from: Caller, access?: Access): boolean {
    const caller = { tokenName: access?.name, ...from };
    // Sending too fast is answered by reading more slowly already.
    const forMs = access === undefined || quota === 'messages' ? undefined : this.lanes.strike(access);
    if (forMs !== undefined) this.#peer.events.note({ kind: 'token-slowed', ...caller, quota, forMs });
    const nowMs = this.#peer.nowMs();
    const { tokenName, address } = caller;
    const key = `${quota} ${address} ${tokenName}`;
    const tally: Tally = this.#tallies.get(key) ?? {
      hits: new Map(),
      tolerance: new TokenBucket(tolerance, nowMs),
      toldAtMs: 0,
    };
    this.#tallies.delete(key);
    this.#tallies.set(key, tally);
    if (this.#tallies.size > rowsMax) this.#tallies.delete(this.#tallies.keys().next().value!);
    const who: Caller =
      tally.hits.has(caller.agent) || tally.hits.size < agentsPerTokenMax ? caller : { tokenName, address };
    const count = (tally.hits.get(who.agent)?.count ?? 0) + 1;
    tally.hits.set(who.agent, { quota, ...who, count, lastAtMs: nowMs });
    if (nowMs - tally.toldAtMs >= tellEveryMs) {
      tally.toldAtMs = nowMs;
      this.#peer.events.note({ kind: 'quota', quota, ...caller, count });
    }
    return !tally.tolerance.take(1, nowMs);
  }

  /** The most refused first. */
  list(): readonly QuotaHit[] {
    return [...this.#tallies.values()]
      .flatMap(({ hits }) => [...hits.values()])
      .sort((a, b) => b.count - a.count);
  }
}

const quotasByRefusal: ReadonlyMap<string | undefined, Quota> = new Map([
  ['AMP-1203', 'messages'],
  ['AMP-1605', 'capabilities'],
  ['AMP-1707', 'memory'],
  ['AMP-1708', 'memory'],
  ['AMP-1861', 'approvals'],
  ['mailbox-full', 'mail'],
  ['refused', 'mail'],
]);

/** The quota that a node's answer to an agent speaks of, if any. Every desk answers this way, so none has to report. */
export function quotaOf(answer: string): Quota | undefined {
  if (!answer.startsWith('{"type":"error"') && !answer.startsWith('{"type":"receipt","level":"dead"'))
    return undefined;
  const { code, reason } = JSON.parse(answer) as { readonly code?: string; readonly reason?: string };
  return quotasByRefusal.get(code ?? reason);
}
