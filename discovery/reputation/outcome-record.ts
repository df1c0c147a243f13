/** The signed record in which a requester rates a finished task. Every node uses it as evidence for reputation. */

import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { limits } from '../../protocol/limits.ts';
import * as f from '../../protocol/message-fields.ts';
import type { Keys } from '../../protocol/ports.ts';
import { attachmentSchema } from '../../protocol/records.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { discoveryLimits } from '../limits.ts';
import type { SealedBytes } from '../sealed.ts';
import { type CheckContext, isSignedBy, type RecordForm, readSigned, sealRecord } from '../signed-record.ts';

/** Older outcomes are ignored. With a half-life of 7 days, their weight has fallen to 1/20. */
export const outcomeAgeMaxMs = 30 * 24 * 3_600_000;

/** The successes that one record can stand for. */
export const outcomeCountMax = 256;

export const outcomeSchema = z.strictObject({
  record: z.literal('outcome'),
  mesh: f.name,
  /** The agent that requested and rated the work. */
  rater: f.did,
  /** The agent that did the work. */
  agent: f.did,
  capability: f.name,
  /** The id of the award or message that started the work. A rater rates each agent once per task. */
  task: f.messageId,
  /** From 0 (failed) to 1 (did everything that was requested). */
  score: f.share,
  /** The record stands for so many tasks with this score, of which `task` is the last. */
  count: z.int().min(2).max(outcomeCountMax).optional(),
  /** True when the result broke the output schema that the capability record promised; the score is then 0. */
  isSchemaBreach: z.literal(true).optional(),
  /** The confidence that the agent reported in its bid, used for calibration. */
  confidence: f.share.optional(),
  at: f.unixMs,
  key: f.did.optional(),
  attachment: attachmentSchema.optional(),
  sig: z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes'),
});
export type OutcomeRecord = z.infer<typeof outcomeSchema>;
export type OutcomeDraft = Omit<OutcomeRecord, 'sig'>;
export type SealedOutcome = SealedBytes<OutcomeRecord>;

export const outcomeForm: RecordForm<OutcomeRecord> = {
  domain: 'amp/1/outcome',
  schema: outcomeSchema,
  bytesMax: discoveryLimits.outcomeBytesMax,
};

export interface OutcomeContext extends CheckContext {
  /** Returns the key that must have signed for `rater`, or `undefined` if none is authorized. */
  checkAuthority(record: OutcomeRecord): Did | undefined;
}

/** Decodes and verifies an outcome from untrusted bytes. Never throws. */
export function decodeOutcome(bytes: Uint8Array, context: OutcomeContext): Checked<Verified<SealedOutcome>> {
  const sealed = readSigned(outcomeForm, bytes, context.keys.hash);
  if (!sealed.ok) return sealed;
  const { body } = sealed.value;
  if (body.mesh !== context.mesh) return refuse('AMP-1105', `The outcome is for mesh ${body.mesh}.`, 'mesh');
  if (body.at > context.nowMs + limits.clockSkewMs) {
    return refuse('AMP-1012', 'The outcome is dated in the future.', 'at');
  }
  if (body.at + outcomeAgeMaxMs <= context.nowMs) {
    return refuse('AMP-1602', 'The outcome is older than 30 days.', 'at');
  }
  if (body.rater === body.agent) return refuse('AMP-1603', 'An agent cannot rate its own work.', 'rater');
  if (body.isSchemaBreach === true && body.score !== 0) {
    return refuse('AMP-1601', 'A result that does not match its schema must have the score 0.', 'score');
  }
  const signer = context.checkAuthority(body);
  if (signer === undefined) return refuse('AMP-1603', 'The key in `key` may not sign for this rater.', 'key');
  if (!isSignedBy(context, signer, outcomeForm.domain, body)) {
    return refuse('AMP-1101', 'The signature of the outcome is wrong.', 'sig');
  }
  return accept(sealed.value as Verified<SealedOutcome>);
}

/** @throws AmpError AMP-1102 when the signing key is not here. */
export function sealOutcome(draft: OutcomeDraft, keys: Pick<Keys, 'sign' | 'hash'>): Verified<SealedOutcome> {
  return sealRecord(outcomeForm, draft, keys, (draft.key ?? draft.rater) as Did) as Verified<SealedOutcome>;
}
