/** Counts quota rejections per caller, reports them to the operator, and detects callers that keep retrying. */

import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { errorNameOf } from '../../protocol/errors.ts';
import { TokenBucket } from '../adapters/token-bucket.ts';
import type { Access } from '../permissions/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { TokenThrottle } from './token-throttle.ts';

export type Quota =
  'mail' | 'capabilities' | 'memory' | 'files' | 'approvals' | 'connections' | 'messages' | 'wrong tokens';

/** What the node knows about a caller's identity. */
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

/** Heuristic limits: as many rows as a person reads, and more rejections than a well-behaved program causes. */
const rowsMax = 1_000;
const agentsPerTokenMax = 5;
const reportEveryMs = 60_000;
const tolerance = { perSecond: 2, burst: 100 };

interface Tally {
  /** Counts by agent. Agents beyond the limit share the entry with the key `undefined`. */
  readonly hits: Map<string | undefined, QuotaHit>;
  readonly tolerance: TokenBucket;
  toldAtMs: number;
}

export class QuotaWatch {
  readonly lanes = new TokenThrottle(() => this.#peer.nowMs());
  readonly #peer: Pick<MeshPeer, 'events' | 'nowMs'>;
  /** Keyed by quota, token and address, since agent names are free to create. Ordered from least to most recent. */
  readonly #tallies = new BoundedMap<string, Tally>(rowsMax);

  constructor(peer: Pick<MeshPeer, 'events' | 'nowMs'>) {
    this.#peer = peer;
  }

  /** Records a rejection. Returns true if this token keeps exceeding the quota and the caller should be delayed. */
  report(quota: Quota, from: Caller, access?: Access): boolean {
    const caller = { tokenName: access?.name, ...from };
    // Exceeding the message rate already causes backpressure.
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
    const who: Caller =
      tally.hits.has(caller.agent) || tally.hits.size < agentsPerTokenMax ? caller : { tokenName, address };
    const count = (tally.hits.get(who.agent)?.count ?? 0) + 1;
    tally.hits.set(who.agent, { quota, ...who, count, lastAtMs: nowMs });
    if (nowMs - tally.toldAtMs >= reportEveryMs) {
      tally.toldAtMs = nowMs;
      this.#peer.events.note({ kind: 'quota', quota, ...caller, count });
    }
    return !tally.tolerance.take(1, nowMs);
  }

  /** Lists the callers that exceeded a quota, most rejections first. */
  list(): readonly QuotaHit[] {
    return [...this.#tallies.values()]
      .flatMap(({ hits }) => [...hits.values()])
      .sort((a, b) => b.count - a.count);
  }
}

const quotasByRefusal: ReadonlyMap<string | undefined, Quota> = new Map([
  ['slow-down', 'messages'],
  ['record-quota', 'capabilities'],
  ['memory-quota', 'memory'],
  ['daily-writes', 'memory'],
  ['too-much-waits', 'approvals'],
  ['mailbox-full', 'mail'],
  ['refused', 'mail'],
]);

/**
 * Returns the quota that an error or dead-letter receipt refers to, if any. Services thus need not report quotas
 * themselves.
 */
export function quotaOf(answer: string): Quota | undefined {
  if (!answer.startsWith('{"type":"error"') && !answer.startsWith('{"type":"receipt","level":"dead"')) {
    return undefined;
  }
  const { code, reason } = JSON.parse(answer) as { readonly code?: string; readonly reason?: string };
  return quotasByRefusal.get(code === undefined ? reason : errorNameOf(code));
}
