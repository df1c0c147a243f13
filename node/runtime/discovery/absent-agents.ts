/**
 * Chooses the absent agents that a heartbeat names. Other nodes take every other agent for online, so the records of
 * those that no longer fit are withdrawn. An agent announces them again when it returns.
 */
import { type CapabilityRecord, isAboutDocuments } from '../../../discovery/capability-record.ts';
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isProofCapability } from '../../../protocol/identity/instance-proof.ts';
import type { OwnRecords, OwnRecordsComponents } from './own-records.ts';

/** The rest of a heartbeat is for agents without records, and for those whose withdrawals are on their way. */
const offeringMax = discoveryLimits.beaconAgentsMax - 50;
/** Shorter than the interval of heartbeats. A crowd that reconnects at once keeps its records. */
const withdrawAfterMs = 1_000;

export class AbsentAgents {
  readonly #parts: OwnRecordsComponents;
  readonly #index: GossipIndex;
  readonly #own: OwnRecords;
  /** The latest departure first. */
  #absent: readonly Did[] = [];
  #isWithdrawalDue = false;

  constructor(parts: OwnRecordsComponents, index: GossipIndex, own: OwnRecords) {
    this.#parts = parts;
    this.#index = index;
    this.#own = own;
  }

  /** Takes the disconnected agents, and returns all absent ones, those that matter most first. */
  update(disconnected: readonly Did[]): readonly Did[] {
    const fresh = new Set([...this.#own.departed(), ...disconnected]);
    const earlier = this.#absent.filter((did) => fresh.delete(did));
    this.#absent = [...fresh].reverse().concat(earlier);
    if (this.#absent.length <= offeringMax) return this.#absent;

    const { pinned, offering, others } = this.#classify();
    if (offering.length > 0 && pinned.length + offering.length > offeringMax) this.#withdrawSoon();
    return [...pinned, ...offering, ...others];
  }

  #classify() {
    const groups = Object.groupBy(this.#absent, (did) => {
      const records = this.#recordsOf(did);
      if (records.length === 0) return 'others';

      // This node cannot sign for an agent that has moved, and answers must name a source that is offline.
      const hasMoved = this.#parts.presence.local.get(did) === undefined;
      return hasMoved || records.some(isAboutDocuments) ? 'pinned' : 'offering';
    });
    const { pinned = [], offering = [], others = [] } = groups;
    return { pinned, offering, others };
  }

  /** The proof of an instance offers nothing, and its earlier messages still need it. */
  #recordsOf(agent: Did): readonly CapabilityRecord[] {
    return this.#index
      .recordsOf(agent, 'arrival')
      .map(({ body }) => body)
      .filter(({ node, capability }) => node === this.#parts.core.self && !isProofCapability(capability));
  }

  #withdrawSoon(): void {
    if (this.#isWithdrawalDue) return;
    this.#isWithdrawalDue = true;

    const { timers, clock } = this.#parts.core;
    const dueAtMs = clock.nowMs() + withdrawAfterMs;
    timers.apply('absent', { type: 'set-timer', timer: 'withdraw', dueAtMs }, () => this.#withdraw());
  }

  #withdraw(): void {
    this.#isWithdrawalDue = false;
    const { pinned, offering } = this.#classify();

    for (const did of offering.slice(Math.max(0, offeringMax - pinned.length))) {
      const agent = this.#parts.presence.local.get(did)!;
      for (const { capability } of this.#recordsOf(did)) this.#own.withdraw(agent, capability, 'absent');
    }
  }
}
