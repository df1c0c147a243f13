/** An agent's offer for a job, as the requester reads it. */
import type { Did } from '../brand.ts';
import type { EnvelopeOf, FileReference, Requirement } from '../messages.ts';
import { coderMark } from '../own-marks.ts';
import { type OwnBid, offerMarksSchema, readFields } from './messages.ts';
import { teamAnswer } from './team.ts';

export interface JobOffer {
  readonly agent: Did;
  readonly name: string;
  readonly confidence: number;
  /** For an instance: its lasting identity, which has one offer. */
  readonly identity?: Did;
  readonly similarity: number | undefined;
  readonly offer: string;
  readonly provides: readonly Requirement[];
  readonly requires: readonly Requirement[];
  /** The attached files that the offer covers, if it lists them. */
  readonly reads?: readonly string[] | undefined;
  /**
   * True for an agent that does not take part in spaces. It names no parts, and receives the request as a direct task.
   */
  readonly isPlain?: boolean;
  /** The plain agent has stated that it will not accept the invitation. */
  readonly isTaskOnly?: boolean;
  /** A model read the request and found that it asks for this part. */
  readonly isAskedFor?: boolean;
  /** True if this agent's part alone would answer the request. */
  readonly suffices?: boolean;
  /** Set by an LLM agent that can lead or work for a lead. */
  readonly bid?: OwnBid;
  /** The LLM agent can work in a direct job. */
  readonly isDirect?: boolean;
  /** The requester has it from the directory or from a call, so the agent has got no request by mail. */
  readonly isGathered?: boolean;
  /** The requester's node started this LLM agent for a shared model. Only the requester sets it. */
  readonly sharedModel?: string;
  /** For a plain agent: true if its results may be cached. */
  readonly isPure?: boolean;
  /** For a plain agent with several skills: the one that will run. */
  readonly skill?: string;
  /** The agent changes code. Two such agents would make rival patches, so only one is hired. */
  readonly isCoder?: boolean;
}

export function readOffer(message: EnvelopeOf<'capability_match'>, identity?: Did): JobOffer {
  const { bid, direct, pure, reads, skill, spent, suffices, taskOnly } = readFields(
    offerMarksSchema,
    message.ext,
  );
  return {
    ...(identity && { identity }),
    ...(bid && { bid }),
    ...(direct && { isDirect: true }),
    ...(message.ext?.[coderMark] === true && { isCoder: true }),
    ...(pure && { isPure: true }),
    ...(skill && { skill }),
    ...(taskOnly && { isTaskOnly: true }),
    agent: message.from as Did,
    name: message.name ?? message.from.slice(-8),
    confidence: message.confidence,
    similarity: message.similarity,
    offer: typeof message.offer === 'string' ? message.offer : JSON.stringify(message.offer ?? ''),
    // The requester adds the lead's part itself, once it has ranked the bids.
    provides: (message.provides ?? []).filter(({ id }) => id !== teamAnswer.id),
    requires: message.requires ?? [],
    reads,
    ...(message.provides === undefined ? { isPlain: true } : {}),
    ...(spent && { isAskedFor: true }),
    ...(suffices && { suffices }),
  };
}

/** Chooses the team: the most confident offer that suffices alone, or otherwise all offers. */
export function chooseOffers(offers: readonly JobOffer[]): readonly JobOffer[] {
  const alone = offers.filter((offer) => offer.suffices === true).sort((a, b) => b.confidence - a.confidence);
  return alone.length === 0 ? offers : alone.slice(0, 1);
}

/**
 * Length of the hash prefix that identifies a file within one message. Short enough that all prefixes fit into `ext`.
 */
const nameLength = 12;

/** Encodes the attached files that an offer covers. */
export function describeReads(files: readonly FileReference[]): { readonly reads: readonly string[] } {
  return { reads: files.map((file) => file.sha256.slice(0, nameLength)) };
}

export interface ReadingOffer {
  readonly reads?: readonly string[] | undefined;
}

/** Attached files that no offer covers. Empty if there are no offers, or if any offer omits `reads`. */
export function listUnread(
  files: readonly FileReference[],
  offers: readonly ReadingOffer[],
): readonly FileReference[] {
  if (offers.length === 0 || offers.some((offer) => offer.reads === undefined)) return [];
  const read = new Set(offers.flatMap((offer) => offer.reads ?? []));
  return files.filter((file) => !read.has(file.sha256.slice(0, nameLength)));
}

/** The job's requirements: every part that an offer provides or requires. */
export function mergeRequirements(
  offers: readonly Pick<JobOffer, 'provides' | 'requires'>[],
): readonly Requirement[] {
  const merged = new Map<string, Requirement>();
  for (const offer of offers) {
    for (const requirement of [...offer.provides, ...offer.requires]) {
      if (!merged.has(requirement.id)) merged.set(requirement.id, requirement);
    }
  }
  return [...merged.values()].slice(0, 64);
}
