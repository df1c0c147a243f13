/** The signed record of one team doing one task (`play` on the wire). Every node learns team history from these. */

import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { limits } from '../../protocol/limits.ts';
import * as f from '../../protocol/message-fields.ts';
import type { Keys } from '../../protocol/ports.ts';
import { attachmentSchema } from '../../protocol/records.ts';
import { signObject, type Verified } from '../../protocol/signing/signing.ts';
import { discoveryLimits } from '../limits.ts';
import type { SealedBytes } from '../sealed.ts';
import { type CheckContext, isSignedBy, type RecordForm, readSigned, sealRecord } from '../signed-record.ts';

/** The text of a question may be private, so it is never the kind of a task. */
export const questionKind = 'question';
/** Every other kind has this prefix, and then names skills. In signed records up to 0.10.0, it is the start of a goal. */
export const skillsKindPrefix = 'skills:';
const nodeDomain = 'amp/1/play-node';

/** Older records are ignored. With a half-life of 7 days, their weight has fallen to 1/20. */
export const teamRecordAgeMaxMs = 30 * 24 * 3_600_000;

/** Known answers do not expire if their record says what an agent was, because a change then shows. */
export function ageMaxOf({ source, members }: Pick<TeamRecord, 'source' | 'members'>): number {
  const isLasting = source === 'known' && members.some(({ edition, version }) => edition ?? version);
  return isLasting ? Infinity : teamRecordAgeMaxMs;
}

const signature = z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes');

const memberSchema = z.strictObject({
  agent: f.did,
  skills: z.array(f.line).max(16),
  /** The member's own score. It counts only in a record with a `source`. */
  score: f.share.optional(),
  /** In a vote: a number that equal answers share. 0 is the delivered answer, and -1 a reply without a final answer. */
  answer: z.int().min(-1).max(64).optional(),
  /** In a task with fixed labels: the position of its label, in alphabetical order. */
  label: z.int().min(0).max(64).optional(),
  /** For an LLM agent: the digest of its models and instructions, from its bid. */
  edition: f.name.optional(),
  /** For any other agent: a digest of its announced versions. */
  version: f.name.optional(),
  /** For an agent that only stands for a shared model: that model. */
  model: z.string().max(200).optional(),
});

export const teamRecordSchema = z.strictObject({
  record: z.literal('play'),
  mesh: f.name,
  /** The agent that requested and rated the work. */
  asker: f.did,
  /** The coalition's id. Each requester has one current record per coalition. */
  coalition: f.messageId,
  /** The kind of task, for example `skills: diagnose repair`. For an LLM team it is always `questionKind`. */
  kind: f.name,
  members: z.array(memberSchema).min(1).max(31),
  /** How the team communicated. */
  talk: z.enum(['broadcast', 'direct', 'shared-memory']),
  /** Whether proposals competed or were built together. */
  proposals: z.enum(['rival', 'shared']),
  score: f.share,
  /** Where the members' own scores come from. A value that this release does not know is ignored with its record. */
  source: f.name.optional(),
  /** The embedded request in base64url, one byte per dimension. Only a request to the whole mesh has it. */
  topic: z.string().max(1_400).optional(),
  /** A digest that the requests of one task share. */
  task: f.name.optional(),
  /** The subject of a case with a known answer. */
  subject: f.name.optional(),
  /** The requester's node, and its signature of `asker`, `coalition` and `at`. */
  node: z.strictObject({ id: f.did, sig: signature }).optional(),
  /** Spent as a share of the budget. */
  cost: f.share,
  at: f.unixMs,
  /** The session key that signed for the requester, with its attachment record. */
  key: f.did.optional(),
  attachment: attachmentSchema.optional(),
  sig: signature,
});
export type TeamRecord = Readonly<z.infer<typeof teamRecordSchema>>;

export type TeamRecordDraft = Omit<TeamRecord, 'sig'>;
export type SealedTeamRecord = SealedBytes<TeamRecord>;

export const teamRecordForm: RecordForm<TeamRecord> = {
  domain: 'amp/1/play',
  schema: teamRecordSchema,
  bytesMax: discoveryLimits.playBytesMax,
};

export interface TeamRecordContext extends CheckContext {
  /** Returns the key that must have signed for the requester, or `undefined` if none is authorized. */
  checkAuthority(record: TeamRecord): Did | undefined;
}

/** Decodes and verifies a team record from untrusted bytes. Never throws. */
export function decodeTeamRecord(
  bytes: Uint8Array,
  context: TeamRecordContext,
): Checked<Verified<SealedTeamRecord>> {
  const sealed = readSigned(teamRecordForm, bytes, context.keys.hash);
  if (!sealed.ok) return sealed;
  const { body } = sealed.value;
  if (body.mesh !== context.mesh) {
    return refuse('AMP-1105', `The team record is for mesh ${body.mesh}.`, 'mesh');
  }
  if (body.at > context.nowMs + limits.clockSkewMs) {
    return refuse('AMP-1012', 'The team record is dated in the future.', 'at');
  }
  if (body.at + ageMaxOf(body) <= context.nowMs) {
    return refuse('AMP-1602', 'The team record is older than 30 days.', 'at');
  }
  if (body.members.some((member) => member.agent === body.asker)) {
    return refuse('AMP-1603', 'An agent cannot rate its own work.', 'members');
  }
  const signer = context.checkAuthority(body);
  if (signer === undefined) return refuse('AMP-1603', 'The key in `key` may not sign for this asker.', 'key');
  if (!isSignedBy(context, signer, teamRecordForm.domain, body)) {
    return refuse('AMP-1101', 'The signature of the team record is invalid.', 'sig');
  }
  const { node, asker, coalition, at } = body;
  const attested = { asker, coalition, at };
  if (
    node !== undefined &&
    !isSignedBy(context, node.id as Did, nodeDomain, { ...attested, sig: node.sig })
  ) {
    return refuse('AMP-1101', 'The node’s signature of the team record is invalid.', 'node');
  }
  return accept(sealed.value as Verified<SealedTeamRecord>);
}

/** The field `node` of a record that this node makes. */
export function signAsNode({ asker, coalition, at }: TeamRecordDraft, keys: Keys, id: Did) {
  return { id, sig: signObject(keys, id, nodeDomain, { asker, coalition, at }).sig };
}

/** @throws AmpError AMP-1102 when the signing key is not here. */
export function sealTeamRecord(
  draft: TeamRecordDraft,
  keys: Pick<Keys, 'sign' | 'hash'>,
): Verified<SealedTeamRecord> {
  return sealRecord(
    teamRecordForm,
    draft,
    keys,
    (draft.key ?? draft.asker) as Did,
  ) as Verified<SealedTeamRecord>;
}
