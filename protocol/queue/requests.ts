/**
 * The requests that an agent can send to a queue: the verbs in a `queue` message's `do` field, and their `with`
 * arguments.
 */

import * as z from 'zod';
import { grantForm } from '../budget/grants.ts';
import { sliceRequestForm } from '../budget/slices.ts';
import { utf8 } from '../bytes.ts';
import { chainForm } from '../calls/index.ts';
import { matchSchema } from '../decode.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import { selectorCharsMax } from '../machines/index.ts';
import * as f from '../message-fields.ts';
import { usageRowSchema } from '../models/usage-report.ts';
import { partRuleFields } from '../privacy/part-token.ts';

export const queueLimits = {
  /** Tasks that one request names. */
  batchMax: 500,
  /** One value with the list of its files, as JSON. The client sends a longer one as a file. */
  payloadLengthMax: 64 * 1024,
  progressLengthMax: 8 * 1024,
  errorLengthMax: 500,
  waitMsMax: 10_000,
  /** Open tasks that one node has in memory, at about 400 bytes each. In the shared log that is all of them. */
  openMax: 500_000,
  /** Further tasks that wait on disk in one partition. A node needs minutes to take over that many. */
  backlogMax: 10_000_000,
  /** The most partitions of one queue, and of all queues. Each partition is a stream in NATS. */
  partitionsMax: 128,
  partitionsOfMeshMax: 512,
  /** The maximum number of open tasks of one guest in one queue. */
  openOfGuestMax: 1_000,
  queuesMax: 1_000,
  schedulesMax: 100,
  /** Attempts and checkpoints that a task remembers; the oldest give way. */
  historyMax: 100,
  /** Predecessors of one task, and keys of one task or one claim. */
  afterMax: 500,
  keysMax: 100,
  keyLengthMax: 512,
  noteLengthMax: 1_000,
  /** The key of a call. It becomes part of a row's key. */
  stateKeyBytesMax: 128,
  /** The records of one call: one or two for each step. The leader deletes them in one turn, and a worker loads them all. */
  recordsMax: 20_000,
  /**
   * A call's inner records, such as finished parts. They count separately, and are deleted when their step
   * has succeeded.
   */
  innerRecordsMax: 20_000,
  /** How long a call that was cancelled, or is past its deadline, may take to undo its steps. */
  undoMs: 3_600_000,
  /** How long a call that has failed, waited or taken steps is kept, unless its queue sets `keepMs`. Other runs last as long. */
  historyMs: 7 * 86_400_000,
  /**
   * The size of all histories in one state queue. Beyond this size the oldest are deleted, and successes before
   * failures.
   */
  historyBytesMax: 256 * 2 ** 20,
  /** A user's answer to a stored question, as JSON. With its escapes, it fits a request. */
  answerLengthMax: 16_000,
  /** The ledgers of one task: one for each of its steps that has a budget. */
  ledgersMax: 20_000,
  /** The approvals, and the other calls, that one call waits for at once. */
  waitsMax: 100,
  delayMsMax: 366 * 86_400_000,
  /** How long after its end a call answers for its idempotency key. Stripe's keys last as long. */
  idempotencyMs: 86_400_000,
  /** One piece of a live stream's text. */
  chunkLengthMax: 8 * 1024,
} as const;

/** A caller that is no trusted machine. See `state-access.ts`. */
const outsiderSchema = z.strictObject({ signer: f.did.optional(), person: f.name.optional() });
export type Outsider = z.infer<typeof outsiderSchema>;

/** The queue of detached jobs. Only nodes work on its tasks, and only their owners see them. */
export const jobsQueue = '@jobs';
/** The queue of workflow runs, which nodes execute like jobs. */
export const flowsQueue = '@flows';
/** The stage of the batches in `@flows`. Only a runner that asks for it gets one. */
export const batchStage = 'batch';
/**
 * The stage of a run whose shards are batches. The run's owner leases the task, because the inputs are on the
 * owner's machine.
 */
export const feedStage = 'feed';
export const isBatch = (task: { readonly queue: string; readonly stage?: string | undefined }) =>
  task.queue === flowsQueue && (task.stage === batchStage || task.stage === feedStage);
