/** Batches one turn's delivery receipts for local senders, grouped by level, receiver and reason. */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { LocalAgents } from '../presence/index.ts';

export interface MessageFact {
  readonly id: MessageId;
  readonly receiver: Did;
  readonly level: string;
  readonly reason?: string | undefined;
}

interface Joined {
  readonly level: string;
  readonly receiver: Did | undefined;
  readonly reason: string | undefined;
  readonly ids: MessageId[];
}

/** Maximum number of message ids in one receipt. */
const idsMax = 1_024;

export class AgentReceipts {
  readonly #bySender = new CompactMap<Did, Map<string, Joined>>();

  add(sender: Did, fact: MessageFact): void {
    const receiver = fact.level === 'accepted' ? undefined : fact.receiver;
    const key = `${fact.level} ${receiver ?? ''} ${fact.reason ?? ''}`;
    const levels = this.#bySender.get(sender) ?? new Map<string, Joined>();
    this.#bySender.set(sender, levels);
    const entry = levels.get(key) ?? { level: fact.level, receiver, reason: fact.reason, ids: [] };
    levels.set(key, entry);
    // A message to several receivers is accepted once.
    if (fact.level !== 'accepted' || entry.ids.at(-1) !== fact.id) entry.ids.push(fact.id);
  }

  /** Sends the batched receipts to the senders that are connected, then clears the batch. */
  send(agents: LocalAgents): void {
    for (const [sender, levels] of this.#bySender) {
      const link = agents.get(sender)?.link;
      for (const { level, receiver, reason, ids } of levels.values()) {
        for (let at = 0; at < ids.length; at += idsMax) {
          link?.send(
            JSON.stringify({ type: 'receipt', level, ids: ids.slice(at, at + idsMax), receiver, reason }),
          );
        }
      }
    }
    this.#bySender.clear();
  }
}
