/** Signs a coalition's outcome record for a hosted requester, whose key this node holds. */
import { outcomeDomain } from '../../../protocol/coalition/index.ts';
import type { Draft } from '../../../protocol/messages.ts';
import type { Keys } from '../../../protocol/ports.ts';
import { signObject } from '../../../protocol/signing/signing.ts';
import type { LocalAgent } from '../presence/index.ts';

/** Returns the draft with its outcome signed, if it carries an unsigned outcome of this agent. */
export function withOutcomeSigned(keys: Keys, agent: LocalAgent, draft: Draft): Draft {
  if (draft.type !== 'dissolve' || !agent.isHosted) return draft;
  const { outcome } = draft;
  const isOwn = outcome?.record === 'team-outcome' && outcome.asker === agent.did;
  if (outcome === undefined || !isOwn || 'sig' in outcome) return draft;
  return { ...draft, outcome: signObject(keys, agent.did, outcomeDomain, outcome) };
}
