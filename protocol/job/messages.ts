/**
 * The messages of a job, besides its request, offers and contributions. `docs/reference/protocol.md` specifies when to send each.
 *
 * On the wire, a job message is the `content` of a `progress` message, because nodes of every release pass that on.
 * Build it with {@link jobMessage}, and read it with {@link readJobMessage}.
 */

import * as z from 'zod';
import { didField } from '../contract-net/bodies.ts';
import { compileIfHot } from '../decode.ts';
import { toCanonicalJson } from '../signing/canonical.ts';

import {
  briefSchema,
  evidenceSchema,
  gapSchema,
  itemKinds,
  itemPlaceSchema,
  itemsMax,
  line,
  lines,
  ownBidSchema,
  share,
  teamSizeMax,
  typedNoteSchema,
} from './brief.ts';

export {
  conversationSchema,
  type Evidence,
  factsMax,
  type Gap,
  type ItemKind,
  itemKinds,
  itemsMax,
  type OwnBid,
  ownBidSchema,
  type PooledFact,
  pooledFactSchema,
  type SavedReply,
  type TeamBid,
  type TeamBrief,
  type Turn,
  teamSizeMax,
} from './brief.ts';

const subtaskSchema = z.object({
  /** A contribution with this id in `meets` is its result. */
  id: z.string().max(64),
  agent: didField,
  text: z.string(),
  /** Ids of the subtasks whose results it needs. */
  after: lines,
  /** In a second plan: the id of the failed subtask that this one stands in for. */
  replaces: z.string().optional(),
});
export type Subtask = z.infer<typeof subtaskSchema>;

/** A step of the request that needs a skill or a shared tool. Without `tool`, the lead has yet to find one. */
const stepSchema = z.object({ text: line, tool: line.optional() });
export type PlannedStep = z.infer<typeof stepSchema>;

const toolCallSchema = z.object({
  /** `SERVER/NAME`. */
  tool: line,
  /** The position of the planned step that it serves. */
  step: z.int().min(0).optional(),
  /** The names of the machines that its server runs on. */
  machines: lines,
  /** Why the tool gave no result. */
  error: line.optional(),
});
export type TeamToolCall = z.infer<typeof toolCallSchema>;

const planSchema = z.object({
  by: z.enum(['model', 'code']),
  action: z.enum(['answer', 'ask', 'gather', 'split', 'vote', 'each']),
  /** For the action `ask`: the question to the user. */
  question: z.string().optional(),
  each: z.enum(itemKinds).optional(),
  tasks: z.array(subtaskSchema).max(teamSizeMax),
  constraints: lines,
  /** The job is complete only if a call has served each of them. */
  steps: z.array(stepSchema).max(teamSizeMax).optional(),
  /** Parts of the request that no member can do. */
  missing: lines,
  reviewer: didField.optional(),
  hasFiles: z.boolean().optional(),
  /** The attachments are too long for the LLM, and the parts of rule-based members stand in for them. */
  isFromParts: z.boolean().optional(),
  /** Found by a search in attached files that are too long to read. They stand in for the files. */
  passages: z.array(evidenceSchema).max(64).optional(),
});
export type TeamPlan = z.infer<typeof planSchema>;

const pollSchema = z.object({
  question: z.string(),
  rule: z.enum(['approval', 'byzantine']),
  voters: z.array(didField).max(teamSizeMax),
  /** Each voter's weight. Without it, all are equal. */
  weights: z.record(z.string(), z.int()).optional(),
  /** Voters whose choice is known sign it without another LLM call. The empty text abstains. */
  decided: z.record(z.string(), line),
  options: z.array(z.object({ label: line, evidence: z.array(evidenceSchema) })).max(teamSizeMax),
  /** True when the options are contradictory claims, false when they are independent answers. */
  isConflict: z.boolean(),
  /** In a direct job: the decision record that the lead has signed. */
  decision: z.record(z.string(), z.unknown()).optional(),
});
export type Poll = z.infer<typeof pollSchema>;

const verdictSchema = z.object({
  question: z.string(),
  /** The label that won, or `undecided`. */
  outcome: line,
  ballots: z.array(z.object({ voter: didField, choice: line.optional() })),
  certificate: z.record(z.string(), z.unknown()),
  /** The estimated probability that the outcome is right. Absent if there is too little evidence. */
  confidence: share.optional(),
});
export type PollVerdict = z.infer<typeof verdictSchema>;

