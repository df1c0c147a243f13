/**
 * Keeps the records of absent agents from taking the room of others. An agent announces its records again when it returns.
 *
 * - A heartbeat names only so many absent agents. Other nodes take every other agent for online, so the records of
 *   those that no longer fit are withdrawn.
 * - A withdrawal keeps its place on every node for up to a day. So if absent agents hold too many places, the records
 *   of those that left first are retired: their withdrawals expire within seconds.
 */
import { type CapabilityRecord, isAboutDocuments } from '../../../discovery/capability-record.ts';
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import type { AwayAgents } from '../../../discovery/gossip/gossip-index-io.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isRequesterName } from '../../../protocol/identity/agent-name.ts';
import { isProofCapability } from '../../../protocol/identity/instance-proof.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgents } from '../presence/index.ts';
import { isRetired, type Withdrawals } from './withdrawals.ts';

const { beaconAgentsMax, recordsMax, recordsPerNodeMax } = discoveryLimits;
/** The rest of a heartbeat is for agents without records, and for those whose withdrawals are on their way. */
const offeringMax = beaconAgentsMax - 50;
/** Shorter than the interval of heartbeats. A crowd that reconnects at once keeps its records. */
const reviewAfterMs = 1_000;
/**
 * The most records of absent agents. A node that was cut off also holds as many outdated records, and both sets
 * together must leave it room.
 */
const absentRecordsMax = 3_000;
/** The same, once half of the mesh's room is taken. */
const crowdedRecordsMax = 300;
/** The share of the limit that remains after a review, so that not each departure causes one. */
const keptShare = 0.8;

export class AbsentAgents implements AwayAgents {
  readonly #core: PeerCore;
  readonly #local: LocalAgents;
  readonly #index: GossipIndex;
  readonly #withdrawals: Withdrawals;
  /** The absent agents that may have records which name this node, in the order of their departure. */
  readonly #holding = new Set<Did>();
  #named: readonly Did[] | undefined;
  #isReviewDue = false;

  constructor(core: PeerCore, local: LocalAgents, index: GossipIndex, withdrawals: Withdrawals) {
    this.#core = core;
    this.#local = local;
    this.#index = index;
    this.#withdrawals = withdrawals;
  }

  has(agent: string): boolean {
    return !this.#local.isOnline(agent as Did);
  }

  /** The agents that a heartbeat names, the most important first. */
  values(): readonly Did[] {
    this.#named ??= this.#chooseNamed();
    return this.#named;
  }

  /** Call this when an agent has connected, left or moved, or one of its records has appeared. */
  note(agent: Did): void {
    this.#named = undefined;
    if (this.#local.isOnline(agent)) this.#holding.delete(agent);
    else if (!this.#holding.has(agent) && this.#heldOf(agent).length > 0) {
      this.#holding.add(agent);
      this.reviewSoon();
    }
  }

  /** Whether absent agents hold places that a review can free. */
  get holdsRoom(): boolean {
    return this.#holding
      .values()
      .some((did) => this.#heldOf(did).length > 0 && this.#local.get(did) !== undefined);
  }

  /** For a record of a connected agent that does not fit. */
  retireAll(): void {
    this.#retire(0);
  }

  reviewSoon(): void {
    const mayExceed =
      this.#holding.size > offeringMax || this.#index.countOfNode(this.#core.self) > this.#findLimit(0);
    if (this.#isReviewDue || !mayExceed) return;
    this.#isReviewDue = true;

    const dueAtMs = this.#core.clock.nowMs() + reviewAfterMs;
    this.#core.timers.apply('absent', { type: 'set-timer', timer: 'withdraw', dueAtMs }, () =>
      this.#review(),
    );
  }

  #review(): void {
    this.#isReviewDue = false;
    this.#named = undefined;
    for (const did of this.#holding) if (this.#heldOf(did).length === 0) this.#holding.delete(did);

    const { pinned, offering } = this.#classify();
    for (const did of offering.slice(Math.max(0, offeringMax - pinned.length))) {
      for (const record of this.#offersOf(did)) {
        this.#withdrawals.withdraw(this.#local.get(did)!, record, 'absent');
      }
    }

    const liveCount = this.#local
      .listOnline()
      .reduce((sum, { did }) => sum + this.#index.heldOf(did).length, 0);
    this.#retire(this.#findLimit(liveCount));
  }

  #findLimit(liveCount: number): number {
    const usual = this.#index.countOfNode() > recordsMax / 2 ? crowdedRecordsMax : absentRecordsMax;
    return Math.min(usual, (recordsPerNodeMax - liveCount) / 2);
  }

  #retire(limit: number): void {
    const lastingOf = (did: Did) => this.#heldOf(did).filter((record) => !isRetired(record));
    const heldCount = this.#holding.values().reduce((sum, did) => sum + lastingOf(did).length, 0);
    if (heldCount <= limit) return;

    // At first each agent keeps one withdrawal, from which other nodes know that it is offline.
    let excess = heldCount - keptShare * limit;
    for (const isLastResort of [false, true]) {
      for (const did of this.#holding) {
        const agent = this.#local.get(did);
        if (excess <= 0) return;
        if (agent === undefined) continue;

        const records = lastingOf(did).filter((record) => isLastResort || !isLasting(record));
        const marker = isLastResort ? undefined : records.shift();
        if (marker !== undefined && marker.withdrawn !== true) {
          this.#withdrawals.withdraw(agent, marker, 'absent');
        }
        for (const record of records) this.#withdrawals.retire(agent, record);
        excess -= records.length;
      }
    }
  }

  #chooseNamed(): readonly Did[] {
    const { pinned, offering } = this.#classify();
    const named = new Set([...pinned, ...offering]);
    // Every past question has left a requester behind.
    const requesters: Did[] = [];
    for (const { did, name } of this.#local.listAbsent()) {
      if (named.size >= beaconAgentsMax) break;
      if (!isRequesterName(name)) named.add(did);
      else if (requesters.length < beaconAgentsMax) requesters.push(did);
    }
    return [...new Set([...named, ...requesters])];
  }

  /** The latest departure first. */
  #classify() {
    const { pinned = [], offering = [] } = Object.groupBy([...this.#holding].reverse(), (did) => {
      const records = this.#offersOf(did);
      if (records.length === 0) return 'others';

      // This node cannot sign for an agent that has moved, and answers must name a source that is offline.
      const hasMoved = this.#local.get(did) === undefined;
      return hasMoved || records.some(isAboutDocuments) ? 'pinned' : 'offering';
    });
    return { pinned, offering };
  }

  #heldOf(agent: Did): readonly CapabilityRecord[] {
    return this.#index
      .heldOf(agent)
      .map(({ sealed }) => sealed.body)
      .filter(({ node }) => node === this.#core.self);
  }

  /** The proof of an instance offers nothing, and its earlier messages still need it. */
  #offersOf(agent: Did): readonly CapabilityRecord[] {
    return this.#heldOf(agent).filter(
      ({ withdrawn, capability }) => !withdrawn && !isProofCapability(capability),
    );
  }
}

/** Whether others still need the record of an absent agent. */
function isLasting(record: CapabilityRecord): boolean {
  return isAboutDocuments(record) || isProofCapability(record.capability);
}
