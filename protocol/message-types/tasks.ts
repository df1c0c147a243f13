/** One piece of work from call to result. */

import * as z from 'zod';
import { contractBodies } from '../contract-net/bodies.ts';
import { handoffBodies } from '../handoff/bodies.ts';
import * as f from '../message-fields.ts';
import { betweenAgents, inFull, shown, withNode } from './define.ts';

const { did, task, at } = shown;
const fencedFields = { task: f.messageId, fencing: f.count };
const fenced = { task, fencing: 1 };

export const workingTypes = {
  cfp: betweenAgents({
    fields: {
      task: f.messageId,
      content: f.content,
      deadlineAt: f.unixMs,
      criteria: z.strictObject({ cost: f.share, time: f.share, quality: f.share }).optional(),
      skills: z.array(f.line).max(32).optional(),
      minConfidence: f.share.optional(),
      sealed: z.boolean().optional(),
      ...inFull(contractBodies.cfp),
    },
    example: {
      to: { capability: 'translates German', count: 5 },
      task,
      content: 'Translate "Guten Morgen"',
      deadlineAt: at,
    },
    effect:
      'The capable answer with `bid` or `refuse` until `deadlineAt`, which the caller watches itself. The caller makes up `task`, a UUID version 7. When nobody fits, the receipt is `dead` with the reason `no-match`. Without `to` nobody is woken.',
  }),
  bid: betweenAgents({
    fields: {
      task: f.messageId,
      confidence: f.share,
      cost: z.number().min(0).optional(),
      timeMs: f.durationMs.optional(),
      content: f.content.optional(),
      seal: f.sha256.optional(),
      ...inFull(contractBodies.bid),
    },
    example: { to: did, task, confidence: 0.9, cost: 0.02, timeMs: 4000 },
    effect:
      'The caller sends whom it chooses an `award` with the content and `fencing` 1, one more for each later award of the task, and the others a `cancel`. `cost` is in the currency that the mesh agrees on.',
  }),
  refuse: betweenAgents({
    fields: { task: f.messageId, reason: f.line },
    example: { to: did, task, reason: 'busy until noon' },
    effect: 'The caller does not wait for this agent.',
  }),
  award: betweenAgents({
    fields: {
      ...fencedFields,
      content: f.content.optional(),
      deadlineAt: f.unixMs.optional(),
      bids: z.array(f.sha256).max(256).optional(),
      ...inFull(contractBodies.award),
    },
    example: { to: did, ...fenced, content: 'one two three' },
    effect:
      'The receiver works, and answers with `result`, `failure` or `decline`. It repeats `task` and `fencing` as they came.',
  }),
  decline: betweenAgents({
    fields: { ...fencedFields, reason: f.line },
    example: { to: did, ...fenced, reason: 'the file is no table' },
    effect: 'The asker gives the task to somebody else.',
  }),
  progress: betweenAgents({
    fields: { ...fencedFields, share: f.share.optional(), content: f.content.optional() },
    example: { to: did, ...fenced, share: 0.4 },
    effect: 'A sign of life for the asker. In a job it carries notes on the work as `content`.',
  }),
  partial: betweenAgents({
    fields: { ...fencedFields, index: f.count, content: f.content, ...inFull(contractBodies.partial) },
    example: { to: did, ...fenced, index: 0, content: 'The first page' },
    effect: 'A part of the answer before its end, numbered from 0.',
  }),
  result: betweenAgents({
    fields: {
      ...fencedFields,
      content: f.content,
      confidence: f.share.optional(),
      spent: f.budget.optional(),
      ...inFull(contractBodies.result),
    },
    example: { to: did, ...fenced, content: { words: 3 } },
    effect: 'Ends the task. A result with a lower `fencing` than the newest award is not taken.',
  }),
  failure: betweenAgents({
    fields: {
      ...fencedFields,
      reason: f.line,
      spent: f.budget.optional(),
      ...inFull(contractBodies.failure),
    },
    example: { to: did, ...fenced, reason: 'the model does not answer' },
    effect: 'Ends the task; the asker hears the reason.',
  }),
  cancel: betweenAgents({
    fields: { task: f.messageId, reason: f.line.optional(), ...inFull(contractBodies.cancel) },
    example: { to: did, task, reason: 'done by another' },
    effect:
      'The worker stops. No answer is expected. Sent to oneself with the id of an own `escalate` as `task`, it withdraws that question.',
  }),
  handoff: betweenAgents({
    fields: {
      task: f.messageId,
      content: f.content,
      full: z.boolean().optional(),
      ...inFull(handoffBodies.handoff),
    },
    example: { to: did, task, content: 'Finish the translation' },
    effect:
      'Asks another agent to go on with own work. It answers with `handoff_response`, and with a `result` when it is done.',
  }),
  handoff_response: betweenAgents({
    fields: {
      task: f.messageId,
      accepted: z.boolean(),
      reason: f.line.optional(),
      ...inFull(handoffBodies.handoff_response),
    },
    example: { to: did, task, accepted: true },
    effect: 'Takes the work over, or leaves it with the sender.',
  }),
  queue: withNode({
    fields: {
      request: f.name,
      /** A verb of `protocol/queue/requests.ts`, which also says what goes `with` it. */
      do: f.name,
      queue: f.name.optional(),
      with: f.jsonObject.optional(),
      /** An idempotency key. Repeating a request with the same ticket has no further effect. */
      ticket: f.ticket.optional(),
      /** Act for another key, which has signed a permit for this agent. */
      owner: z.strictObject({ did: f.did, sig: f.base64url.max(86) }).optional(),
    },
    example: { request: 'w1', do: 'add', queue: 'thumbnails', with: { tasks: [{ value: 'a.png' }] } },
    effect:
      'Adds, claims or finishes tasks of a [queue](queues.md); `found` answers once a majority has stored it.',
  }),
  /** The requester's rating of a task, which its node signs as an outcome. */
  judge: withNode({
    fields: { task: f.messageId, agent: f.did, score: f.share, capability: f.name.optional() },
    example: { task, agent: did, score: 0.9 },
    effect: 'How well an agent did a task that you awarded: it weighs in later searches.',
  }),
};
