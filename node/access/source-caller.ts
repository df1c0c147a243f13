/** A private source in code admits what a new share does: its audience, its owner, and the members of their private jobs. */

import { fieldsOf } from '../../protocol/fields-of.ts';
import {
  delegationSchema,
  findReaderFault,
  type Identity,
  type SourceRule,
} from '../../protocol/privacy/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { LocalAgent } from '../runtime/presence/index.ts';
import type { Incoming } from './requests.ts';

/** Returns the requester of the job for which a source is called, or `undefined` unless the call proves one. */
export function findJobRequester(
  peer: MeshPeer,
  source: LocalAgent,
  rule: SourceRule,
  { from, value }: Incoming,
): Identity | undefined {
  const { data: delegation } = delegationSchema.safeParse(fieldsOf(value).delegation);
  if (delegation === undefined || delegation.owners.length === 0) return undefined;
  const identified = peer.agents.identify(source, { agents: [], delegation });
  if (!identified.ok) return undefined;

  const [requester, ...readers] = identified.value.items as [Identity, ...Identity[]];
  const isAdmitted = (reader: Identity, at: number) =>
    findReaderFault(
      rule,
      { owner: rule.owner, requester },
      { ...reader, isHosted: delegation.readers[at]!.isHosted },
    ) === undefined;
  return readers.some(({ agent }) => agent === from) && readers.every(isAdmitted) ? requester : undefined;
}
