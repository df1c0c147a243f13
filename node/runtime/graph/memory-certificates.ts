/**
 * Recognizes votes that certify a claim as a fact. The vote must be on one exact claim content and include all members
 * of the space with equal weight, so that a hand-picked or weighted electorate certifies nothing.
 */
import { type CertifiedClaim, readClaimDecision } from '../../../crdt/index.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { DecisionRecord } from '../../../protocol/decisions/records.ts';
import type { Members } from '../../../protocol/records.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';
import type { DecisionOutcome } from '../decisions/index.ts';

/** The ballot option that certifies the claim. */
export const factOption = 'fact';
/** Maximum nesting depth at which the decision record is searched for in a certificate. */
const depthMax = 8;

/** Returns the claim that a verified decision certifies as a fact, or `undefined` if it certifies none. */
export function readCertified(
  { question, space, outcome, certificate }: DecisionOutcome,
  members: Members | undefined,
  hash: (bytes: Uint8Array) => Uint8Array,
): CertifiedClaim | undefined {
  const read = readClaimDecision(parse(question));
  if (!read.ok || read.value.space !== space || outcome !== factOption) return undefined;
  const record = findRecord(certificate, depthMax);
  if (record === undefined || record.question !== question || !isOfAll(record, members)) return undefined;
  const { entity, content } = read.value;
  return { entity, content, certificate: toHex(hash(utf8(toCanonicalJson(certificate)))) };
}

/** Checks that every writing member at closing time was a voter, and that all votes had equal weight. */
function isOfAll({ voters, closesAt }: DecisionRecord, members: Members | undefined): boolean {
  const asked = new Set<string>(voters.map((voter) => voter.did));
  const isEven = voters.every((voter) => voter.weight === voters[0]!.weight);
  const belonged = members?.members.filter((member) => member.reader !== true && member.joinedAt <= closesAt);
  return isEven && belonged?.every((member) => asked.has(member.agent)) === true;
}

function findRecord(value: unknown, depth: number): DecisionRecord | undefined {
  if (typeof value !== 'object' || value === null || depth === 0) return undefined;
  const { record, voters } = value as { readonly record?: unknown; readonly voters?: unknown };
  if (record === 'decision' && Array.isArray(voters)) return value as DecisionRecord;
  for (const inner of Object.values(value)) {
    const found = findRecord(inner, depth - 1);
    if (found !== undefined) return found;
  }
  return undefined;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Most questions are plain text, not JSON.
    return undefined;
  }
}
