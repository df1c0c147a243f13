/**
 * A ballot is signed with a key that the requester has listed for its voter. The voter's attachment record proves that
 * it has authorized this key. Certificates carry these records.
 */
import * as z from 'zod';
import { rosterMax } from '../consensus/quorum.ts';
import type { AgreementFile } from '../consensus/verify.ts';
import { matchReceived } from '../decode.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import { fieldsOf } from '../fields-of.ts';
import type { Keys } from '../ports.ts';
import { type Attachment, attachmentSchema, attachmentSignature } from '../records.ts';
import { checkSignature } from '../signing/signing.ts';
import type { BallotCertificate } from './decision-certificate.ts';
import { votersMax } from './records.ts';

const proofsSchema = z.array(attachmentSchema).max(votersMax + 2 * rosterMax);

export interface Signer {
  readonly did: string;
  readonly key: string;
}

/** Finds the record that lets this key vote for this agent. The caller checks its signature. */
export function findKeyProof(proofs: readonly Attachment[], mesh: string, { did, key }: Signer) {
  return proofs.find(
    (proof) =>
      proof.agent === did &&
      proof.sessionKey === key &&
      proof.mesh === mesh &&
      proof.scopes.includes('votes'),
  );
}

/** @param proofs the records of all signers, including the members of a BFT committee */
export function addKeyProofs(file: BallotCertificate | AgreementFile, proofs: readonly Attachment[]) {
  const attachments = [...proofs];
  if (attachments.length === 0) return file;
  if (file.certificate === 'ballots' || attachments.length <= rosterMax) return { ...file, attachments };
  if (file.certificate !== 'agreement') return file;

  // The file's schema is strict, and has room for `rosterMax` records. Only the value of a further message is free.
  const { proposal } = fieldsOf(fieldsOf(file.messages[0]).proposed);
  return { ...file, messages: [...file.messages, { type: 'proposal', proposal, value: { attachments } }] };
}

/** Returns the records of a certificate of either kind, and refuses it if one of them is forged. */
export function readKeyProofs(keys: Pick<Keys, 'verify'>, file: unknown): Checked<readonly Attachment[]> {
  const { attachments = [], messages } = fieldsOf(file);
  const { value } = fieldsOf(fieldsOf(messages)[1]);
  const proofs = matchReceived(proofsSchema, fieldsOf(value).attachments ?? attachments);
  if (!proofs.ok) return refuse('AMP-1852', 'The proofs of the keys are malformed.', 'attachments');

  const forged = proofs.value.find((proof) => !checkSignature(keys, attachmentSignature(proof)));
  if (forged === undefined) return accept(proofs.value);
  return refuse('AMP-1104', `${forged.agent} has not signed the proof of its key.`, 'attachments');
}
