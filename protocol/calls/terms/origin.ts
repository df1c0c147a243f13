/** Whom a request is for, and who listens to it. */
import { sha256 } from '@noble/hashes/sha2.js';
import * as z from 'zod';
import type { Did } from '../../brand.ts';
import { utf8 } from '../../bytes.ts';
import { encodeDid } from '../../identity/did.ts';

/** A credential for the DID of a user, without the fields that its reader knows. */
export interface UserPass {
  readonly user: string;
  readonly signer: Did;
  readonly expiresAt: number;
  readonly sig: string;
}

/** The nearest caller that takes events or questions. */
export interface ListenerAddress {
  readonly id: string;
  readonly did: Did;
  readonly takesEvents: boolean;
  readonly takesQuestions: boolean;
  /** The listener's person may answer the approvals at its node. Only the requester of a job says so. */
  readonly takesApprovals?: boolean | undefined;
  /** The caller listens again after a restart, and `did` may stand for several replicas. */
  readonly isLasting: boolean;
  /** The listener reads the questions that durable runs store. */
  readonly readsStored: boolean;
  /** The run of the calling handler. */
  readonly run?: string | undefined;
  /** The same for all attempts at one call. A part has its task's id instead. */
  readonly call?: string | undefined;
}

export interface Origin {
  readonly pass?: UserPass | undefined;
  readonly listener?: ListenerAddress | undefined;
  /** The name of an agent without a library, which the pass or the listener could not get past. */
  readonly lostAt?: string | undefined;
}

export const userForm = z
  .string()
  .regex(/^[\w.:@-]{1,64}$/, 'expected up to 64 letters, digits and _.:@-, so hash any other id');
/** The call that carries events and questions up. */
export const listenSkill = 'amp:listen';
/** In the `opinions` of a stored approval: it is a question to the user of a request. */
export const questionMark = 'amp/question';
/** Among a skill's guarantees, followed by one name of its `usersFrom`. */
export const usersFromMark = 'users:';
/** The longest deadline of a submitted call. Removing the signer ends a pass sooner. */
export const passLifetimeMs = 30 * 86_400_000;

/** Nobody has its private key, so a credential for it proves only who has named the user. */
export const didOfUser = (user: string) => encodeDid(sha256(utf8(`amp/user/${user}`)));

export const toListenerId = (uuid: string) => uuid.slice(-12);
export const toRunId = (uuid: string) => uuid.slice(-8);