/** The subject of the note that each open batch gets when the keepers have returned to a backup. */
export const restoredNote = 'restored';
/** The queue that stores the mesh-wide workflow rules. Operators add to it, and no worker consumes it. */
export const rulesQueue = '@rules';
/** The queue that stores the signed plan of each deployer. No worker consumes it. */
export const deploymentsQueue = '@deployments';

export function isMeshQueue(name: string): boolean {
  return name === jobsQueue || name === flowsQueue || name === rulesQueue || name === deploymentsQueue;
}

/** Followed by a state's name: the queue of the calls that share that state. See `state-queues.ts`. */
export const stateQueuePrefix = '@state.';

export function isStateQueue(name: string): boolean {
  return /^@state\.[\w-]{1,48}$/.test(name);
}

export const taskStates = ['waiting', 'working', 'done', 'dead', 'cancelled'] as const;

/** What a schedule does when its previous task has not ended: add another, skip this time, or cancel a task that still waits. */
export const scheduleOverlaps = ['allow', 'skip', 'replace'] as const;

const word = z
  .string()
  .regex(/^[\w.:-]{1,128}$/, 'is not a word of up to 128 alphanumeric characters, ".", ":", "_", "-"');
const payload = {
  value: f.json.optional(),
  /** A file that holds the value as JSON, used instead of `value` when that is too large. */
  long: f.fileReference.optional(),
  files: z.array(f.fileReference).max(256).optional(),
};
/** In a state queue: the next state of the task's key. Without a value, the state is deleted. */
const keyState = z.strictObject({ value: payload.value, long: payload.long }).optional();
const tries = z.int().min(1).max(queueLimits.historyMax);
const label = z.string().max(200).optional();
const terms = {
  label,
  priority: z.int().min(-1_000).max(1_000).optional(),
  key: z.string().min(1).max(200).optional(),
  limit: f.count.min(1).optional(),
  tries: tries.optional(),
  timeoutMs: f.durationMs.min(1).optional(),
  deadlineMs: f.durationMs.min(1).optional(),
};
const keys = z.array(z.string().min(1).max(queueLimits.keyLengthMax)).max(queueLimits.keysMax).optional();
const stage = word.optional();
const note = z.string().max(queueLimits.noteLengthMax);
/** What a task must wait for, beside its time and its `key`. */
const constraints = {
  /** Ids of tasks in the same queue that must be done first. */
  after: z.array(word).max(queueLimits.afterMax).optional(),
  /** Reserved together while the task runs. `a` overlaps `a/b`. */
  keys,
  /** Only a claim that names this stage gets the task. */
  stage,
  /** A selector. Only workers on these machines get the task. */
  on: z.string().min(1).max(selectorCharsMax).optional(),
};
/** Only in a state queue. */
const callTerms = {
  /** The call does not change the state, so it neither waits for its key nor holds it. */
  isRead: z.literal(true).optional(),
  /** A hash of the input of a call whose `id` is an idempotency key. */
  fingerprint: word.optional(),
  /** A second key that may follow, read and cancel the call. */
  sharedWith: f.did.optional(),
  /** Who has started the workflow that makes this call, unless that was a trusted machine. */
  outsider: outsiderSchema.optional(),
  /** For a part of a coalition: only this agent, or the instances of this identity, get the call. */
  winner: f.did.optional(),
};
const delayMs = f.unixMs.max(queueLimits.delayMsMax).optional();
const stateKey = z.string().min(1).max(queueLimits.stateKeyBytesMax);
const approval = z.strictObject({
  /** The step as which the answer is recorded. */
  id: word,
  question: z.string().min(1).max(8_000),
  options: z.array(f.line).max(32).optional(),
  opinions: f.jsonObject.optional(),
  timeoutMs: delayMs,
});
const fenced = { id: word, fencing: f.count };
const waitMs = z.int().min(0).max(queueLimits.waitMsMax).optional();

const spending = grantForm.extend({ calls: f.count.exactOptional() });

function batch<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.strictObject({ tasks: z.array(z.strictObject(shape)).min(1).max(queueLimits.batchMax) });
}

