/** The signed, expiring statement with which the members of a job act with their requester's permissions. */
import * as z from 'zod';
import { encodeDid } from '../identity/did.ts';
import * as f from '../message-fields.ts';
import { attachmentSchema } from '../records.ts';
import type { SignatureDomain } from '../signing/canonical.ts';
import { credentialSchema, signatureField } from './identity.ts';

/** With the requester, this stays below the 32 nodes from which a space's entries are gossiped to the whole mesh. */
export const privateTeamMax = 16;
export const delegationLifetimeMsMax = 12 * 3_600_000;

/** The sources in a job's label. A longer label is invalid. */
export const jobLabelMax = 64;

/** The label on everything that is made from a private folder. The owner's current rule is its audience. */
export const privateOwnersSchema = z
  .array(
    z.object({
      agent: f.did,
      /** Grows when the owner deletes or edits a file, or withdraws access. Text of an earlier epoch is dropped. */
      epoch: f.unixMs,
    }),
  )
  .max(jobLabelMax);
export type PrivateOwner = z.infer<typeof privateOwnersSchema>[number];

/** Labels the job of a question that has an audience. A label holds only DIDs, and no agent has this one. */
export const audienceLabel: PrivateOwner = { agent: encodeDid(new Uint8Array(32).fill(1)), epoch: 0 };

export const isAudienceLabel = ({ agent }: Pick<PrivateOwner, 'agent'>) => agent === audienceLabel.agent;

/** An LLM agent that is to read private text. */
export const readerSchema = z.strictObject({ credential: credentialSchema, isHosted: z.boolean() });
export type Reader = z.infer<typeof readerSchema>;

/** The part that the requester chooses. */
export const grantSchema = z.strictObject({
  job: f.name,
  /** The beginning of the request. */
  request: z.string().max(2_000),
  /** The private folders that the job may use. It is empty for an open job. */
  owners: privateOwnersSchema,
  /** Every member of a private job, and the servers of their shared models. */
  readers: z.array(readerSchema).max(privateTeamMax),
  expiresAt: f.unixMs,
});
export type Grant = z.infer<typeof grantSchema>;

/** Signed with the session key that `attachment` authorises. */
export const delegationSchema = grantSchema.extend({
  record: z.literal('delegation'),
  requester: credentialSchema,
  attachment: attachmentSchema,
  /** For a guest's job: the only folders that the job may use. */
  folders: z.array(f.did).max(32).optional(),
  at: f.unixMs,
  sig: signatureField,
});
export type Delegation = z.infer<typeof delegationSchema>;
export const delegationDomain = 'amp/1/delegation' satisfies SignatureDomain;

interface JobLabels {
  readonly team?: { readonly delegation?: Delegation | undefined } | undefined;
  readonly context?: Readonly<Record<string, unknown>>;
}

/** The private folders behind a job's answer. A job without a team has them in its goal's context. */
export function privateOwnersOf({ team, context }: JobLabels): PrivateOwner[] {
  return team?.delegation?.owners ?? readPrivateOwners(context);
}

export function isPrivateJob(view: JobLabels): boolean {
  return privateOwnersOf(view).length > 0;
}

/** The private folders behind a space, from the `policy` of its membership record. */
export function readPrivateOwners(policy: Readonly<Record<string, unknown>> | undefined): PrivateOwner[] {
  return policy?.privateOwners === undefined
    ? []
    : (privateOwnersSchema.safeParse(policy.privateOwners).data ?? []);
}

/** Under `ext` of a direct message: nodes record no excerpt of its content. */
export const privateMark = 'amp/private';
/** Followed by the epoch, on the capability record of a private folder. */
export const epochTag = 'epoch:';

/** Returns `undefined` for the record of an open folder. */
export function readEpoch(tags: readonly string[] | undefined): number | undefined {
  const tag = tags?.find((tag) => tag.startsWith(epochTag));
  return tag === undefined ? undefined : Number(tag.slice(epochTag.length)) || 0;
}

/** One label for each owner, with its earliest epoch. */
export function mergeOwners(owners: readonly PrivateOwner[]): PrivateOwner[] {
  const latestFirst = owners.toSorted((a, b) => b.epoch - a.epoch);
  return [...new Map(latestFirst.map((owner) => [owner.agent, owner])).values()];
}
