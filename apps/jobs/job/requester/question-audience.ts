/** The requester applies a question's audience, as the owner of a private folder applies that folder's. */

import type { Agent } from '../../../../client/connection/index.ts';
import { identify, readRequesterIdentity } from '../../../../client/internal.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { type Decision, decide, type Identity, type Reader } from '../../../../protocol/privacy/index.ts';

/** Returns the decision on who may receive the question. @throws AmpError AMP-1212 */
export async function openAudience(
  agent: Agent,
  audience: readonly string[],
): Promise<(who: Identity) => Decision> {
  const owner = (await readRequesterIdentity(agent))?.identity;
  if (owner === undefined) {
    throw new AmpError(
      'AMP-1212',
      'An agent that works for other people cannot give a question an audience.',
    );
  }

  return (who) => decide(who, 'use', { kind: 'question', name: 'question', audience, owner });
}

/** For each LLM agent or model server: the reason why it may not read the question, or `null` if it may. */
export async function admitToQuestion(agent: Agent, audience: readonly string[], readers: readonly Reader[]) {
  const judge = await openAudience(agent, audience);
  const named = readers.map(({ credential }) => ({ agent: credential.agent, credential }));
  const identities = await identify(agent, named);

  return {
    faults: identities.map((who) => (judge(who).isAllowed ? null : 'is outside the question’s audience')),
  };
}
