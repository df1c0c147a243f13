/**
 * A mandate lets a batch call one skill in its owner's name. It is the owner's credential for a DID that stands for that
 * skill, or for the queue of its state. Only a trusted machine may show it, because only those run batches.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { utf8 } from '../bytes.ts';
import { encodeDid } from '../identity/did.ts';
import type { Credential } from './identity.ts';

export interface Mandates {
  readonly skill: Credential;
  readonly state?: Credential | undefined;
}

export const mandateLifetimeMs = 30 * 86_400_000;

/**
 * Nobody has its private key.
 * @param subject the tag of a skill, such as `skill:classify~staging`, or the name of a state's queue
 */
export const didOfMandate = (subject: string) => encodeDid(sha256(utf8(`amp/mandate/${subject}`)));
