/**
 * Signs the withdrawals of this node's records. A retired record's withdrawal expires within seconds, and each node that
 * has seen it still remembers its sequence number. A node that has missed it gets another one when it shows the record.
 */
import {
  absentTag,
  type CapabilityRecord,
  sealCapability,
  withdrawalOf,
} from '../../../discovery/capability-record.ts';
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import type { GossipIndexInput } from '../../../discovery/gossip/gossip-index-io.ts';
import { type IndexMessage, type IndexMessageOf, shortIdLength } from '../../../discovery/index-messages.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { epochTag, readEpoch } from '../../../protocol/privacy/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent, LocalAgents } from '../presence/index.ts';

export interface WithdrawalsHost {
  readonly index: GossipIndex;
  step(input: GossipIndexInput): void;
  send(to: NodeId, message: IndexMessage): void;
}

/** The shortest life of a retired record's withdrawal. They expire together, because each expiry scans all records. */
const retiredMs = 5_000;
/** The life doubles with each repetition, because a node whose clock is ahead takes a short one for expired. */
const doublingsMax = 5;
/** Repetitions leave this share of the node's room to connected agents. */
const repairedShareMax = 0.75;
const retiredTag = 'amp/retired';
/** The key `until` holds the time at which the last retired record would have expired. */
const bucket = 'retired-records-1';

export const isRetired = ({ withdrawn, tags }: CapabilityRecord): boolean =>
  withdrawn === true && tags?.includes(retiredTag) === true;

export class Withdrawals {
  readonly #core: PeerCore;
  readonly #local: LocalAgents;
  readonly #host: WithdrawalsHost;
  #retiredUntilMs: number | undefined;

  constructor(core: PeerCore, local: LocalAgents, host: WithdrawalsHost) {
    this.#core = core;
    this.#local = local;
    this.#host = host;
  }

  withdraw(agent: LocalAgent, record: CapabilityRecord, reason?: 'absent'): void {
    // Other nodes could not verify a withdrawal that outlives the agent's attachment.
    this.#announce(agent, record, reason && { tags: [absentTag], expiresAt: record.expiresAt });
  }

  /** For a private folder that is no longer shared. The withdrawal raises its epoch, so that nodes erase its jobs. */
  withdrawPrivate(agent: LocalAgent, record: CapabilityRecord): void {
    const epoch = readEpoch(record.tags);
    if (epoch === undefined || record.withdrawn === true) return;

    const nowMs = this.#core.clock.nowMs();
    const tags = [`${epochTag}${Math.max(epoch + 1, nowMs)}`];
    this.#announce(agent, record, { tags, expiresAt: nowMs + discoveryLimits.recordLifetimeMs });
  }

  retire(agent: LocalAgent, record: CapabilityRecord, lifeMs = retiredMs): void {
    const endMs = retiredMs * Math.ceil((this.#core.clock.nowMs() + lifeMs) / retiredMs);
    this.#announce(agent, record, {
      tags: [absentTag, retiredTag],
      expiresAt: Math.min(endMs, record.expiresAt),
    });

    if (record.expiresAt <= this.#readRetiredUntil()) return;
    this.#retiredUntilMs = record.expiresAt;
    this.#core.turn.persist(bucket, 'until', String(record.expiresAt));
  }

  /**
   * A pull lists this node's records that its sender has. If some of them are gone here, this method asks for the
   * missing records.
   */
  onPull(from: NodeId, { wants }: IndexMessageOf<'pull'>): void {
    const { self, clock, turn } = this.#core;
    if (clock.nowMs() >= this.#readRetiredUntil()) return;

    for (const want of wants.filter(({ node }) => node === self)) {
      const held = new Set(
        this.#host.index.recordsOfNode(self).map(({ sealed }) => sealed.id.slice(0, shortIdLength)),
      );
      const have = want.have.filter((id) => held.has(id));
      if (have.length < want.have.length) {
        turn.afterCommit(() => this.#host.send(from, { kind: 'pull', wants: [{ ...want, have }] }));
      }
    }
  }

  /** Call this after the index has judged a record from another node. */
  onReceived(record: CapabilityRecord): void {
    const { index } = this.#host;
    if (record.node !== this.#core.self || index.recordOf(record.agent, record.capability) !== undefined) {
      return;
    }

    const agent = this.#local.get(record.agent as Did);
    const hasRoom = index.countOfNode(this.#core.self) < repairedShareMax * discoveryLimits.recordsPerNodeMax;
    const missedCount = index.nextSeq(record.agent, record.capability) - 1 - record.seq;
    if (agent !== undefined && hasRoom && missedCount > 0) {
      this.retire(agent, record, retiredMs * 2 ** Math.min(missedCount, doublingsMax));
    }
  }

  #readRetiredUntil(): number {
    this.#retiredUntilMs ??= Number(this.#core.store.get(bucket, 'until') ?? 0);
    return this.#retiredUntilMs;
  }

  #announce(
    agent: LocalAgent,
    record: CapabilityRecord,
    terms: { tags: string[]; expiresAt: number } | undefined,
  ): void {
    const { self, clock, keys } = this.#core;
    const authority = agent.isHosted
      ? {}
      : { key: agent.attachment.sessionKey, attachment: agent.attachment };
    const {
      key: _key,
      attachment: _attachment,
      ...draft
    } = withdrawalOf({ ...record, node: self }, clock.nowMs());
    const seq = this.#host.index.nextSeq(record.agent, record.capability);
    this.#host.step({
      type: 'announce',
      entry: { capability: sealCapability({ ...draft, ...authority, ...terms, seq }, keys) },
      atMs: clock.nowMs(),
    });
  }
}
