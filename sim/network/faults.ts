/**
 * Network faults as rules that pass, delay, duplicate or drop packets. Rules apply in order: delays and copies add up,
 * and the first drop ends the evaluation. Each rule has a time range, so that every fault can heal.
 */
import type { RandomStream } from '../clock/random.ts';
import { ticksPerMs } from '../clock/ticks.ts';

/** The effect of the fault rules on one packet. The object is reused, so read it before the next decision. */
export interface PacketFate {
  /** 0 drops it, 1 passes it, 2 duplicates it. */
  copies: number;
  delayTicks: number;
}

export type FaultRule = { readonly fromMs?: number; readonly untilMs?: number } & (
  | { readonly kind: 'drop'; readonly share: number; readonly peers?: readonly number[] }
  | { readonly kind: 'duplicate'; readonly share: number }
  /** Reorders packets by delaying a share of them for up to `delayMsMax`. */
  | { readonly kind: 'reorder'; readonly share: number; readonly delayMsMax: number }
  /** Delays the packets of these peers, either all of them or only those addressed to `to`. */
  | {
      readonly kind: 'slow';
      readonly peers: readonly number[];
      readonly to?: readonly number[];
      readonly delayMs: number;
    }
  /** These peers receive but never send. */
  | { readonly kind: 'silent'; readonly peers: readonly number[] }
  /** Partitions the peers into islands that cannot reach each other. A peer in no island is isolated. */
  | { readonly kind: 'islands'; readonly islands: readonly (readonly number[])[] }
  /** Drops packets from `from` to `to`. The other direction still works. */
  | { readonly kind: 'one-way'; readonly from: readonly number[]; readonly to: readonly number[] }
  /** Isolates one of `islandCount` groups of peers, and moves on to the next group every `everyMs`. */
  | { readonly kind: 'rotating'; readonly islandCount: number; readonly everyMs: number }
);

export type PacketFaults = Pick<FaultRules, 'decide'>;

export class FaultRules {
  readonly #rules: readonly CompiledRule[];
  readonly #fate: PacketFate = { copies: 1, delayTicks: 0 };
  #isOver = false;
  /** How many packets each rule affected. A rule that never applied indicates a mistake in the scenario. */
  readonly hits: Float64Array;

  constructor(rules: readonly FaultRule[], peerCount: number, random: RandomStream) {
    this.#rules = rules.map((rule, index) => compileRule(rule, peerCount, random.split('fault', index)));
    this.hits = new Float64Array(rules.length);
  }

  /** Disables all rules, regardless of their time windows. */
  end(): void {
    this.#isOver = true;
  }

  /** Whether a rule makes this peer `silent` or `slow` now. */
  faultOf(peer: number, nowTick: number): string | undefined {
    if (this.#isOver) return undefined;
    return this.#rules.find(
      ({ fromTick, untilTick, faulty }) => faulty?.has(peer) && nowTick >= fromTick && nowTick < untilTick,
    )?.kind;
  }

  decide(from: number, to: number, nowTick: number): PacketFate {
    const fate = this.#fate;
    fate.copies = 1;
    fate.delayTicks = 0;
    if (this.#isOver) return fate;
    for (let i = 0; i < this.#rules.length && fate.copies > 0; i++) {
      const rule = this.#rules[i]!;
      if (nowTick < rule.fromTick || nowTick >= rule.untilTick) continue;
      if (rule.apply(from, to, nowTick, fate)) this.hits[i] = this.hits[i]! + 1;
    }
    return fate;
  }
}

interface CompiledRule {
  readonly kind: FaultRule['kind'];
  readonly faulty: ReadonlySet<number> | undefined;
  readonly fromTick: number;
  readonly untilTick: number;
  /** Applies the rule to a packet. Returns true if it changed `fate`. */
  readonly apply: (from: number, to: number, nowTick: number, fate: PacketFate) => boolean;
}

function compileRule(rule: FaultRule, peerCount: number, random: RandomStream): CompiledRule {
  return {
    kind: rule.kind,
    faulty: rule.kind === 'silent' || rule.kind === 'slow' ? new Set(rule.peers) : undefined,
    fromTick: (rule.fromMs ?? 0) * ticksPerMs,
    untilTick: (rule.untilMs ?? Number.POSITIVE_INFINITY) * ticksPerMs,
    apply: compileEffect(rule, peerCount, random),
  };
}

function compileEffect(rule: FaultRule, peerCount: number, random: RandomStream): CompiledRule['apply'] {
  switch (rule.kind) {
    case 'drop': {
      const only = rule.peers === undefined ? undefined : markPeers(rule.peers, peerCount);
      return (from, to, _now, fate) =>
        (only === undefined || only[from] === 1 || only[to] === 1) &&
        random.unit() < rule.share &&
        drop(fate);
    }
    case 'duplicate':
      return (_from, _to, _now, fate) => {
        if (random.unit() >= rule.share) return false;
        fate.copies++;
        return true;
      };
    case 'reorder':
      return (_from, _to, _now, fate) =>
        random.unit() < rule.share && wait(fate, random.unit() * rule.delayMsMax);
    case 'slow': {
      const slow = markPeers(rule.peers, peerCount);
      return (from, to, _now, fate) =>
        slow[from] === 1 && rule.to?.includes(to) !== false && wait(fate, rule.delayMs);
    }
    case 'silent': {
      const silent = markPeers(rule.peers, peerCount);
      return (from, _to, _now, fate) => silent[from] === 1 && drop(fate);
    }
    case 'islands': {
      const island = new Int32Array(peerCount);
      rule.islands.forEach((peers, index) => {
        for (const peer of peers) island[peer] = index + 1;
      });
      return (from, to, _now, fate) => (island[from] !== island[to] || island[from] === 0) && drop(fate);
    }
    case 'one-way': {
      const senders = markPeers(rule.from, peerCount);
      const receivers = markPeers(rule.to, peerCount);
      return (from, to, _now, fate) => senders[from] === 1 && receivers[to] === 1 && drop(fate);
    }
    case 'rotating': {
      const everyTicks = rule.everyMs * ticksPerMs;
      const slice = (peer: number) => peer % rule.islandCount;
      return (from, to, now, fate) => {
        const cut = Math.floor(now / everyTicks) % rule.islandCount;
        const isSenderCut = slice(from) === cut;
        const isReceiverCut = slice(to) === cut;
        return isSenderCut !== isReceiverCut && drop(fate);
      };
    }
  }
}

function markPeers(peers: readonly number[], peerCount: number): Uint8Array {
  const marks = new Uint8Array(peerCount);
  for (const peer of peers) marks[peer] = 1;
  return marks;
}

function drop(fate: PacketFate): true {
  fate.copies = 0;
  return true;
}

function wait(fate: PacketFate, ms: number): true {
  fate.delayTicks += Math.round(ms * ticksPerMs);
  return true;
}

/** Splits the peers into two halves by index. */
export function halves(peerCount: number): readonly (readonly number[])[] {
  const middle = peerCount >> 1;
  return [range(0, middle), range(middle, peerCount)];
}

/** Splits the peers into `islandCount` consecutive groups of nearly equal size. */
export function evenIslands(peerCount: number, islandCount: number): readonly (readonly number[])[] {
  return Array.from({ length: islandCount }, (_, i) =>
    range(Math.floor((i * peerCount) / islandCount), Math.floor(((i + 1) * peerCount) / islandCount)),
  );
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}
