/** The rule for who may read a private folder. It also says where the folder's data may go next. */
import type { Identity } from './identity.ts';

export interface AudienceRule {
  /** The people, groups and DIDs that may use the documents. @default every agent that may ask */
  readonly audience?: readonly string[] | undefined;
  /** Whose LLM agents may read passages, besides the owner's and the requester's: people, groups, or DIDs of agents and nodes. */
  readonly readers?: readonly string[] | undefined;
  /** Whether hosted models may read passages. @default with `admitsTeam`, those that an operator has admitted; otherwise all */
  readonly allowsHosted?: boolean | undefined;
  /** Also admits the owner, the audience's own machines, and the trusted machines that belong to nobody. New shares do. */
  readonly admitsTeam?: boolean | undefined;
}

export function isInAudience({ audience }: AudienceRule, requester: Identity): boolean {
  return audience === undefined || isListed(audience, requester);
}

/** Owners of every release send this text, so it must not change. */
export const unlistedReader = 'is run by neither you nor the owner, and the owner has not listed it';

export const unadmittedHosted = 'uses a hosted model, which no operator has admitted';

/** Returns why the host of a source, an LLM agent or a model may not get the data that `requester` has read. */
export function findReaderFault(
  rule: AudienceRule,
  { owner, requester }: Readonly<Record<'owner' | 'requester', Pick<Identity, 'signer' | 'person'>>>,
  reader: Identity & { readonly isHosted?: boolean },
): string | undefined {
  if (reader.signer === undefined) return 'has no valid credential';
  const hostedFault = reader.isHosted ? findHostedFault(rule, reader) : undefined;
  const isAdmitted =
    isSamePerson(owner, reader) ||
    isSamePerson(requester, reader) ||
    isListed(rule.readers ?? [], reader) ||
    isInTeam(rule, reader);
  return isAdmitted || (reader.isHosted && rule.allowsHosted === false) ? hostedFault : unlistedReader;
}

/** Returns why `reader` may not pass the data to a hosted model. */
export function findHostedFault(
  { allowsHosted, admitsTeam, readers = [] }: AudienceRule,
  reader: Identity,
): string | undefined {
  if (allowsHosted === false) return 'uses a hosted model, which the folder forbids';
  if (allowsHosted || !admitsTeam || reader.mayUseHosted || isListed(readers, reader)) return undefined;
  return unadmittedHosted;
}

function isInTeam(rule: AudienceRule, reader: Identity): boolean {
  const { person, machineOwner = person, limits } = reader;
  if (rule.admitsTeam !== true || machineOwner !== person || limits !== undefined) return false;
  return isInAudience(rule, reader) || (isTrustedMachine(reader) && person === undefined);
}

/** A built-in token of a machine that is not personal. */
export function isTrustedMachine({ signer, node, machineOwner }: Identity): boolean {
  return signer !== undefined && signer === node && machineOwner === undefined;
}

/** Whether a share with the rule `inner` names nobody whom `outer` does not, so that it may store the other's data. */
export function coversRule(outer: AudienceRule, inner: AudienceRule): boolean {
  if (outer.audience === undefined) return true;
  const rankHosted = ({ allowsHosted, admitsTeam }: AudienceRule) => {
    if (allowsHosted === false) return 0;
    return allowsHosted || !admitsTeam ? 2 : 1;
  };
  const admitsNoMoreTeam = outer.admitsTeam === true || inner.admitsTeam !== true;
  return (
    inner.audience?.every((name) => outer.audience!.includes(name)) === true &&
    (inner.readers ?? []).every((name) => outer.readers?.includes(name)) &&
    admitsNoMoreTeam &&
    rankHosted(inner) <= rankHosted(outer)
  );
}

export function isSamePerson(a: Pick<Identity, 'signer' | 'person'>, b: Identity): boolean {
  const hasSameSigner = a.signer !== undefined && a.signer === b.signer;
  const hasSamePersonName = a.person !== undefined && a.person === b.person;
  return hasSameSigner || hasSamePersonName;
}

/** An agent without a credential does not label the data that it derives, so such an agent is on no list. */
function isListed(list: readonly string[], { agent, signer, person, groups }: Identity): boolean {
  return (
    signer !== undefined &&
    [agent, signer, person, ...groups].some((member) => member && list.includes(member))
  );
}

/**
 * Among the guarantees of a share with `admitsTeam`, so that its own machine reports the share as missing while it
 * is offline.
 */
export const teamGuarantee = 'amp/team';

/** On the record of a skill or of tools that have an audience. */
export const restrictedTag = 'amp/audience';

/** Nodes list a record with `for:` only to its audience. `with:` only informs `ampmesh access show`. */
type AudienceTag = 'for:' | 'with:';

/** A capability record has 32 tags, and an owner needs four for other purposes. */
const tagsMax = 28;
const tagLengthMax = 64;

/** Lets nodes report an offline owner only to its audience. A longer list is not announced, so everybody is told. */
export function toAudienceTags(
  audience: readonly string[],
  audienceTag: AudienceTag = 'for:',
): readonly string[] {
  const tags = audience.map((member) => `${audienceTag}${member}`);
  return tags.length > tagsMax || tags.some(({ length }) => length > tagLengthMax) ? [] : tags;
}

export function readAudienceTags(
  tags: readonly string[] = [],
  audienceTag: AudienceTag = 'for:',
): AudienceRule {
  const listed = tags.flatMap((tag) => (tag.startsWith(audienceTag) ? tag.slice(audienceTag.length) : []));
  return { audience: listed.length === 0 ? undefined : listed };
}