export const queueRequests = {
  add: batch({
    id: word.optional(),
    delayMs,
    /** The chain of events that has caused the task. */
    chain: z.string().regex(chainForm).optional(),
    /** For an operator: the task that this one continues. The new task gets that task's owner and payer. */
    continues: word.optional(),
    ...callTerms,
    ...terms,
    ...constraints,
    ...payload,
  }),
  claim: z.strictObject({
    count: z.int().min(0).max(queueLimits.batchMax).optional(),
    waitMs,
    stage,
    /** Claims only this task. */
    id: word.optional(),
    /** Prefers tasks whose `keys` overlap none of these. */
    avoid: keys,
    /** Replaces the queue's setting for this claim. */
    leaseMs: f.durationMs.min(500).optional(),
  }),
  renew: batch({ ...fenced, progress: f.json.optional() }),
  /** `step` counts the checkpoints of one attempt, from 1. */
  checkpoint: batch({ ...fenced, step: f.count.min(1), label, ...payload }),
  /** With `claim`, the reply also leases up to that many ready tasks. The tasks follow the answers to the reports. */
  finish: batch({ ...fenced, isDegraded: z.boolean().optional(), ...payload, keyState }).extend({
    claim: z.int().min(1).max(queueLimits.batchMax).optional(),
  }),
  /** With `stage`, the next attempt is in that stage, and the task's `keys` are released. */
  /** With `isRepetition`, it has only met a stored failure again, which does not count against its worker. */
  fail: batch({
    ...fenced,
    error: f.text,
    isFinal: z.boolean().optional(),
    isRepetition: z.boolean().optional(),
    stage,
  }),
  /** With `stage`, the task moves on and keeps its `keys`. With `question`, it waits for a `tell`. */
  release: batch({ ...fenced, delayMs: f.durationMs.optional(), stage, question: note.optional() }),
  results: z.strictObject({ ids: z.array(word).min(1).max(queueLimits.batchMax), waitMs }),
  show: z.strictObject({ id: word }),
  list: z.strictObject({ state: z.enum(taskStates), after: f.line.optional() }),
  cancel: z.strictObject({ id: word }),
  /** Cancels one page of open tasks, or deletes one page of ended ones. Only the caller's own, unless it is an operator. */
  clear: z.strictObject({ state: z.enum(taskStates), after: f.line.optional() }),
  /**
   * Deletes the tasks that are done, or are batches that have ended, if the caller may clear them. The answer lists
   * the ids that remain.
   */
  remove: z.strictObject({ ids: z.array(word).min(1).max(queueLimits.batchMax) }),
  /** Removes the schedules and settings of a queue that has no tasks. */
  delete: z.strictObject({}),
  /** With `force`, a call that has stopped on another path continues on that path. */
  retry: z.strictObject({ id: word, force: z.boolean().optional() }),
  rollback: z.strictObject({ id: word, to: f.count }),
  /** Adds a note to an open task. A sleeping workflow, or a task with a question, becomes due immediately. */
  tell: z.strictObject({ id: word, about: word, text: note }),
  configure: z.strictObject({
    leaseMs: f.durationMs.min(500).optional(),
    tries: tries.optional(),
    pauseMs: f.durationMs.optional(),
    keepMs: f.unixMs.min(60_000).optional(),
    concurrency: f.count.optional(),
    isPaused: z.boolean().optional(),
    /** Whether a state without an audience serves every member. */
    isOpen: z.boolean().optional(),
    /** `null` removes the audience, or the daily budget. */
    audience: partRuleFields.with.unwrap().readonly().nullish(),
    daily: partRuleFields.daily.nullable(),
    /** Moves the queue into this many logs of its own, or with 0 back into the shared log. It needs NATS. */
    partitions: z.int().min(0).max(queueLimits.partitionsMax).optional(),
  }),
  schedule: z.strictObject({
    name: word.max(64),
    cron: z.string().max(200),
    timezone: f.name.optional(),
    overlap: z.enum(scheduleOverlaps).optional(),
    task: z.strictObject({ ...terms, stage, ...payload }),
  }),
  unschedule: z.strictObject({ name: word }),
  stats: z.strictObject({ after: f.line.optional() }),
  keepers: z.strictObject({}),
  recover: z.strictObject({}),

  // For state queues. Batches take `record` and `history` too.
  record: batch({ ...fenced, step: word.max(36), value: payload.value, long: payload.long }),
  /** With `answer`, it waits up to `waitMs` for the step that holds the answer to this approval. */
  steps: z.strictObject({ ...fenced, after: word.optional(), answer: word.optional(), waitMs }),
  /** The call is due again after `delayMs`, when an approval is answered, or when one of `calls` has ended. */
  suspend: batch({
    ...fenced,
    delayMs,
    approvals: z.array(approval).max(queueLimits.waitsMax).optional(),
    calls: z
      .array(z.strictObject({ queue: f.name, id: word }))
      .max(queueLimits.waitsMax)
      .optional(),
    /** The call's `deadlineMs` begins again with its next attempt. */
    pausesDeadline: z.boolean().optional(),
    /** The attempt continues. Its worker repeats the request whenever its waits change. */
    keepsWorker: z.boolean().optional(),
    /** Why a strict call has stopped. */
    problem: note.optional(),
  }),
  /** `from` is the index of the first chunk within its attempt. */
  emit: z.strictObject({
    ...fenced,
    from: f.count,
    chunks: z.array(z.string().max(2 * queueLimits.chunkLengthMax)).max(queueLimits.batchMax),
  }),
  /** Waits for the chunks after `from` of the attempt `fencing`, a wait after the attempt `waited`, or the end. */
  follow: z.strictObject({
    id: word,
    fencing: f.count.optional(),
    from: f.count.optional(),
    waited: f.count.optional(),
    /** Waits instead until the stored questions to this listener are not the `known` ones. */
    questions: z.strictObject({ listener: word, known: z.array(word).max(queueLimits.waitsMax) }).optional(),
    waitMs,
  }),
  /** Answers a stored question below the call `id` with JSON text. Without `value`, it declines. */
  answer: z.strictObject({
    id: word,
    listener: word,
    question: word,
    value: z.string().max(queueLimits.answerLengthMax).optional(),
  }),
  /** A call and its steps. Without `id`, the calls that wait and those that have ended lately. */
  history: z.strictObject({
    id: word.optional(),
    after: word.optional(),
    /** For a batch: `count` limits the records, `states` selects them by state, and `isBrief` omits their outputs. */
    count: f.count.min(1).optional(),
    states: z.array(word).max(8).optional(),
    isBrief: z.boolean().optional(),
  }),
  keys: z.strictObject({
    key: stateKey.optional(),
    after: f.line.optional(),
    withStates: z.boolean().optional(),
  }),
  erase: z.strictObject({ key: stateKey, after: word.optional() }),
  /** Removes a claim that has been erased from the histories of all ended calls. */
  redact: z.strictObject({
    space: f.spaceId,
    entity: z.string().max(384),
    after: z.string().max(2_048).optional(),
  }),
  /** Holds a share of the budget that the caller's replicas share, for one LLM call. With `used`, that call has ended. */
  spend: z.strictObject({
    id: f.messageId,
    period: z.string().regex(/^(ever|\d{4}-\d\d-\d\d)$/),
    limit: spending.optional(),
    wants: grantForm.optional(),
    /** What the caller's machine has recorded, with which a new period begins. */
    known: spending.optional(),
    used: spending.optional(),
  }),
  /** Leases a slice of a ledger for a task. The tasks of one owner that name the same ledger share it. */
  budget: z.strictObject({
    ...fenced,
    ledger: word,
    leaves: z.boolean().optional(),
    ...sliceRequestForm.shape,
  }),
  /** Leases a slice for the caller's node: of a token's budget, or with `server` of a share on temporary machines. */
  serve: z.strictObject({
    server: f.name.optional(),
    /** Empty for the budget that all callers share. */
    payer: usageRowSchema.shape.payer,
    period: z.string().regex(/^\d{4}(-\d\d){1,2}$/),
    ...sliceRequestForm.shape,
  }),
  /** Stores the usage of the shared models on the caller's node, which is temporary. */
  book: z.strictObject({ machine: f.name, rows: z.array(usageRowSchema).max(queueLimits.batchMax) }),
  /** Reads that usage. */
  booked: z.strictObject({
    level: usageRowSchema.shape.level,
    since: z.string().max(10),
    run: usageRowSchema.shape.run.optional(),
    after: z.string().max(512).optional(),
  }),
  approvals: z.strictObject({ after: word.optional() }),
  approve: z.strictObject({
    id: word,
    verdict: z.enum(['approve', 'deny']),
    option: f.line.optional(),
    reason: f.line.optional(),
    by: f.line.optional(),
  }),
} as const;