const outcomeSchema = z.object({
  /** The answer is a question to the user. */
  needsInput: z.boolean().optional(),
  /** What the answer lacks, and why. */
  missing: z.array(gapSchema).max(64),
  /** The sources, in the order of the numbers that the answer cites. */
  sources: z.array(evidenceSchema),
  /** Warnings for the reader, written by code. */
  notes: lines.optional(),
  /** The same with their kinds. */
  typedNotes: z.array(typedNoteSchema).max(64).optional(),
  /** One of `missing` is that an LLM's reply rests on no source. */
  isUnsourced: z.boolean().optional(),
  /** How much of the files was read, counted by code. */
  coverage: line.optional(),
  /** The shared models that the lead used, each with its machine. */
  writtenBy: line.optional(),
  /** The answer says that the documents do not answer the request, or rests on none of them. */
  isNotFound: z.boolean().optional(),
  /** The answer cites its sources, and code has found its numbers, dates and quotations in them. */
  isVerified: z.boolean().optional(),
  /** A number or date in the answer is not in the source that it cites. */
  hasWrongFigure: z.boolean().optional(),
  /** Documents that disagree, the one that the answer follows first. */
  conflict: pollSchema.shape.options.optional(),
});
export type TeamOutcome = z.infer<typeof outcomeSchema>;

const batchSchema = z.object({
  id: z.string().max(64),
  question: z.string(),
  files: z
    .array(z.object({ owner: didField, name: line, file: z.string(), passageCount: z.int().min(0) }))
    .max(itemsMax),
  /** A file is read in sections of this many passages. The sections of all files, in order, are the batch's items. */
  sectionPassages: z.int().min(1).max(50),
  /** A section of at most this many tokens is its own result, without an LLM call. */
  copyTokens: z.int().min(0).optional(),
});
export type Batch = z.infer<typeof batchSchema>;

const itemSchema = evidenceSchema
  .pick({ text: true, context: true, notices: true, unverified: true })
  .extend({
    index: z.int().min(0),
    /** Absent for an item of the plan. */
    batch: z.string().optional(),
    isFailed: z.boolean().optional(),
    /** In a vote. */
    place: itemPlaceSchema.optional(),
  });

const teamNoteSchema = z.object({
  brief: briefSchema.optional(),
  /** The member has taken the lead. */
  isLead: z.boolean().optional(),
  plan: planSchema.optional(),
  award: z.object({ task: line, to: didField }).optional(),
  /** The member's call of a skill or a shared tool has ended. */
  call: toolCallSchema.optional(),
  /** The subtasks that replace failed ones. */
  replan: z.array(subtaskSchema).max(teamSizeMax).optional(),
  /** The sources that the result of a subtask cites, in the order of their numbers. */
  cited: z.object({ task: line, sources: z.array(evidenceSchema) }).optional(),
  /** One question for each of these shared files. */
  batch: batchSchema.optional(),
  item: itemSchema.optional(),
  /** In a direct job: several results at once. */
  items: z.array(itemSchema).max(itemsMax).optional(),
  poll: pollSchema.optional(),
  /** In a direct job: a voter's signed ballot for the decision with this id. */
  ballot: z.object({ decision: line, signed: z.record(z.string(), z.unknown()) }).optional(),
  verdict: verdictSchema.optional(),
  outcome: outcomeSchema.optional(),
  /** The member used a tool or its private memory, so the answer must not be cached. */
  isImpure: z.boolean().optional(),
});
export type TeamNote = z.infer<typeof teamNoteSchema>;

const amount = z.number().min(0);
export const spendingSchema = z.object({
  tokens: amount.exactOptional(),
  cost: amount.exactOptional(),
  calls: amount.exactOptional(),
});
/** Ids of requirements, contributions, concerns or subtasks. Readers use the first 64. */
const ids = z.array(z.string()).readonly();

const unsignedMessages = z.array(z.record(z.string(), z.unknown()));
const recordPartSchema = z.object({
  entries: unsignedMessages.optional(),
  /** The request, the offers, the invitations and the usage. */
  notes: unsignedMessages.optional(),
  /** This part replaces the parts before it. */
  isFirst: z.boolean().optional(),
});
export type JobRecordPart = z.infer<typeof recordPartSchema>;

/** Posted in the job's space, where every member reads them. */
const spaceMessages = {
  intention: z
    .object({
      about: ids,
      forMs: z.number().optional(),
      untilMs: z.number().optional(),
      isClaim: z.boolean().optional(),
    })
    .describe(
      'A heartbeat or lease: the sender works on `about` for the next `forMs`, or until `untilMs`. `forMs: 0` ends it.',
    ),
  released: z
    .string()
    .describe('Sent with an `intention` of `forMs: 0`: the id of the claim that it gives up.'),
  blocked: z
    .object({ about: ids, on: ids })
    .describe('The parts `about` wait for the parts `on`. An empty `on` withdraws this.'),
  gaveUp: z
    .object({ about: ids, reason: z.string().optional(), budget: z.boolean().optional() })
    .describe('The sender abandons `about`. `budget` is true if the budget was used up.'),
  closing: z
    .object({ missing: ids.optional(), concerns: ids.optional() })
    .describe('The coordinator states that these requirements and concerns will stay open.'),
  confirmed: z
    .object({ contribution: z.string(), on: ids })
    .describe('The author’s contribution is still valid after the revisions `on` of its inputs.'),
  saved: z.object({ part: z.string(), state: z.unknown() }).describe('A checkpoint of an unfinished part.'),
  effect: z
    .object({ step: line, tool: line, digest: line })
    .describe(
      'The sender is about to run a tool with effects. A member that takes over `step` must not repeat the call.',
    ),
  doing: z.string().describe('One line for the job’s timeline.'),
  team: teamNoteSchema.describe('The state of a team with an LLM lead.'),
  record: recordPartSchema.describe('From the requester to its node: a part of the record of a direct job.'),
};

