/** Reads the parts of `job.json` that `ask --continue` and `why` need. */

import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, join, normalize } from 'node:path';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import { checkedSchema } from '../../protocol/job/brief.ts';
import { labelsFile, resultsFile } from '../../protocol/job/labels.ts';
import { conversationSchema, type Turn } from '../../protocol/job/messages.ts';
import { patchFileName } from '../../protocol/own-marks.ts';
import { privateOwnersSchema } from '../../protocol/privacy/index.ts';

const sourceSchema = z.object({
  number: z.int(),
  by: z.string(),
  place: z.string().optional(),
  text: z.string(),
  claim: z.string().optional(),
});
const bidSchema = z.object({
  name: z.string(),
  fit: z.number(),
  knowledge: z.number(),
  price: z.number(),
  load: z.number(),
  reputation: z.number(),
  score: z.number(),
  evidence: z.number().optional(),
  weight: z.number().optional(),
});
const factSchema = sourceSchema
  .pick({ by: true, place: true, text: true })
  .extend({ clue: z.int().optional(), disputes: z.int().optional() });
const failedLeadSchema = z.object({ name: z.string(), reason: z.string(), successor: z.string().optional() });
const jobSchema = z.object({
  job: z.string(),
  space: z.string(),
  intent: z.string(),
  answer: z.string(),
  notRemembered: z.string().nullish(),
  conversation: conversationSchema.default([]),
  privateOwners: privateOwnersSchema.optional(),
  attached: z.array(z.string()).default([]),
  deliverable: z.object({ files: z.array(z.string()) }).nullish(),
  written: z.array(z.string()).default([]),
  team: z
    .object({
      leads: z.array(z.string()),
      sources: z.array(sourceSchema),
      bids: z.array(bidSchema).default([]),
      facts: z.array(factSchema).optional(),
      checked: checkedSchema.optional(),
      unfollowed: z.array(z.object({ text: z.string(), reason: z.string() })).optional(),
      failedLeads: z.array(failedLeadSchema).optional(),
      coalition: z.array(z.object({ doneBy: z.string().optional() })).optional(),
      vote: z
        .object({
          options: z.array(
            z.object({ statedBy: z.array(z.string()), voters: z.array(z.string()).optional() }),
          ),
        })
        .optional(),
    })
    .nullish(),
});
export type EarlierJob = z.infer<typeof jobSchema>;

/** @throws AmpError AMP-1502 when the folder holds no result */
export function readEarlierJob(out: string): EarlierJob {
  const file = join(out, 'job.json');
  try {
    return jobSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      existsSync(join(out, labelsFile))
        ? `The last job labelled many items, and has no single answer. Each item's votes are in ${join(out, resultsFile)}.`
        : `${file} has no earlier job. Run "ampmesh ask" first, or give the folder of the earlier answer with --out.`,
      { file },
      cause,
    );
  }
}

/** The conversation so far, the files that were attached, and the files that an LLM team or a coding agent made. */
export function continueFrom(out: string): { conversation: Turn[]; attached: string[]; made: string[] } {
  const { conversation, intent, answer, attached, deliverable, written, team, privateOwners } =
    readEarlierJob(out);
  const isInside = (name: string) =>
    written.includes(name) && !isAbsolute(name) && !normalize(name).startsWith('..');
  const madeFiles = team ? (deliverable?.files ?? []) : [patchFileName];
  return {
    conversation: [
      ...conversation,
      { role: 'user', text: intent },
      { role: 'assistant', text: answer, privateOwners },
    ],
    attached,
    // The files of a private answer would be offered to the whole mesh.
    made: (privateOwners ? [] : madeFiles).filter(isInside).map((name) => join(out, name)),
  };
}
