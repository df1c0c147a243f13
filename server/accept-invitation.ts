/** Redeems the invitation in a join link, if it has one. */
import { openNodeKey } from '../node/local/node-key.ts';
import { readSwarmKey } from '../node/node-init.ts';
import { limits } from '../protocol/limits.ts';
import type { JoinFacts } from './join-link.ts';

/**
 * @param node needs `did` if it is running
 * @throws AmpError AMP-1504 if the invitation is refused, AMP-1503 if its issuer cannot be reached
 */
export async function acceptInvitation(
  { invitation, bootstrap, swarmKey = '' }: JoinFacts,
  node: { readonly data: string; readonly name: string; readonly did?: string | undefined },
): Promise<void> {
  if (invitation === undefined) return;
  const { proveInvitation } = await import('../node/adapters/invitation-protocol.ts');
  const { redeemInvitation } = await import('../node/adapters/redeem-invitation.ts');
  // The issuer's addresses come first in a link.
  const issuerOf = (address = '') => address.split('/p2p/')[1];
  const addresses = bootstrap.filter(
    (one) => issuerOf(one) === issuerOf(bootstrap[0]) && !one.includes('/p2p-circuit'),
  );
  const name = node.name.slice(0, limits.nameLengthMax).toWellFormed();
  const request = proveInvitation(invitation, node.did ?? openNodeKey(node.data), name);
  await redeemInvitation(addresses, readSwarmKey(swarmKey), request);
}