/** Sent to one agent. */
const directMessages = {
  judging: z
    .object({
      forMs: z.number(),
      doing: z.string().optional(),
      trouble: z.string().optional(),
      spent: spendingSchema.optional(),
      startable: z.string().optional(),
      askAgain: z.boolean().optional(),
    })
    .describe('To the requester: the sender needs up to `forMs` to decide on an offer. `forMs: 0` declines.'),
  consent: z
    .object({ claim: z.string(), about: ids })
    .describe('To a claimant: a witness consents to its claim.'),
  wantsGrant: z.literal(true).describe('To the requester: asks for the budget of one call.'),
  stillWants: z.string().describe('To the requester: repeats the `wantsGrant` message with this id.'),
  grant: z
    .union([z.literal(false), spendingSchema])
    .describe('To a member: the budget for the request in `parent`, or `false` if none is left.'),
  spentSoFar: spendingSchema.describe('To the requester: the usage so far of the grant in `parent`.'),
  spent: spendingSchema.describe(
    'To the requester: the usage of a call. With a `parent`, it returns that grant.',
  ),
  running: spendingSchema.describe(
    'To the requester: the least that the sender’s unfinished calls will use.',
  ),
  wantsTotal: z.literal(true).describe('To a member: asks for `total`, after the requester has moved.'),
  total: spendingSchema.describe('To the requester: all usage that the sender has reported in this job.'),
  draft: z
    .object({ offset: z.int().min(0), text: z.string() })
    .describe(
      'To the requester: the lead’s unfinished answer continues with `text` at `offset`. Offset 0 replaces it.',
    ),
  finished: z
    .literal(true)
    .describe('To the requester: the lead has posted its answer and reported all usage.'),
};

export const jobMessageSchema = z.object({ ...spaceMessages, ...directMessages }).partial();
export type JobMessage = z.infer<typeof jobMessageSchema>;

/** The keys of `ext` in an offer (`capability_match`). */
export const offerMarksSchema = z
  .object({
    bid: ownBidSchema.describe('An LLM agent bids for a place in a team with a lead.'),
    spent: spendingSchema.describe('The LLM usage for evaluating the request.'),
    reads: ids.describe(
      'The first 12 hexadecimal digits of the SHA-256 of each attached file that the offer covers.',
    ),
    suffices: z.boolean().describe('This offer alone answers the request.'),
    pure: z.boolean().describe('The result of a plain agent may be cached.'),
    skill: z.string().max(64).describe('The skill of a plain agent that offers. The `award` names it.'),
    direct: z.boolean().describe('The LLM agent takes the calls of a direct job.'),
    taskOnly: z
      .boolean()
      .describe('A plain agent will not accept the invitation, so it gets its `award` at once.'),
  })
  .partial();

/** In the `ext` of a request: the requester can stop waiting sooner if agents that make no offer decline. */
export const declineMark = 'amp/decline';

/** The fields of a message that carries `content`. `task` is the id of the job's request or goal. */
export function jobMessage(task: string, content: JobMessage) {
  return { type: 'progress', task, fencing: 0, content } as const;
}

/** A job's view is computed after every entry, so each content is parsed only once. */
const parsed = new WeakMap<object, JobMessage>();

/** Returns the job message in `message`, without unknown and invalid fields. It is empty for any other message. */
export function readJobMessage({
  type,
  content,
}: {
  readonly type: string;
  readonly content?: unknown;
}): JobMessage {
  if (type !== 'progress' || typeof content !== 'object' || content === null) return {};
  if (!parsed.has(content)) parsed.set(content, readFields(jobMessageSchema, content));
  return parsed.get(content)!;
}

/** Parses each field alone, so that one invalid field does not hide the others. */
export function readFields<Schema extends z.ZodObject>(schema: Schema, value: object = {}): z.infer<Schema> {
  const fields = Object.entries(value).flatMap(([key, field]) => {
    const read = Object.hasOwn(schema.shape, key)
      ? compileIfHot(schema.shape[key]).safeParse(field)
      : undefined;
    return read?.success ? [[key, read.data]] : [];
  });
  return Object.fromEntries(fields);
}

/** The strict check: describes an invalid or unknown field of a job message, or returns `undefined`. */
export function findJobMessageFault(content: unknown): string | undefined {
  const read = jobMessageSchema.safeParse(content);
  if (!read.success) return z.prettifyError(read.error);
  const canonical = (value: unknown) => toCanonicalJson(JSON.parse(JSON.stringify(value ?? null)));
  const known: Record<string, unknown> = read.data;
  const [key] =
    Object.entries(content as object).find(([name, field]) => canonical(field) !== canonical(known[name])) ??
    [];
  return key === undefined ? undefined : `"${key}" is unknown, or has an unknown field`;
}
