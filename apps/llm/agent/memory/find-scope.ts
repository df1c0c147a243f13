/** Decides whose memory a request uses. */
import type { Agent } from '../../../../client/connection/index.ts';
import { identify, identifyByNodes, readOwnIdentity } from '../../../../client/internal.ts';
import { isErrorNamed } from '../../../../protocol/errors.ts';
import { type Identity, isSamePerson, isTrustedMachine } from '../../../../protocol/privacy/index.ts';
import type { CallContext } from '../call-context.ts';

/** The memory of the agent's owner. With `per: agent`, everybody uses it. */
export const ownersScope = 'all';

/** Returns `undefined` if the requester is unknown or works for others, so that two people could meet in its memory. */
export function chooseScope(requester: Identity, owner: Identity): string | undefined {
  const { signer, person, actsForOthers } = requester;
  if (signer === undefined || actsForOthers === true) return undefined;

  const isOwners = isSamePerson(owner, requester) || (isTrustedMachine(requester) && person === undefined);
  if (isOwners) return ownersScope;
  return person === undefined ? signer : `person:${person}`;
}

export async function findScope(
  agent: Agent,
  { asker, delegation }: CallContext,
): Promise<string | undefined> {
  try {
    const [[requester], own] = await Promise.all([
      delegation === undefined
        ? identifyByNodes(agent, [asker])
        : identify(agent, [{ agent: asker, credential: delegation.requester }]),
      readOwnIdentity(agent),
    ]);
    return chooseScope(requester!, own!.identity);
  } catch (error) {
    // A simulated node has no tokens, so each of its agents stands for a person.
    if (isErrorNamed(error, 'schema')) return asker;
    throw error;
  }
}
