/**
 * Schedules and drafts this node's heartbeats (beacons), which carry its liveness, load and record digest. While another
 * node probes this one, it sends them only after a change and to renew a long lease.
 */
import type { NodeId } from '../../protocol/brand.ts';
import type { Persist, SetTimer } from '../../protocol/machine.ts';
import type { StoredRow } from '../../protocol/ports.ts';
import { discoveryLimits } from '../limits.ts';
import {
  type BeaconDraft,
  beaconIntervalMaxMs,
  beaconIntervalMinMs,
  beaconIntervalMs,
  longIntervalFactor,
  neighbourBeaconIntervalMs,
} from '../presence.ts';
import type { AwayAgents, GossipIndexEffect, GossipIndexInit } from './gossip-index-io.ts';
import type { PresenceLeases } from './presence-leases.ts';
import type { RecordTable } from './record-table.ts';

export const beaconBucket = 'discovery/beacon';
export const beaconTimer = 'gossip-index/beacon';

/**
 * Heartbeat sequence numbers follow the clock in ms and are reserved on disk in advance, so one write covers a minute.
 */
const beaconSeqStep = 60_000;

/** A change is sent this many times, because gossip can lose a message. */
const repeatCount = 2;

const none: ReadonlyMap<string, number> = new Map();

interface OwnBeaconsComponents {
  readonly table: RecordTable;
  readonly leases: PresenceLeases;
  /** The live list of connected nodes, which the gossip index updates in place. */
  readonly neighbours: readonly NodeId[];
}

export class OwnBeacons {
  readonly #parts: OwnBeaconsComponents;
  readonly #init: Required<GossipIndexInit>;
  #busy: ReadonlyMap<string, number> = none;
  #away: AwayAgents = new Set();
  #beaconSeq = 0;
  #beaconSeqReserved = 0;
  /** When the first heartbeat was signed, until a second one follows. The first states no interval. */
  #arrivedAtMs: number | undefined;
  #last: { readonly atMs: number; readonly intervalMs: number; readonly state: string } | undefined;
  /** How many more heartbeats are due regardless of changes, and how many of them call the roll. */
  #owedCount = 0;
  #callCount = 0;
  /** Whether the latest heartbeat calls the roll. */
  isRollCall = false;
  /** Until when another node is known to probe this one. */
  watchedUntilMs = 0;

  constructor(parts: OwnBeaconsComponents, init: Required<GossipIndexInit>) {
    this.#parts = parts;
    this.#init = init;
  }

  /** Restores the reserved sequence number from the rows of {@link beaconBucket}. */
  load(rows: readonly StoredRow[]): void {
    const reserved = Number(rows.find((row) => row.key === 'seq')?.value ?? 0);
    if (Number.isSafeInteger(reserved)) {
      this.#beaconSeqReserved = Math.max(0, reserved);
      this.#beaconSeq = this.#beaconSeqReserved;
    }
  }

  /** Sets the load and availability of local agents that the next heartbeat reports. */
  setLoad(busy: ReadonlyMap<string, number>, away: AwayAgents): void {
    this.#busy = busy;
    this.#away = away;
  }

  /** Returns a local agent's load from 0 to 1, or `undefined` if it is offline. */
  loadOf(agent: string): number | undefined {
    return this.#away.has(agent) ? undefined : (this.#busy.get(agent) ?? 0);
  }

  /** Records that the last heartbeat reached no other node, so that the next one is not postponed. */
  onUnheard(): void {
    this.#arrivedAtMs = undefined;
    this.repeat();
  }

  /** Sends the next heartbeats even if nothing changes, because some node may have missed the last one. */
  repeat(): void {
    this.#owedCount = repeatCount;
  }

  /** Asks all nodes for a heartbeat. */
  callRoll(atMs: number): readonly GossipIndexEffect[] {
    this.#callCount = repeatCount;
    this.repeat();
    return this.#signNext(atMs);
  }

