/**
 * Tracks recent deliveries. It answers duplicates that were resent after a lost receipt, and records where to send a
 * `processed` receipt that comes long after the delivery.
 */
import type { Did, MessageId, NodeId } from '../brand.ts';
import { LongCompactMap } from '../collections/compact-map.ts';
import type { Mail } from './types.ts';

export type DeliveredLevel = 'delivered' | 'processed';

/** A message for one receiver. */
export type MailKey = Pick<Mail, 'id' | 'receiver'>;

/** The routing data retained for a delivered message's `processed` receipt. */
export interface Awaited extends MailKey {
  readonly from: Did;
  readonly isOutgoing: boolean;
  /** The node that gets the receipt: this node for a local sender. */
  readonly senderNode: NodeId;
  /** Other nodes that also sent the message. */
  readonly alsoFrom: readonly NodeId[] | undefined;
}

/** The state of one message for one receiver. Entries for further receivers of the message form a linked list. */
class Recent {
  readonly receiver: Did;
  level: DeliveredLevel | undefined = undefined;
  /** Set while a `processed` receipt may still be needed. */
  senderNode: NodeId | undefined = undefined;
  alsoFrom: readonly NodeId[] | undefined = undefined;
  from: Did;
  isOutgoing = false;
  next: Recent | undefined = undefined;

  constructor(receiver: Did) {
    this.receiver = receiver;
    this.from = receiver;
  }

  get isAwaited(): boolean {
    return this.senderNode !== undefined;
  }
}

/** Number of entries retained. The count may exceed it between two evictions. */
const levelsMax = 20_000;
const awaitedMax = 6_144;

export class RecentDeliveries {
  /** Keyed by message id, in arrival order. */
  readonly #byId = new LongCompactMap<MessageId, Recent>();
  #levelCount = 0;
  #awaitedCount = 0;

  levelOf(mail: MailKey): DeliveredLevel | undefined {
    return this.#find(mail)?.level;
  }

  remember(mail: MailKey, level: DeliveredLevel): void {
    const recent = this.#find(mail) ?? this.#add(mail);
    if (recent.level === undefined) this.#levelCount += 1;
    recent.level = level;
    if (this.#levelCount > levelsMax * 1.01) this.#dropLevels();
  }

  /** Records a delivered message whose `processed` receipt may follow. */
  awaitProcessed(mail: Awaited): void {
    const recent = this.#find(mail) ?? this.#add(mail);
    if (!recent.isAwaited) this.#awaitedCount += 1;
    recent.from = mail.from;
    recent.isOutgoing = mail.isOutgoing;
    recent.senderNode = mail.senderNode;
    recent.alsoFrom = mail.alsoFrom;
    // Evict in larger batches, because the scan must first skip all older entries that await no receipt.
    if (this.#awaitedCount > awaitedMax * 1.05) this.#dropAwaited();
  }

  unprocessed({ id, receiver }: MailKey): Awaited | undefined {
    const recent = this.#find({ id, receiver });
    if (recent?.senderNode === undefined) return undefined;
    const { from, isOutgoing, senderNode, alsoFrom } = recent;
    return { id, receiver, from, isOutgoing, senderNode, alsoFrom };
  }

  /** Drops the routing data for a message's `processed` receipt. */
  forgetUnprocessed(mail: MailKey): void {
    const recent = this.#find(mail);
    if (recent?.isAwaited !== true) return;
    this.#awaitedCount -= 1;
    recent.senderNode = undefined;
    recent.alsoFrom = undefined;
    if (recent.level === undefined) this.#remove(mail.id, recent);
  }

  #find({ id, receiver }: MailKey): Recent | undefined {
    let recent = this.#byId.get(id);
    while (recent !== undefined && recent.receiver !== receiver) recent = recent.next;
    return recent;
  }

  #add({ id, receiver }: MailKey): Recent {
    const added = new Recent(receiver);
    const first = this.#byId.get(id);
    if (first === undefined) this.#byId.set(id, added);
    else {
      added.next = first.next;
      first.next = added;
    }
    return added;
  }

  #remove(id: MessageId, recent: Recent): void {
    const first = this.#byId.get(id)!;
    if (first !== recent) {
      let before = first;
      while (before.next !== recent) before = before.next!;
      before.next = recent.next;
    } else if (recent.next !== undefined) this.#byId.set(id, recent.next);
    else this.#byId.delete(id);
  }

  // Evicts the oldest entries in one batch instead of scanning once per message.

  #dropLevels(): void {
    for (const [id, recent] of this.#walk()) {
      if (this.#levelCount <= levelsMax) return;
      if (recent.level === undefined) continue;
      this.#levelCount -= 1;
      recent.level = undefined;
      if (!recent.isAwaited) this.#remove(id, recent);
    }
  }

  #dropAwaited(): void {
    for (const [id, recent] of this.#walk()) {
      if (this.#awaitedCount <= awaitedMax) return;
      if (recent.isAwaited) this.forgetUnprocessed({ id, receiver: recent.receiver });
    }
  }

  *#walk(): Generator<[MessageId, Recent]> {
    for (const [id, first] of this.#byId) {
      for (let recent: Recent | undefined = first; recent !== undefined;) {
        const { next }: Recent = recent;
        yield [id, recent];
        recent = next;
      }
    }
  }
}
