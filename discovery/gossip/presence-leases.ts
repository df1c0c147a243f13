/**
 * Tracks liveness with one lease per node, renewed by its heartbeats (beacons). Only a heartbeat with a higher sequence
 * number renews a lease, so a replay cannot revive a dead node.
 */

import type { NodeId } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import { limits } from '../../protocol/limits.ts';
import {
  type Ignored,
  ignore,
  type Machine,
  type MachineInput,
  type SetTimer,
} from '../../protocol/machine.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { discoveryLimits } from '../limits.ts';
import { leaseMsAmong, leaseMsOf, type SealedBeacon } from '../presence.ts';
import { type KnownNode, KnownNodes, type Named } from './known-nodes.ts';

export const leaseTimer = 'presence/lease';

export interface PresenceReceived extends MachineInput {
  readonly type: 'presence-received';
  readonly beacon: Verified<SealedBeacon>;
  /** The remaining lease time, if a third node forwarded the heartbeat. Absent if it came from the node itself. */
  readonly remainingMs?: number;
}

export interface LeaseTimerFired extends MachineInput {
  readonly type: 'timer-fired';
  readonly timer: string;
}

export type PresenceInput = PresenceReceived | LeaseTimerFired;

export type PresenceEffect =
  | { readonly type: 'node-up'; readonly node: NodeId }
  | { readonly type: 'node-down'; readonly node: NodeId; readonly reason: 'lease-over' | 'left' }
  | SetTimer
  | Ignored;

export class PresenceLeases implements Machine<PresenceInput, PresenceEffect> {
  readonly #nodes: KnownNodes;
  #leaseCount = 0;
  #upCount = 0;
  /** The cached, sorted list of live nodes, rebuilt after a change. */
  #up: readonly NodeId[] | undefined;
  #timerDueAtMs = Number.POSITIVE_INFINITY;

  /** `nodes` stores the leases, and can be shared with other per-node state. */
  constructor(nodes = new KnownNodes()) {
    this.#nodes = nodes;
  }

  step(input: PresenceInput): readonly PresenceEffect[] {
    switch (input.type) {
      case 'presence-received':
        return this.#renewLease(input);
      case 'timer-fired':
        return input.timer === leaseTimer ? this.#expire(input.atMs) : ignore('foreign-timer');
    }
  }

  isUp(node: NodeId, nowMs: number): boolean {
    const known = this.#nodes.get(node);
    return known?.isUp === true && known.untilMs > nowMs;
  }

  /**
   * Returns an agent's load from 0 to 1, or `undefined` if it is unreachable at that node. A node in `connected` counts
   * as alive however late its heartbeats are.
   */
  loadOf(agent: string, node: NodeId, nowMs: number, connected: readonly NodeId[] = []): number | undefined {
    const known = this.#nodes.get(node);
    const isThere = this.isUp(node, nowMs) || connected.includes(node);
    if (!isThere || known?.beacon?.body.leaving === true) return undefined;
    return known?.named?.away.has(agent) === true ? undefined : (known?.named?.loads.get(agent) ?? 0);
  }

  /** When an agent left that node, or the node stopped in order. `undefined` if it is there, or its node has crashed. */
  leftAt(agent: string, node: NodeId, nowMs: number): number | undefined {
    const { beacon, named } = this.#nodes.get(node) ?? {};
    const listedAt = named?.away.get(agent);
    if (beacon?.body.leaving === true) return listedAt ?? beacon.body.at;
    return this.isUp(node, nowMs) ? listedAt : undefined;
  }

  beaconOf(node: NodeId): Verified<SealedBeacon> | undefined {
    return this.#nodes.get(node)?.beacon;
  }

  remainingMs(node: NodeId, nowMs: number): number {
    const known = this.#nodes.get(node);
    return known?.isUp === true ? Math.max(0, known.untilMs - nowMs) : 0;
  }

  /** Nodes that are up, sorted. */
  nodesUp(): readonly NodeId[] {
    if (this.#up === undefined) {
      const up: NodeId[] = [];
      this.eachUp((node) => up.push(node));
      this.#up = up.sort(compareText);
    }
    return this.#up;
  }

