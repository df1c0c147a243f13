/** Pushes restricted records to a node that has come up, because they are never gossiped. */
import type { NodeId } from '../../protocol/brand.ts';
import { packEntry } from '../index-messages.ts';
import type { GossipIndexComponents, GossipIndexEffect } from './gossip-index-io.ts';
import type { HeldRecord } from './known-nodes.ts';
import { isPublic } from './record-table.ts';

/** This many fit in one message. */
const privateRecordsMax = 8;

export function sendPrivateRecords(
  audiences: Pick<GossipIndexComponents, 'mayNodeSee'>,
  node: NodeId,
  own: readonly HeldRecord[],
): readonly GossipIndexEffect[] {
  const records = own
    .filter((held) => !isPublic(held) && audiences.mayNodeSee?.(node, held) === true)
    .slice(0, privateRecordsMax)
    .map((held) => packEntry(held.sealed, held.annex));
  if (records.length === 0) return [];
  return [{ type: 'send-index-message', to: node, message: { kind: 'records', records, isLast: true } }];
}
