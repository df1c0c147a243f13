/** The inputs and effects of the delivery state machine. */
import type { Did, MessageId, NodeId } from '../brand.ts';
import type { MachineInput, ShellEffect, TimerFired } from '../machine.ts';
import type { ReceiptLevel } from '../records.ts';

/** A signed message on its way to one receiver. */
export interface Mail {
  readonly id: MessageId;
  readonly from: Did;
  readonly receiver: Did;
  /** The envelope's serialized JSON. */
  readonly text: string;
  /** Integer Unix ms after which it becomes a dead letter. */
  readonly expiresAt: number;
  /** Delivery metadata from the receiver's node, such as similarity. It is never forwarded. */
  readonly facts?: Readonly<Record<string, unknown>> | undefined;
}

/** Why a message could not be delivered. The values are stable, because programs match on them. */
export type DeadReason =
  | 'expired'
  | 'unknown-receiver'
  | 'mailbox-full'
  | 'no-match'
  /** The receiver's node met an internal error on this message. */
  | 'node-failed'
  | 'refused'
  | 'older-node'
  | 'cancelled';

export interface NodeReceipt {
  readonly id: MessageId;
  readonly receiver: Did;
  readonly level: ReceiptLevel;
  readonly reason?: string | undefined;
}

export type DeliveryInput =
  /** A local agent's message, signed; `node` is where the receiver is attached, if known. */
  | (MachineInput & { readonly type: 'submitted'; readonly mail: Mail; readonly node: NodeId | undefined })
  /** A local agent's message that has no possible receiver. It becomes a dead letter immediately. */
  | (MachineInput & { readonly type: 'undeliverable'; readonly mail: Mail; readonly reason: DeadReason })
  /** A verified message for a local agent, from another node. */
  | (MachineInput & {
      readonly type: 'arrived';
      readonly mail: Mail;
      readonly senderNode: NodeId;
      readonly isKnown: boolean;
    })
  | (MachineInput & {
      readonly type: 'receipts-arrived';
      readonly node: NodeId;
      readonly receipts: readonly NodeReceipt[];
    })
  | (MachineInput & { readonly type: 'agent-online'; readonly agent: Did })
  | (MachineInput & { readonly type: 'agent-offline'; readonly agent: Did })
  /** Backpressure: the agent's connection is full, so deliveries stop until it is resumed. */
  | (MachineInput & { readonly type: 'agent-paused' | 'agent-resumed'; readonly agent: Did })
  /** The agent has received or processed these messages. */
  | (MachineInput & {
      readonly type: 'agent-acknowledged';
      readonly agent: Did;
      readonly ids: readonly string[];
      readonly level: 'delivered' | 'processed';
    })
  /** An agent is now known to be attached to `node`. */
  | (MachineInput & { readonly type: 'located'; readonly agent: Did; readonly node: NodeId })
  | (MachineInput & { readonly type: 'peer-up'; readonly node: NodeId })
  | (MachineInput & { readonly type: 'send-failed'; readonly node: NodeId })
  /** The node that a dead letter's sender moved to has stored that dead letter. */
  | (MachineInput & { readonly type: 'handed-over'; readonly id: MessageId; readonly receiver: Did })
  /** Deletes these waiting or dead messages without a receipt. */
  | (MachineInput & { readonly type: 'erased'; readonly mails: readonly Mail[] })
  | (MachineInput & { readonly type: 'resend'; readonly id: string; readonly receiver: Did })
  | (MachineInput & {
      readonly type: 'loaded';
      readonly rows: readonly { readonly key: string; readonly value: string }[];
    })
  /** `lags` is the extra retry delay for each node, in ms. */
  | (TimerFired & { readonly lags?: ReadonlyMap<NodeId | undefined, number> | undefined });

export type DeliveryEffect =
  | ShellEffect
  /** Hand the message to a connected local agent. */
  | { readonly type: 'deliver'; readonly agent: Did; readonly mail: Mail; readonly isRedelivered: boolean }
  | { readonly type: 'send-mail'; readonly node: NodeId; readonly mail: Mail }
  | {
      readonly type: 'send-receipt';
      readonly sender: Did;
      readonly node: NodeId;
      readonly receipt: NodeReceipt;
    }
  /** Sends the local sender a delivery receipt. */
  | {
      readonly type: 'tell-sender';
      readonly sender: Did;
      readonly id: MessageId;
      readonly receiver: Did;
      readonly level: ReceiptLevel | 'accepted';
      readonly reason?: string | undefined;
    }
  /** The oldest dead letter was evicted. */
  | { readonly type: 'dead-dropped'; readonly id: MessageId; readonly sender: Did }
  | { readonly type: 'locate'; readonly agent: Did };

/** A message's delivery status, for listings. */
export interface MailStatus {
  readonly id: MessageId;
  readonly from: Did;
  readonly receiver: Did;
  readonly state: 'waiting' | 'stored' | 'dead';
  readonly reason?: string | undefined;
  readonly expiresAt: number;
  readonly bytes: number;
}