  /** Visit the nodes that are up, in no particular order. */
  eachUp(visit: (node: NodeId) => void): void {
    this.#nodes.forEach((known, node) => {
      if (known.isUp) visit(node);
    });
  }

  get upCount(): number {
    return this.#upCount;
  }

  /** Ends the leases of these live nodes at `untilMs` at the latest, unless they are renewed. */
  shorten(nodes: readonly NodeId[], untilMs: number): readonly PresenceEffect[] {
    const effects: PresenceEffect[] = [];
    for (const node of nodes) {
      const known = this.#nodes.get(node)!;
      known.untilMs = Math.min(known.untilMs, untilMs);
      this.#setTimer(untilMs, effects);
    }
    return effects;
  }

  /** Gives a live node its full lease again, because it has answered a probe. */
  restore(node: NodeId, atMs: number): void {
    const known = this.#nodes.get(node);
    if (known?.isUp === true) known.untilMs = atMs + known.grantedMs;
  }

  #renewLease(input: PresenceReceived): readonly PresenceEffect[] {
    const { beacon, atMs } = input;
    const node = beacon.body.node as NodeId;
    const before = this.#nodes.get(node);
    const last = before?.beacon;
    if (last !== undefined && beacon.body.seq <= last.body.seq) return ignore('old-beacon');
    if (last === undefined && this.#leaseCount >= discoveryLimits.nodesMax) return ignore('too-many-nodes');
    const { body } = beacon;
    const grantedMs = leaseMsAmong(this.#upCount, body);
    // A forwarding node vouches for the remaining lease. Otherwise, an old heartbeat may be a replay.
    if (input.remainingMs === undefined && body.at + grantedMs + limits.clockSkewMs <= atMs) {
      return ignore('old-beacon');
    }
    const known = before ?? this.#nodes.entryOf(node);
    if (last === undefined) this.#leaseCount += 1;
    const wasUp = known.isUp;
    known.beacon = beacon;
    known.grantedMs = grantedMs;
    known.untilMs = atMs + Math.min(grantedMs, Math.max(0, input.remainingMs ?? grantedMs));
    known.isUp = body.leaving !== true && known.untilMs > atMs;
    // An earlier heartbeat may have had a longer lease than this one.
    const forgetAtMs = Math.max(atMs, body.at) + leaseMsOf(body) + limits.clockSkewMs;
    known.forgetAtMs = Math.max(known.forgetAtMs, forgetAtMs);
    // The first heartbeat does not tell when its agents left.
    known.named = namedIn(body, known.named, last === undefined ? Number.NEGATIVE_INFINITY : atMs);
    const effects: PresenceEffect[] = [];
    if (wasUp !== known.isUp) effects.push(this.#change(node, known.isUp));
    this.#setTimer(dueAtOf(known), effects);
    return effects;
  }

  #change(node: NodeId, isUp: boolean): PresenceEffect {
    this.#upCount += isUp ? 1 : -1;
    this.#up = undefined;
    return isUp ? { type: 'node-up', node } : { type: 'node-down', node, reason: 'left' };
  }

  #expire(nowMs: number): readonly PresenceEffect[] {
    const effects: PresenceEffect[] = [];
    const due: NodeId[] = [];
    for (const [node, known] of this.#nodes.entries()) {
      if (known.beacon === undefined) continue;
      if (known.isUp) this.#extend(known, known.beacon.body);
      if (dueAtOf(known) <= nowMs) due.push(node);
    }
    for (const node of due.sort(compareText)) {
      const known = this.#nodes.get(node)!;
      if (known.isUp && known.untilMs <= nowMs) {
        known.isUp = false;
        this.#upCount -= 1;
        this.#up = undefined;
        effects.push({ type: 'node-down', node, reason: 'lease-over' });
      }
      if (known.forgetAtMs > nowMs || known.untilMs > nowMs) continue;
      known.beacon = undefined;
      known.forgetAtMs = Number.NEGATIVE_INFINITY;
      known.named = undefined;
      this.#leaseCount -= 1;
      this.#nodes.sweep(node, known);
    }
    this.#timerDueAtMs = Number.POSITIVE_INFINITY;
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const [, known] of this.#nodes.entries()) {
      if (known.beacon !== undefined) dueAtMs = Math.min(dueAtMs, dueAtOf(known));
    }
    this.#setTimer(dueAtMs, effects);
    return effects;
  }

  /**
   * Extends a lease because the mesh has grown, which lengthens the heartbeat interval. The lease never exceeds its
   * duration from the signing time plus the allowed clock skew.
   */
  #extend(lease: KnownNode, body: SealedBeacon['body']): void {
    const grantedMs = leaseMsAmong(this.#upCount, body);
    if (grantedMs <= lease.grantedMs) return;
    const latestMs = body.at + grantedMs + limits.clockSkewMs;
    lease.untilMs = Math.max(lease.untilMs, Math.min(latestMs, lease.untilMs + grantedMs - lease.grantedMs));
    lease.grantedMs = grantedMs;
  }

  /** Sets the single timer to the earliest lease expiry or entry deletion. It is only ever moved earlier. */
  #setTimer(dueAtMs: number, effects: PresenceEffect[]): void {
    if (dueAtMs >= this.#timerDueAtMs) return;
    this.#timerDueAtMs = dueAtMs;
    effects.push({ type: 'set-timer', timer: leaseTimer, dueAtMs });
  }
}

function namedIn(
  { busy, away }: SealedBeacon['body'],
  before: Named | undefined,
  atMs: number,
): Named | undefined {
  if (busy === undefined && away === undefined) return undefined;
  const loads = new Map((busy ?? []).map((entry) => [entry.agent as string, entry.load]));
  return { loads, away: new Map(away?.map((agent) => [agent, before?.away.get(agent) ?? atMs])) };
}

function dueAtOf(lease: KnownNode): number {
  return lease.isUp ? lease.untilMs : Math.max(lease.untilMs, lease.forgetAtMs);
}
