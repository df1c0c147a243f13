/**
 * Finds knowledge graph claims related to a question. They are given to the team, and the cached answer depends on
 * them.
 */

import type { Known, Memory } from '../../../client/graph/index.ts';
import { sha256 } from '../../../client/internal.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import { hasOriginMark } from '../../../protocol/models/fence.ts';

/** A claim as the team finds it in `context.known`. */
export interface GivenClaim {
  readonly id: string;
  readonly text: string;
  /** `fact`, or `hypothesis` (claimed by an agent and not disputed). */
  readonly status: string;
}

const claimsMax = 5;
const claimCharsMax = 500;
/**
 * Similarity thresholds for a claim being related, or possibly related, to a text. 1.5 % and 3 % of unrelated texts
 * reach them.
 */
const similarityMin = { known: 0.25, touching: 0.2 } as const;

/** Claims near the question that are neither retracted nor disputed. */
export function findKnown(memory: Memory, question: string): Promise<readonly GivenClaim[]> {
  return findClaims(memory, question, { min: similarityMin.known });
}

/** A correction is often in other words than the question, and nearer to the answer: give both. */
export async function findClaimedSince(
  memory: Memory,
  texts: readonly string[],
  fromMs: number,
): Promise<readonly GivenClaim[]> {
  const found = await Promise.all(
    texts
      .filter((text) => text.trim() !== '')
      .map((text) => findClaims(memory, text, { min: similarityMin.touching, fromMs })),
  );
  return [...new Map(found.flat().map((claim) => [claim.id, claim])).values()].slice(0, claimsMax);
}

async function findClaims(
  memory: Memory,
  text: string,
  filter: { readonly min: number; readonly fromMs?: number },
): Promise<readonly GivenClaim[]> {
  const found = await memory.query({
    text: text.slice(0, 1_000).toWellFormed(),
    ...filter,
    types: ['fact', 'hypothesis'],
    statuses: ['fact', 'hypothesis'],
  });
  // A document may have dictated such a claim, so it enters no job unasked.
  return found
    .filter(({ body }) => !hasOriginMark(body.text))
    .slice(0, claimsMax)
    .map((claim) => ({ id: claim.id, text: textOf(claim), status: claim.status }));
}

/** Describes how the related claims have changed since an answer was cached. Returns `undefined` if they have not. */
export function describeChange(
  before: readonly GivenClaim[],
  now: readonly GivenClaim[],
): string | undefined {
  const findMissing = (these: readonly GivenClaim[], those: readonly GivenClaim[]) =>
    these.find((claim) => !those.some(({ id, text }) => id === claim.id && text === claim.text));
  const gone = findMissing(before, now);
  const added = findMissing(now, before);
  if (gone !== undefined) return `it depended on "${gone.text}", which was retracted, changed or disputed`;
  return added && `"${added.text}" was not known then`;
}

function textOf({ body: { text, value } }: Known): string {
  const whole = value === undefined ? text : `${text} (${JSON.stringify(value)})`;
  if (whole.length <= claimCharsMax) return whole;
  // The digest makes a change behind the cut a change of the text.
  return `${whole.slice(0, claimCharsMax).toWellFormed()}… (${toHex(sha256(utf8(whole))).slice(0, 8)})`;
}
