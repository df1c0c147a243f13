/** Builds the effects with which the delivery machine reports a message's progress. */
import type { NodeId } from '../brand.ts';
import type { MailKey } from './recent-deliveries.ts';
import type { DeadReason, DeliveryEffect, Mail, NodeReceipt } from './types.ts';

export function notifySender(
  mail: MailKey & Pick<Mail, 'from'>,
  level: NodeReceipt['level'] | 'accepted',
  reason?: string,
): DeliveryEffect {
  return { type: 'tell-sender', sender: mail.from, id: mail.id, receiver: mail.receiver, level, reason };
}

export function receiptTo(
  node: NodeId,
  mail: MailKey & Pick<Mail, 'from'>,
  level: NodeReceipt['level'],
  reason?: string,
): DeliveryEffect {
  return {
    type: 'send-receipt',
    sender: mail.from,
    node,
    receipt: { id: mail.id, receiver: mail.receiver, level, reason },
  };
}

export function toDeadReason(reason: string | undefined): DeadReason {
  const known = ['expired', 'mailbox-full', 'older-node', 'node-failed'] as const;
  return known.find((candidate) => candidate === reason) ?? 'refused';
}
