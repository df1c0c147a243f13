/** The JSON forms of what the library returns. They describe values for other languages, and tests compare real ones. */
import * as z from 'zod';
import { claimStatuses } from '../define/index.ts';

const texts = z.array(z.string());
const optionalText = z.string().optional();
const optionalNumber = z.number().optional();

export const nothing = z.undefined();
export const anyValue = z.unknown();
export const anyObject = z.record(z.string(), z.unknown());

export const usage = z.object({ calls: z.number(), tokens: z.number(), cost: z.number(), unknown: texts });

export const peer = z.object({
  did: z.string(),
  name: z.string(),
  description: z.string(),
  skill: optionalText,
  score: z.number(),
  instanceOf: optionalText,
});

export const offers = z.object({
  offers: z.array(
    z.object({
      did: z.string(),
      name: z.string(),
      offer: z.string(),
      confidence: z.number(),
      instanceOf: optionalText,
    }),
  ),
  missing: z.array(
    z.object({
      agent: z.string(),
      name: z.string(),
      reason: z.enum(['late', 'unreachable']),
      machine: optionalText,
    }),
  ),
  isMissingComplete: z.boolean().optional(),
});

export const coalition = z.object({
  results: anyObject,
  workers: z.record(z.string(), z.string()),
  usage: usage.optional(),
  price: optionalNumber,
  receipt: anyObject,
});

export const vote = z.object({
  outcome: z.string(),
  reason: optionalText,
  ballots: z.record(z.string(), texts),
  abstentions: z.record(z.string(), z.string()).optional(),
  usage: usage.optional(),
  weights: z.record(z.string(), z.number()).optional(),
  receipt: anyObject.optional(),
  missing: texts,
  silentMachines: texts.optional(),
  machineCount: z.number(),
  warning: optionalText,
  toleratedFaults: z.number(),
  certificate: anyObject,
});

export const approval = z.object({ isApproved: z.boolean(), option: optionalText, reason: optionalText });

export const claim = z.object({
  id: z.string(),
  text: z.string(),
  author: z.string(),
  status: z.enum(claimStatuses),
  subject: optionalText,
  predicate: optionalText,
  value: anyValue.optional(),
  support: z.number(),
  dispute: z.number(),
  lacks: optionalText,
  similarity: optionalNumber,
  score: optionalNumber,
});

const heldValue = z.object({
  value: anyValue,
  status: z.enum(['hypothesis', 'fact', 'contested']),
  agents: texts,
  against: z.number(),
  at: z.number(),
  claim,
});
export const belief = heldValue.extend({ rivals: z.array(heldValue) });

export const erasedClaim = z.looseObject({ entity: z.string(), outcome: z.enum(['erased', 'hidden']) });

export const trace = z.object({ location: z.string(), kind: z.string(), amount: z.number(), authors: texts });

export const sourceResult = z.looseObject({ coverage: z.looseObject({ isComplete: z.boolean() }) });
