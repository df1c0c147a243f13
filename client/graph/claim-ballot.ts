/** The ballot that makes a claim a fact by certificate: put it to all members with `decide`. */
import { claimDecision, contentDigest } from '../../crdt/index.ts';
import { toHex, utf8 } from '../../protocol/bytes.ts';
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import { sha256 } from '../connection/index.ts';
import type { Known } from './memory-types.ts';

/** Builds the ballot for a claim's current content. A later edit of the claim does not inherit the decision. */
export function claimBallot(
  space: string,
  claim: Pick<Known, 'id' | 'body'>,
): { readonly question: string; readonly options: readonly string[] } {
  const content = contentDigest(claim, (text) => toHex(sha256(utf8(text))));
  const question = toCanonicalJson(claimDecision(space, claim.id, content));
  return { question, options: ['fact', 'no fact'] };
}
