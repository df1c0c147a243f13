/** Read authorization: whether a caller may see a given message or event. */

import type { Did } from '../../protocol/brand.ts';
import { isCommons } from '../../protocol/identity/environment.ts';
import { type Access, hasRight } from './access.ts';

/** The caller. Without `agent` it has only a token, and sees only public data unless it is the operator. */
export interface Viewer {
  readonly access: Access;
  readonly agent?: Did | undefined;
  /** Whether the agent is a member of the given space. */
  readonly isMember: (space: string) => boolean;
  /** Whether the agent is the requester or a voter of the given vote. */
  readonly takesPart?: (vote: string) => boolean;
}

/**
 * Who may see an event: everybody, agents that may take work, the members of its `space`, the agents that it names, its
 * `audience`, or only the operator. The operator sees all events.
 */
type Audience = 'everybody' | 'workers' | 'space' | 'named' | 'audience' | 'operator';

const audiences = {
  'node-started': 'everybody',
  'node-stopping': 'everybody',
  'peer-up': 'everybody',
  'peer-down': 'everybody',
  'node-up': 'everybody',
  'node-down': 'everybody',
  'node-suspect': 'everybody',
  'node-lost': 'everybody',
  'node-back': 'everybody',
  'nodes-up': 'everybody',
  'nodes-down': 'everybody',
  keepers: 'everybody',
  'index-changed': 'everybody',
  'events-missed': 'everybody',
  'agent-joined': 'everybody',
  'agent-left': 'everybody',
  'broadcast-sent': 'workers',
  'agent-woken': 'everybody',
  'agents-not-woken': 'everybody',
  /** Outcomes are public, since they are signed and gossiped to the whole mesh. */
  outcome: 'everybody',
  capability: 'audience',
  members: 'space',
  'space-entry': 'space',
  'decision-opened': 'space',
  decided: 'space',
  play: 'space',
  'call-for-help': 'space',
  'need-closed': 'space',
  'author-forked': 'space',
  compacted: 'space',
  quarantined: 'space',
  'space-erased': 'space',
  'ballot-cast': 'named',
  'ballot-received': 'named',
  work: 'named',
  claim: 'named',
  'approval-asked': 'named',
  'message-held': 'named',
  'dead-letter': 'named',
  'dead-letter-dropped': 'named',
  'channel-opened': 'named',
  'channel-resumed': 'named',
  'model-call': 'named',
  drift: 'named',
  message: 'operator',
  'claims-omitted': 'operator',
  'approval-given': 'operator',
  'channel-ended': 'operator',
  'lie-proved': 'operator',
  'agreement-broken': 'operator',
  'conflicting-duplicate': 'operator',
  'packet-dropped': 'operator',
  'socket-error': 'operator',
  'blob-problem': 'operator',
  'partition-problem': 'operator',
  'blob-fetched': 'operator',
  'embedder-failed': 'operator',
  'model-download': 'operator',
  'door-problem': 'operator',
  'export-failed': 'operator',
  problem: 'operator',
  'problem-over': 'operator',
  upkeep: 'operator',
  'peer-named': 'operator',
  'clock-set-back': 'operator',
  token: 'operator',
  name: 'operator',
  admission: 'operator',
  invitation: 'operator',
  operator: 'operator',
  'removed-from-mesh': 'operator',
  'node-turned-away': 'operator',
  quota: 'operator',
  'token-slowed': 'operator',
} as const satisfies Record<string, Audience>;

/** The kinds of event that a node logs. Logging an unlisted kind is a compile error. */
export type EventKind = keyof typeof audiences;

export const eventKinds: Readonly<Record<EventKind, Audience>> = audiences;

interface EventFacts {
  readonly kind: string;
  readonly [fact: string]: unknown;
}

export function maySeeEvent(viewer: Viewer, event: EventFacts): boolean {
  if (hasRight(viewer.access, 'operate')) return true;
  const { agent } = viewer;
  const isNamed = agent !== undefined && [event.agent, event.from, event.to].includes(agent);
  // An older release may have written other kinds.
  switch (Object.hasOwn(audiences, event.kind) ? audiences[event.kind as EventKind] : 'operator') {
    case 'everybody':
      return true;
    case 'workers':
      return isNamed || maySeeRequests(viewer.access);
    case 'space':
      if (typeof event.space !== 'string') return false;
      // A vote without a space has its own id in the `space` field.
      if (event.space === event.decision) return viewer.takesPart?.(event.space) === true;
      return isInSpace(viewer, event.space);
    case 'named':
      return isNamed;
    case 'audience':
      return isNamed || isInAudience(viewer, event.audience);
    case 'operator':
      return false;
  }
}

/** Only agents that may take work see mesh-wide requests, so that `ask`-only clients cannot read each other's. */
export function maySeeRequests(access: Access): boolean {
  return hasRight(access, 'join');
}

function isInSpace(viewer: Viewer, space: string): boolean {
  return isCommons(space) || viewer.isMember(space);
}

/** Whether the viewer is in a capability's audience: the whole mesh, or a list of agents and spaces. */
function isInAudience(viewer: Viewer, audience: unknown): boolean {
  if (!Array.isArray(audience)) return audience === 'mesh';
  return audience.some(
    (member) => member === viewer.agent || (typeof member === 'string' && viewer.isMember(member)),
  );
}

/** The fields of a message that determine who may see it. */
export interface Addressed {
  readonly type?: string;
  readonly from: string;
  readonly to?: unknown;
  readonly space?: string | undefined;
}

/** Whether the viewer may see a message. `hasHeard` means that it was delivered to this agent by capability match. */
export function maySeeMessage(
  viewer: Viewer,
  { type, from, to, space }: Addressed,
  hasHeard = false,
): boolean {
  if (hasHeard || hasRight(viewer.access, 'operate')) return true;
  if (viewer.agent !== undefined && (from === viewer.agent || to === viewer.agent)) return true;
  const named = typeof to === 'object' && to !== null && 'space' in to ? to.space : undefined;
  if (to !== undefined && named === undefined) return false;
  const place = String(space ?? named ?? 'commons');
  return type === 'broadcast' && place === 'commons'
    ? maySeeRequests(viewer.access)
    : isInSpace(viewer, place);
}
