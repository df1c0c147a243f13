/**
 * The calls of a batch outlive its runner. A worker keeps each under its name until a runner has stored the outcome, so the
 * next runner can adopt it. The worker also counts the call's LLM usage itself, within a lease of the batch's budget.
 * `python/ampmesh/thinking/kept_calls.py` has the worker's side in Python.
 */
import * as z from 'zod';
import { spendingForm } from '../budget/slices.ts';
import * as f from '../message-fields.ts';

/** Among a skill's guarantees. */
export const keepsGuarantee = 'amp/keeps';
/** A runner calls this skill at a worker, with a `keptRequestForm`. */
export const keptSkill = 'amp:kept';
/** A worker calls this skill at a runner, with a `leaseRequestForm`. */
export const leaseSkill = 'amp:lease';

const amount = z.number().min(0).max(1e16);
const name = z.string().max(64);
const spentForm = z.object({ calls: amount, tokens: amount, cost: amount });

const leaseForm = z.object({
  /** The most that the call may use in all, in the kinds that the budget limits. */
  ceiling: spendingForm,
  /** The largest LLM call so far. It stands in for a call whose size nobody can cap. */
  callSize: spendingForm.optional(),
  /** The budget is scarce, so the worker gives back what an LLM call has not used. */
  isTight: z.boolean().optional(),
});
export type Lease = z.infer<typeof leaseForm>;

/** In a call's `terms`. */
export const keptTermsForm = z.object({
  name,
  /** The fencing token grows with each runner. A worker obeys only the latest. */
  fencing: f.count,
  /** Absent without a budget. */
  lease: leaseForm.optional(),
});
export type KeptTerms = z.infer<typeof keptTermsForm>;

/** What one call has used so far. */
export const tabReportForm = z.object({
  bill: spentForm
    .extend({ byAgent: z.record(z.string(), spentForm), unknown: z.array(z.string()).optional() })
    .optional(),
  /** What counts against the budget: the bill, and estimates for the LLM calls that have stated no size. */
  gone: spendingForm.optional(),
  callSize: spendingForm.optional(),
  /** The budget has refused an LLM call. */
  hasRefused: z.boolean().optional(),
  /** What a hosted model has left unknown. */
  unstated: z.array(z.enum(['tokens', 'cost'])).optional(),
});
export type TabReport = z.infer<typeof tabReportForm>;

/** The output of a kept call. That of a stream is the list of its items. */
export const keptOutputForm = z.object({ output: z.unknown().optional(), report: tabReportForm });

/** With a request, the worker gives back all of its lease beyond `uses`. */
export const leaseRequestForm = z.object({
  name,
  /** The number grows with each request of the call. */
  serial: f.count,
  /** The amount spent, plus the amount that is reserved for running LLM calls. */
  uses: spendingForm,
  /** The ceiling that the next LLM call needs. */
  needs: spendingForm.optional(),
  report: tabReportForm,
});
export type LeaseRequest = z.infer<typeof leaseRequestForm>;

/**
 * `held`: other calls hold the amount that this call needs, so the call asks again. A ceiling below `needs` is the
 * whole remainder of the budget.
 */
export const leaseAnswerForm = z.union([leaseForm, z.enum(['held', 'wait'])]);
export type LeaseAnswer = z.infer<typeof leaseAnswerForm>;

export const keptRequestForm = z.discriminatedUnion('do', [
  /** Waits for the end of a call that an earlier runner has sent to the process `instance`. */
  z.object({ do: z.literal('adopt'), fencing: f.count, name, instance: name }),
  z.object({
    do: z.literal('sync'),
    fencing: f.count,
    /** The calls to cancel, and to report. */
    end: z.array(name),
    /** The calls whose outcome is stored. */
    release: z.array(name),
    /** The runner has no call left, so the worker forgets those of earlier runners too. */
    isLast: z.boolean().optional(),
    isTight: z.boolean().optional(),
  }),
]);
export type KeptRequest = z.infer<typeof keptRequestForm>;

/** `lost`: the process has ended. `absent`: the call has not begun there, and now never will. */
export const adoptionForm = keptOutputForm.partial().extend({
  state: z.enum(['ended', 'lost', 'absent']),
  error: z.looseObject({ kind: z.string(), message: z.string() }).optional(),
});

export const syncReplyForm = z.object({
  /** By name: the calls of `end`, and once a minute the long ones. */
  reports: z.record(name, tabReportForm),
  /** Since the last reply: an LLM has answered, and why another call waits for its model's service. */
  isAccepted: z.boolean().optional(),
  outage: z.string().max(2_000).optional(),
});
export type SyncReply = z.infer<typeof syncReplyForm>;
