/**
 * Tracks which node each agent is attached to. The highest `seq` wins, so a moved agent is found as soon as its new
 * attachment record is seen, and a replayed old record has no effect.
 */

import type { Did, NodeId } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { CompactMap } from '../collections/compact-map.ts';
import { limits } from '../limits.ts';
import { type Ignored, ignore, type Machine, type MachineInput } from '../machine.ts';
import type { Attachment } from '../records.ts';
import type { Verified } from '../signing/signing.ts';
import { AgentTable } from './agent-table.ts';

export type RegistryInput =
  | (MachineInput & { readonly type: 'attachment-seen'; readonly attachment: Verified<Attachment> })
  /** Forget what has expired. */
  | (MachineInput & { readonly type: 'swept' });

export type RegistryEffect =
  | Ignored
  | {
      readonly type: 'agent-located';
      readonly agent: Did;
      readonly node: NodeId;
      readonly attachment: Attachment;
    }
  | { readonly type: 'agent-lost'; readonly agent: Did };

export interface RegistryInit {
  /** @default 100,000: at about 600 bytes each */
  readonly attachmentsMax?: number;
}

/** Earlier records retained per agent. Heuristic: one day for an agent that moves every few hours. */
const earlierMax = 8;

export class AttachmentRegistry implements Machine<RegistryInput, RegistryEffect> {
  /** Increases whenever an agent joins, leaves or moves. Use it to invalidate derived caches. */
  version = 0;
  readonly #attachmentsMax: number;
  readonly #byAgent = new AgentTable();
  /** Superseded records, newest first. Messages signed under them may still be in transit. */
  readonly #earlier = new CompactMap<Did, readonly Attachment[]>();

  constructor(init: RegistryInit = {}) {
    this.#attachmentsMax = init.attachmentsMax ?? 100_000;
  }

  step(input: RegistryInput): readonly RegistryEffect[] {
    return input.type === 'attachment-seen'
      ? this.#see(input.attachment, input.atMs)
      : this.#sweep(input.atMs);
  }

  get size(): number {
    return this.#byAgent.size;
  }

  /** How full the registry is, from 0 to 1. */
  get share(): number {
    return this.#byAgent.size / this.#attachmentsMax;
  }

  locate(agent: Did): Attachment | undefined {
    return this.#byAgent.get(agent);
  }

  /** Returns the attachment record that authorizes `key` to sign for `agent` with this scope. */
  authorize(agent: Did, key: Did, scope: Attachment['scopes'][number]): Attachment | undefined {
    const candidates = [this.#byAgent.get(agent), ...(this.#earlier.get(agent) ?? [])];
    return candidates.find((candidate) => candidate?.sessionKey === key && candidate.scopes.includes(scope));
  }

  /** Returns an agent's current record and its retained earlier ones, newest first. */
  history(agent: Did): readonly Attachment[] {
    const present = this.#byAgent.get(agent);
    return present === undefined ? [] : [present, ...(this.#earlier.get(agent) ?? [])];
  }

  /** All attachments, by agent. */
  list(): readonly Attachment[] {
    return this.#byAgent.list().sort((a, b) => compareText(a.agent, b.agent));
  }

  /** Agents that are attached somewhere, in no particular order. */
  agents(): Iterable<Did> {
    return this.#byAgent.agents();
  }

  /** Retains a superseded record, because its session key stays valid until it expires. */
  #keepEarlier(agent: Did, attachment: Attachment, atMs: number): void {
    const known = this.#earlier.get(agent) ?? [];
    if (known.some((entry) => entry.sig === attachment.sig)) return;
    const kept = [...known, attachment]
      .filter((entry) => entry.expiresAt > atMs)
      .sort((a, b) => b.seq - a.seq);
    this.#earlier.set(agent, kept.slice(0, earlierMax));
  }

  #see(attachment: Attachment, atMs: number): readonly RegistryEffect[] {
    const agent = attachment.agent as Did;
    const known = this.#byAgent.get(agent);
    // A future-dated record was rejected by all other nodes, so any record may replace it.
    if (known !== undefined && known.seq >= attachment.seq && known.at <= atMs + limits.clockSkewMs) {
      if (known.sig !== attachment.sig) this.#keepEarlier(agent, attachment, atMs);
      return ignore('not-newer');
    }
    if (known === undefined && this.#byAgent.size >= this.#attachmentsMax) return ignore('registry-full');
    if (known !== undefined) this.#keepEarlier(agent, known, atMs);
    this.#byAgent.set(attachment);
    this.version++;
    return [{ type: 'agent-located', agent, node: attachment.node as NodeId, attachment }];
  }

  #sweep(atMs: number): readonly RegistryEffect[] {
    const expired = this.#byAgent
      .list()
      .filter((entry) => entry.expiresAt <= atMs)
      .map((entry) => entry.agent as Did);
    for (const agent of expired) {
      this.#byAgent.delete(agent);
      this.version++;
      this.#earlier.delete(agent);
    }
    return expired.sort(compareText).map((agent) => ({ type: 'agent-lost', agent }));
  }
}
