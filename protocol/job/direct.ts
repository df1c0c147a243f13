/**
 * A direct job has no space while it runs. Its requester calls the members that it needs, holds the entries, and passes
 * them on. `README.md` specifies the three calls.
 */

import * as z from 'zod';
import type { Did } from '../brand.ts';
import { didField } from '../contract-net/bodies.ts';
import { readAgentObject } from '../decode.ts';
import { fieldsOf } from '../fields-of.ts';
import { checkJson, type JsonObject, longJsonSizes } from '../json.ts';
import { limits } from '../limits.ts';
import { beginningsOf } from '../long-content/index.ts';
import * as f from '../message-fields.ts';
import type { Envelope } from '../messages.ts';
import { listLeads } from './coordination.ts';
import type { JobView } from './job-view.ts';
import { jobMessageSchema, teamSizeMax } from './messages.ts';

export const directSkills = { bid: 'amp:bid', job: 'amp:job', entries: 'amp:job-entries' } as const;

const entries = z.array(z.record(z.string(), z.unknown()));
const members = z.array(didField).max(teamSizeMax);

/** The input of `amp:bid`. The output has the fields of a `capability_match`, or is `null`. */
export const bidCallSchema = z.object({
  query: z.string(),
  files: z.array(f.fileReference).max(limits.attachmentsMax),
  context: z.record(z.string(), z.unknown()),
});

/** The input of `amp:job-entries`: what the member has not seen yet, and who is still in the team. */
export const entriesCallSchema = z.object({ space: f.spaceId, members, entries });

/** The input of `amp:job`. */
export const jobCallSchema = entriesCallSchema.extend({
  job: f.messageId,
  /** The load for which the member was chosen. With a higher one it may reply `busy`. */
  load: z.int().min(0).optional(),
  /** The member may answer this job and an equal one with the same work. */
  mayMerge: z.boolean().optional(),
});
export type JobCall = z.infer<typeof jobCallSchema>;

const equalJobSchema = z.object({ asker: didField, job: f.messageId });

/** An item or the reply of `amp:job`. */
export const jobReportSchema = z.object({
  entries: entries.optional(),
  /** Job messages for the requester alone. */
  messages: z.array(jobMessageSchema).optional(),
  /** The job whose work the member shares with this one. */
  equal: equalJobSchema.optional(),
  /** In the reply: why the member has stopped, unless it has finished. */
  stop: z.enum(['needs-space', 'busy', 'declined', 'equal-ended']).optional(),
  load: z.int().min(0).optional(),
});
export type JobReport = z.infer<typeof jobReportSchema>;

/** Returns an unsigned entry or note as an envelope, or `undefined` if it is not a valid message. */
export function readUnsigned(
  given: unknown,
  known: Partial<Pick<Envelope, 'from' | 'name' | 'space' | 'mesh'>>,
): Envelope | undefined {
  const message = { ...fieldsOf(given), ...known } as JsonObject;
  if (!checkJson(message, longJsonSizes).ok) return undefined;
  const read = readAgentObject(beginningsOf(message));
  const isWhole = [message.id, message.from, message.at].every((field) => field !== undefined);
  return read.ok && read.value.kind === 'draft' && isWhole ? (message as Envelope) : undefined;
}

/** The members that must be at work now: the lead, the voters that it has asked, and all voters on items. */
export function listNeeded(view: JobView, present: readonly Did[]): readonly Did[] {
  const { bids = [], awards = [], plan, voting } = view.team ?? {};
  const onItems = plan?.each === undefined ? [] : bids.slice(0, voting?.weights.length ?? 0);
  const needed = [
    listLeads(view).find((did) => present.includes(did)),
    ...awards.map(({ to }) => to),
    ...onItems.map(({ agent }) => agent),
  ];
  return present.filter((did) => needed.includes(did));
}