export type QueueVerb = keyof typeof queueRequests;
export type QueueWith<Verb extends QueueVerb> = z.infer<(typeof queueRequests)[Verb]>;
export type QueueRequest = {
  [Verb in QueueVerb]: { readonly do: Verb; readonly queue: string; readonly with: QueueWith<Verb> };
}[QueueVerb];
export type ReportVerb = 'renew' | 'checkpoint' | 'finish' | 'fail' | 'release' | 'record' | 'suspend';
export type CallTerms = z.infer<z.ZodObject<typeof callTerms>>;
export type AskedApproval = z.infer<typeof approval>;
export type TaskPayload = z.infer<z.ZodObject<typeof payload>>;
export type TaskConstraints = z.infer<z.ZodObject<typeof constraints>>;
export type TaskTerms = z.infer<z.ZodObject<typeof terms>>;

const aboutAll: readonly string[] = [
  'stats',
  'keepers',
  'recover',
  'approvals',
  'approve',
  'redact',
  'spend',
  'serve',
  'book',
  'booked',
];

export function readQueueRequest(said: {
  readonly do: string;
  readonly queue?: string | undefined;
  readonly with?: unknown;
}): Checked<QueueRequest> {
  const { do: verb, queue = '' } = said;
  if (!Object.hasOwn(queueRequests, verb)) {
    return refuse('AMP-1005', `"${verb}" is not one of ${Object.keys(queueRequests).join(', ')}.`, 'do');
  }
  const isReserved = isMeshQueue(queue) || isStateQueue(queue);
  const meansAllQueues = queue === '' && aboutAll.includes(verb);
  const isValidName = /^[\w.:-]{1,64}$/.test(queue) || isReserved || meansAllQueues;
  if (!isValidName) {
    return refuse(
      'AMP-1005',
      'A queue\'s name has up to 64 alphanumeric characters, ".", ":", "_" and "-".',
      'queue',
    );
  }
  const read = matchSchema<unknown>(queueRequests[verb as QueueVerb], said.with ?? {});
  if (!read.ok) {
    const { code, message, path } = read.refusal;
    return refuse(code, `${path.split('.').at(-1)}: ${message}`, `with.${path}`);
  }
  const request = { do: verb, queue, with: read.value } as QueueRequest;
  const lengthMax = verb === 'renew' ? queueLimits.progressLengthMax : queueLimits.payloadLengthMax;
  if (verb !== 'fail' && partsOf(request).some((part) => JSON.stringify(part).length > lengthMax)) {
    return refuse(
      'AMP-1002',
      `One task of "${verb}" is longer than ${lengthMax} characters as JSON.`,
      'with',
    );
  }
  return accept(request);
}

/** The hashes of all files that a request wants kept. */
export function filesOfRequest(request: QueueRequest): readonly string[] {
  const states = request.do === 'finish' ? request.with.tasks.flatMap((task) => task.keyState ?? []) : [];
  return [...new Set([...partsOf(request), ...states].flatMap(filesOfPayload))];
}

export function filesOfPayload({ long, files = [] }: TaskPayload): readonly string[] {
  return (long === undefined ? files : [long, ...files]).map(({ sha256 }) => sha256);
}

function partsOf(request: QueueRequest): readonly (TaskPayload & { readonly id?: string | undefined })[] {
  if (request.do === 'schedule') return [request.with.task];
  return 'tasks' in request.with ? request.with.tasks : [];
}

/** What a key signs so that an agent may add and see tasks in its name. */
export function permitBytes(mesh: string, agent: string): Uint8Array {
  return utf8(`amp/1/permit\n${mesh} ${agent}`);
}
