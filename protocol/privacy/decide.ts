/**
 * The one decision on access: may this identity do this with that resource? A denial wins. The permissions of a token
 * (`node/permissions/`) are checked before it.
 */

import { searchSkill } from '../own-marks.ts';
import { isSourceSkill } from '../sources/contract.ts';
import { type AudienceRule, isInAudience, isSamePerson, isTrustedMachine } from './audience.ts';
import type { Identity } from './identity.ts';
import { serveOnlyReason } from './serve-only.ts';

export const accessActions = ['use', 'serve', 'store', 'administer'] as const;
export type AccessAction = (typeof accessActions)[number];

export interface Resource extends AudienceRule {
  /**
   * `work` is what nodes store for everybody: jobs, workflow runs, state, deployments, the graph and reputation.
   * `directory` is the list of members, agents and announcements.
   */
  readonly kind:
    | 'folder'
    | 'agent'
    | 'skill'
    | 'tools'
    | 'model'
    | 'queue'
    | 'question'
    | 'work'
    | 'directory';
  readonly name: string;
  /** The agent that serves it. A guest's token names folders and agents by this. */
  readonly did?: string | undefined;
  readonly owner?: Pick<Identity, 'signer' | 'person'> | undefined;
  /**
   * The resource's name belongs to its owner even without an audience, for example because it is deployed.
   */
  readonly isReserved?: boolean | undefined;
  /** The budget of each person, in requests for each UTC day. {@link Gate} applies it. */
  readonly daily?: number | undefined;
}

const grants = {
  open: 'it is open to the whole mesh',
  audience: 'the caller is in its audience',
  owner: 'the caller owns it',
  'trusted-machine': 'the caller has a trusted machine',
} as const;

const denials = {
  'serve-only': serveOnlyReason,
  guest: 'a guest may use only what the token names',
  'not-in-audience': 'the caller is not in its audience',
  'acts-for-others': 'it has an audience, and the caller is an agent that works for other people',
  'reserved-name': 'somebody else has deployed or restricted this name',
  'personal-machine': 'a personal machine neither stores nor administers other people’s work',
  'not-trusted': 'only its owner or a trusted machine may do that',
  'daily-budget': 'the caller’s daily budget does not cover this request. It is renewed at midnight UTC',
} as const;

export interface Decision {
  readonly isAllowed: boolean;
  readonly rule: keyof typeof grants | keyof typeof denials;
  /** The rule as a clause, for people. */
  readonly reason: string;
}

const allow = (rule: keyof typeof grants): Decision => ({ isAllowed: true, rule, reason: grants[rule] });
export const deny = (rule: keyof typeof denials): Decision => ({
  isAllowed: false,
  rule,
  reason: denials[rule],
});

export function decide(who: Identity, action: AccessAction, resource: Resource): Decision {
  const isOpenToGuest = () => action === 'use' && isNamedForGuest(who, resource);
  if (who.limits !== undefined && !isOpenToGuest()) return deny('guest');
  if (who.isServeOnly === true) return decideServer(action, resource);
  if (action === 'use') return decideUse(who, resource);
  if (action !== 'store' && isOwner(who, resource)) return allow('owner');
  if (isTrustedMachine(who)) return allow('trusted-machine');

  const isOpen = resource.audience === undefined && resource.isReserved !== true;
  if (action === 'serve') return isOpen ? allow('open') : deny('reserved-name');
  if (who.machineOwner !== undefined) return deny('personal-machine');

  const hasNoRule = resource.kind === 'queue' && isOpen && resource.daily === undefined;
  return action === 'administer' && hasNoRule ? allow('open') : deny('not-trusted');
}

/** A server is listed, gets questions, and answers them from its own sources. */
function decideServer(action: AccessAction, { kind, name }: Resource): Decision {
  if (action === 'use' && (kind === 'directory' || kind === 'question')) return allow('open');

  const isSearchOrSourceSkill = kind === 'skill' && (name === searchSkill || isSourceSkill(name));
  const isSource = kind === 'folder' || isSearchOrSourceSkill;
  return action === 'serve' && isSource ? allow('owner') : deny('serve-only');
}

/** Only `admitsTeam` admits an owner. A queue differs: its owner runs its tasks, and trusted machines store them. */
function decideUse(who: Identity, resource: Resource): Decision {
  if (resource.audience === undefined) return allow('open');
  if (resource.kind === 'question') return decideReceiver(who, resource);
  if (who.actsForOthers === true) return deny('acts-for-others');
  if ((resource.kind === 'queue' || resource.admitsTeam) && isOwner(who, resource)) return allow('owner');
  if (resource.kind === 'queue' && isTrustedMachine(who)) return allow('trusted-machine');
  return isInAudience(resource, who) ? allow('audience') : deny('not-in-audience');
}

/** A question reaches its requester, its audience, and the trusted machines that belong to nobody. */
function decideReceiver(who: Identity, question: Resource): Decision {
  if (who.machineOwner !== undefined && who.machineOwner !== who.person) return deny('not-in-audience');
  if (isOwner(who, question)) return allow('owner');
  if (isTrustedMachine(who) && who.person === undefined) return allow('trusted-machine');
  return isInAudience(question, who) ? allow('audience') : deny('not-in-audience');
}

function isNamedForGuest({ limits }: Identity, { kind, did = '' }: Resource): boolean {
  if (kind === 'folder') return limits!.folders.includes(did);
  return kind === 'agent' && limits!.agents.includes(did);
}

function isOwner(who: Identity, { owner }: Resource): boolean {
  return owner !== undefined && isSamePerson(owner, who);
}
