/** Describes a local agent to the leader: the role of its token, and the proof of whom it acts for. */
import { type Credential, credentialLifetimeMs } from '../../../protocol/privacy/index.ts';
import type { QueueRole } from '../../../protocol/queue/index.ts';
import { type Access, agentAccess, hasRight } from '../../permissions/index.ts';
import type { AgentLink, LocalAgent } from '../presence/index.ts';
import type { TokenService } from '../tokens/index.ts';
import type { Caller } from './call-reader.ts';

/** The leader verifies each description once, so a connection keeps its credential. */
const credentials = new WeakMap<AgentLink, Credential>();

export function describeCaller(
  agent: LocalAgent,
  { identities, payers }: TokenService,
  nowMs: number,
): Caller {
  const { link, actsForOthers } = agent;
  const isDue =
    link?.access?.openKey && (credentials.get(link)?.expiresAt ?? 0) < nowMs + credentialLifetimeMs / 2;
  if (isDue) credentials.set(link, identities.sign(agent.did, link.access));

  return {
    role: roleOf(link?.access ?? agentAccess),
    get attachment() {
      return agent.attachment;
    },
    credential: link && (credentials.get(link) ?? true),
    actsForOthers,
    isDelegate: link?.access?.isDelegate,
    payer: payers.nameOf(link?.access),
    partAudience: link?.access?.part?.audience,
  };
}

function roleOf(access: Access): QueueRole {
  if (hasRight(access, 'operate')) return 'operator';
  return hasRight(access, 'join') ? 'agent' : 'guest';
}
