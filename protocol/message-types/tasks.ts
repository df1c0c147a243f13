/** The message types of one task, from the call for proposals to the result. */

import * as z from 'zod';
import { contractBodies } from '../contract-net/bodies.ts';
import { handoffBodies } from '../handoff/bodies.ts';
import * as f from '../message-fields.ts';
import { betweenAgents, inFull, shown, withNode } from './define.ts';

const { did, task, at } = shown;
const fencedFields = { task: f.messageId, fencing: f.count };
const fenced = { task, fencing: 1 };

export const taskTypes = {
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
      'A call for proposals, which invites agents to bid for a task (the contract net protocol). Matching agents answer with `bid` or `refuse` before `deadlineAt`. The node does not enforce that deadline, so the requester must. The requester also generates the task id in `task`, a UUID version 7. If no agent matches, the requester gets a receipt with the level `dead` and the reason `no-match`. Always set `to`, because a `cfp` without that field reaches no agent.',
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
      'Bids for a task. The requester sends an `award` with the task’s content to the winner, and a `cancel` to the other bidders. `cost` has no fixed unit, so all agents of a mesh should use the same currency. A bid normally promises all the `skills` in the call for proposals. If the `cfp` has `ext.anySkills`, a bid may promise fewer skills. The bid then lists its skills in `ext.skills`.',
  }),
  refuse: betweenAgents({
    fields: { task: f.messageId, reason: f.line },
    example: { to: did, task, reason: 'busy until noon' },
    effect: 'Declines to bid, so that the requester does not wait for this agent.',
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
      'Assigns a task. The worker answers with `result`, `failure` or `decline`, and repeats `task` and `fencing` unchanged. `fencing` is 1 in the first award of a task and increases by one with each later award. With this number, the requester can recognize a late result from a worker that it has replaced.',
  }),
  decline: betweenAgents({
    fields: { ...fencedFields, reason: f.line },
    example: { to: did, ...fenced, reason: 'the file is not a table' },
    effect: 'Rejects an award. The requester gives the task to another agent.',
  }),
  progress: betweenAgents({
    fields: { ...fencedFields, share: f.share.optional(), content: f.content.optional() },
    example: { to: did, ...fenced, share: 0.4 },
    effect:
      'A heartbeat that tells the requester that the worker is still working. In a job, `content` carries notes on the work.',
  }),
  partial: betweenAgents({
    fields: { ...fencedFields, index: f.count, content: f.content, ...inFull(contractBodies.partial) },
    example: { to: did, ...fenced, index: 0, content: 'The first page' },
    effect: 'Streams a part of the answer before the result. Parts are numbered from 0.',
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
    effect:
      'Completes the task. If the task was awarded again in the meantime, the result has an old `fencing` number and is rejected.',
  }),
  failure: betweenAgents({
    fields: {
      ...fencedFields,
      reason: f.line,
      spent: f.budget.optional(),
      ...inFull(contractBodies.failure),
    },
    example: { to: did, ...fenced, reason: 'the model does not answer' },
    effect: 'Ends the task as failed, and gives the requester the reason.',
  }),
  cancel: betweenAgents({
    fields: { task: f.messageId, reason: f.line.optional(), ...inFull(contractBodies.cancel) },
    example: { to: did, task, reason: 'done by another' },
    effect:
      'Tells the worker to stop. No answer is expected. You can also withdraw a question that you sent to a person with `escalate`. To do so, send `cancel` to your own DID, and set `task` to the id of the `escalate` message.',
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
      'Asks another agent to continue the sender’s task. That agent answers with `handoff_response`, and sends a `result` when it is done.',
  }),
  handoff_response: betweenAgents({
    fields: {
      task: f.messageId,
      accepted: z.boolean(),
      reason: f.line.optional(),
      ...inFull(handoffBodies.handoff_response),
    },
    example: { to: did, task, accepted: true },
    effect:
      'Accepts or refuses a `handoff`. After a refusal, the task stays with the agent that sent the `handoff`.',
  }),
  queue: withNode({
    fields: {
      request: f.name,
      /** An operation from `protocol/queue/requests.ts`, which also defines its `with` arguments. */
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
      'Adds, claims or finishes tasks of a [queue](queues.md). The node answers with `found` once the request is stored on a majority of the nodes that hold the queues.',
  }),
  /** The requester's rating of a task, which its node signs as an outcome. */
  judge: withNode({
    fields: { task: f.messageId, agent: f.did, score: f.share, capability: f.name.optional() },
    example: { task, agent: did, score: 0.9 },
    effect:
      'Rates how well an agent did a task that you awarded. The rating affects that agent’s rank in later searches.',
  }),
};
