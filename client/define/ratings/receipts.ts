/** The receipt of a coalition or a vote: who has done what, so that it can be rated later. */
import * as z from 'zod';
import type { Did } from '../../../protocol/brand.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import * as f from '../../../protocol/message-fields.ts';
import { subjectCharsMax, versionMark } from '../../../protocol/selection/index.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { type Agent, identityOf } from '../../connection/index.ts';

const author = { agent: f.did, version: z.string().optional() };
const head = { mesh: z.string(), environment: z.string(), subject: z.string() };
const teamForm = z.object({
  ...head,
  parts: z.record(z.string(), z.object({ task: f.messageId, skill: z.string(), ...author })),
});
const voteForm = z.object({
  ...head,
  task: f.messageId,
  record: z.string(),
  options: z.array(z.string()),
  /** By voter: the position of its first choice. */
  answers: z.record(f.did, z.int().min(0)),
});
export const receiptForm = z.union([teamForm, voteForm]);

export type TeamReceipt = z.infer<typeof teamForm>;
export type VoteReceipt = z.infer<typeof voteForm>;

/**
 * The receipt that `self.rate` needs. It is JSON, so a program can store it until the truth is known. Receipts in
 * Python have the same form.
 */
export type WorkReceipt = TeamReceipt | VoteReceipt;
/** True, false, or a number from 0 to 1. */
export type Score = boolean | number;

/** The agent that has done a part, and the version of its code at that time. */
export interface Author {
  /** The agent's lasting identity, or else its DID. */
  readonly agent: Did;
  readonly version?: string | undefined;
}

/** A guarantee has 64 characters. */
const versionCharsMax = 48;

/** The guarantee by which a skill announces the version of its code. */
export const markVersion = (version: string) => `${versionMark}${cutText(version, versionCharsMax)}`;

export function authorOf(
  worker: Parameters<typeof identityOf>[0] & { readonly guarantees?: readonly string[] | undefined },
): Author {
  const mark = worker.guarantees?.find((guarantee) => guarantee.startsWith(versionMark));
  return { agent: identityOf(worker), ...(mark && { version: mark.slice(versionMark.length) }) };
}

/** The fields that the receipts of coalitions and of votes share. */
export function openReceipt({ mesh, name }: Agent, subject: string) {
  return { mesh, environment: environmentOf(name), subject: cutText(subject, subjectCharsMax) };
}

export const receiptOf = (work: unknown): unknown => fieldsOf(work).receipt ?? work;
