/** Redeems the invitation in a join link, if it has one. */
import { isCopiedFolder } from '../node/local/host-binding.ts';
import { openNodeKey } from '../node/local/node-key.ts';
import { readSwarmKey } from '../node/node-init.ts';
import { limits } from '../protocol/limits.ts';
import type { JoinFacts } from './join-link.ts';

/** Whether the link gives this data folder a new key, because it has a copy of another machine's. */
export const replacesKey = (link: JoinFacts | undefined, data: string) =>
  link?.invitation !== undefined && isCopiedFolder(data);

/**
 * Returns the link, with the addresses of the operator node that has honoured it.
 * @param node needs `did` if it is running
 * @throws AmpError AMP-1504 if the invitation is refused, AMP-1503 if no operator node can be reached
 */
export async function acceptInvitation(
  link: JoinFacts,
  node: { readonly data: string; readonly name: string; readonly did?: string | undefined },
): Promise<JoinFacts> {
  const { invitation, bootstrap, fallbacks, swarmKey = '' } = link;
  if (invitation === undefined) return link;
  const { proveInvitation } = await import('../node/adapters/invitation-protocol.ts');
  const { redeemInvitation } = await import('../node/adapters/redeem-invitation.ts');
  // The issuer's addresses come first in a link.
  const issuerOf = (address = '') => address.split('/p2p/')[1];
  const addresses = bootstrap.filter(
    (address) => issuerOf(address) === issuerOf(bootstrap[0]) && !address.includes('/p2p-circuit'),
  );
  const name = node.name.slice(0, limits.nameLengthMax).toWellFormed();

  const admit = async (did: string): Promise<JoinFacts> => {
    const request = proveInvitation(invitation, did, name);
    const honouredAt = await redeemInvitation(addresses, readSwarmKey(swarmKey), request, fallbacks);
    return { ...link, bootstrap: [...new Set([...bootstrap, ...honouredAt])] };
  };
  if (!replacesKey(link, node.data)) return admit(node.did ?? openNodeKey(node.data));

  const { replaceCopiedKey } = await import('../node/identity/index.ts');
  return replaceCopiedKey({ data: node.data, bootstrap, swarmKey }, admit);
}
