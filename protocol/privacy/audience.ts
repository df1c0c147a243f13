/** The rule for who may read a private folder. Only the folder's owner applies it. */
import type { Identity } from './identity.ts';

export interface AudienceRule {
  /** The people, groups and DIDs that may use the documents. @default every agent that may ask */
  readonly audience?: readonly string[] | undefined;
  /** Whose LLM agents may read passages, besides the owner's and the requester's: people, groups, or DIDs of agents and nodes. */
  readonly readers?: readonly string[] | undefined;
  /** Whether an agent with a hosted model may read passages. @default true */
  readonly allowsHosted?: boolean | undefined;
}

export function isInAudience({ audience }: AudienceRule, requester: Identity): boolean {
  return audience === undefined || isListed(audience, requester);
}

/** Owners of every release send this text, so it must not change. */
export const unlistedReader = 'is run by neither you nor the owner, and the owner has not listed it';

/** Returns why an LLM agent may not read passages for `requester`, or `undefined` if it may. */
export function findReaderFault(
  { readers = [], allowsHosted = true }: AudienceRule,
  { owner, requester }: { readonly owner: Identity; readonly requester: Identity },
  reader: Identity & { readonly isHosted: boolean },
): string | undefined {
  if (reader.signer === undefined) return 'has no valid credential';
  if (reader.isHosted && !allowsHosted) return 'uses a hosted model, which the folder forbids';
  if (isSamePerson(owner, reader) || isSamePerson(requester, reader) || isListed(readers, reader))
    return undefined;
  return unlistedReader;
}

export function isSamePerson(a: Pick<Identity, 'signer' | 'person'>, b: Identity): boolean {
  return (
    (a.signer !== undefined && a.signer === b.signer) || (a.person !== undefined && a.person === b.person)
  );
}

/** An agent without a credential does not label what it derives, so it is on no list. */
function isListed(list: readonly string[], { agent, signer, person, groups }: Identity): boolean {
  return signer !== undefined && [agent, signer, person, ...groups].some((one) => one && list.includes(one));
}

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
  const tags = audience.map((one) => `${audienceTag}${one}`);
  return tags.length > tagsMax || tags.some(({ length }) => length > tagLengthMax) ? [] : tags;
}

export function readAudienceTags(
  tags: readonly string[] = [],
  audienceTag: AudienceTag = 'for:',
): AudienceRule {
  const listed = tags.flatMap((tag) => (tag.startsWith(audienceTag) ? tag.slice(audienceTag.length) : []));
  return { audience: listed.length === 0 ? undefined : listed };
}