  /** Sends a heartbeat now, unless one has just been sent. The next one covers a call that overtook it. */
  answerRollCall(atMs: number): readonly GossipIndexEffect[] {
    this.repeat();
    return atMs - (this.#last?.atMs ?? 0) < this.#intervalMs() / 2 ? [] : this.#signNext(atMs);
  }

  /** Drafts the final heartbeat, which announces that this node is shutting down. */
  leave(atMs: number): readonly GossipIndexEffect[] {
    return this.#signBeacon(atMs, this.#intervalMs(), true);
  }

  /** Sends the first heartbeat. A new node does not know the mesh size, so receivers choose the interval. */
  start(atMs: number): readonly GossipIndexEffect[] {
    this.#arrivedAtMs = undefined;
    if (!this.#init.keepsForeignRecords) return this.#signNext(atMs);
    this.#arrivedAtMs = atMs;
    return [...this.#signBeacon(atMs, beaconIntervalMaxMs), setBeaconTimer(atMs + beaconIntervalMinMs)];
  }

  /**
   * Sends a due heartbeat. The second one waits for the interval of the current mesh size, unless the node's records
   * have changed. That interval is rechecked repeatedly, because the mesh may shrink.
   */
  onTimer(atMs: number): readonly GossipIndexEffect[] {
    const arrivedAtMs = this.#arrivedAtMs;
    const { self } = this.#init;
    const told = this.#parts.leases.beaconOf(self)?.body.records.hash;
    if (arrivedAtMs !== undefined && told === this.#parts.table.digestOf(self).hash) {
      const dueAtMs = arrivedAtMs + beaconIntervalMs(this.#parts.leases.upCount);
      if (dueAtMs > atMs) return [setBeaconTimer(Math.min(dueAtMs, 2 * atMs - arrivedAtMs))];
    }
    this.#arrivedAtMs = undefined;
    return this.#signNext(atMs);
  }

  #signNext(atMs: number): readonly GossipIndexEffect[] {
    const intervalMs = this.#intervalMs();
    const isLong = this.#init.keepsForeignRecords && atMs < this.watchedUntilMs;
    const last = this.#last;
    const state = JSON.stringify([isLong, this.#describe()]);
    if (!isLong || state !== last?.state) this.repeat();
    const timer = setBeaconTimer(atMs + intervalMs);
    if (this.#owedCount === 0 && last !== undefined && atMs < last.atMs + last.intervalMs) return [timer];
    this.#owedCount = Math.max(0, this.#owedCount - 1);
    this.isRollCall = this.#callCount > 0;
    this.#callCount = Math.max(0, this.#callCount - 1);
    this.#last = { atMs, intervalMs: isLong ? longIntervalFactor * intervalMs : intervalMs, state };
    return [...this.#signBeacon(atMs, this.#last.intervalMs), timer];
  }

  #intervalMs(): number {
    return this.#init.keepsForeignRecords
      ? beaconIntervalMs(this.#parts.leases.upCount)
      : neighbourBeaconIntervalMs(this.#parts.neighbours.length);
  }

  #signBeacon(atMs: number, intervalMs: number, isLeaving = false): readonly GossipIndexEffect[] {
    this.#beaconSeq = Math.max(this.#beaconSeq + 1, atMs);
    const draft: BeaconDraft = {
      record: 'presence',
      mesh: this.#init.mesh,
      node: this.#init.self,
      seq: this.#beaconSeq,
      at: atMs,
      intervalMs,
      ...(isLeaving ? { leaving: true } : {}),
      ...this.#describe(),
    };
    return [...this.#reserveSeq(), { type: 'sign-beacon', draft }];
  }

  #describe(): Pick<BeaconDraft, 'records' | 'busy' | 'away'> {
    return { records: this.#parts.table.digestOf(this.#init.self), ...describeLoad(this.#busy, this.#away) };
  }

  #reserveSeq(): readonly Persist[] {
    if (this.#beaconSeq < this.#beaconSeqReserved) return [];
    this.#beaconSeqReserved = this.#beaconSeq + beaconSeqStep;
    const value = String(this.#beaconSeqReserved);
    return [{ type: 'persist', bucket: beaconBucket, key: 'seq', value }];
  }
}

function setBeaconTimer(dueAtMs: number): SetTimer {
  return { type: 'set-timer', timer: beaconTimer, dueAtMs };
}

function describeLoad(
  busy: ReadonlyMap<string, number>,
  away: AwayAgents,
): Pick<BeaconDraft, 'busy' | 'away'> {
  const busiest = [...busy]
    .filter(([, load]) => load > 0)
    .sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1))
    .slice(0, discoveryLimits.beaconAgentsMax)
    .map(([agent, load]) => ({ agent, load: Math.round(Math.min(1, load) * 100) / 100 }));
  // The caller lists the agents that matter most first.
  const gone = [...Iterator.from(away.values()).take(discoveryLimits.beaconAgentsMax)].sort();
  return {
    ...(busiest.length > 0 ? { busy: busiest } : {}),
    ...(gone.length > 0 ? { away: gone } : {}),
  };
}
