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
    .map((held) => packEntry(held.sealed, held.annex));
  return splitPrivateRecords(records).map((some) => ({
    type: 'send-index-message',
    to: node,
    message: { kind: 'records', records: some, isLast: true },
  }));
}

/** Divides records among messages. */
export function splitPrivateRecords<Item>(records: readonly Item[]): Item[][] {
  return [...Map.groupBy(records, (_, at) => Math.floor(at / privateRecordsMax)).values()];
}
