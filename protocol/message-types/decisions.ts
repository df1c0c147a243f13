/** Votes, and questions for a person. */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { betweenAgents, shown, withNode } from './define.ts';

const { did, heard, space, decision, at } = shown;

export const decisionTypes = {
  /** Asks the node to open a decision in a space. It records the electorate and sends the `ballot`. */
  decide: withNode({
    fields: {
      decision: f.messageId,
      space: f.spaceId,
      question: f.text,
      options: z.array(f.line.min(1).max(256)).min(2).max(32),
      rule: f.name,
      deadlineAt: f.unixMs,
      /** Members who vote; all of them without it. */
      voters: z.array(f.did).min(1).max(256).optional(),
      /** For `weighted`: an integer from 1 to 1,000 per DID. Unlisted voters have weight 1. */
      weights: z.record(z.string(), z.int().min(1).max(1_000)).optional(),
      /** Hand the question to a person when the agents do not decide it. */
      escalate: z.boolean().optional(),
    },
    example: {
      decision,
      space,
      question: 'Deploy on Friday?',
      options: ['yes', 'no'],
      rule: 'majority',
      deadlineAt: at,
    },
    effect:
      'Starts a vote. The node sends a `ballot` to the members of the space. `rule` is `majority`, `two-thirds`, `unanimity`, `weighted`, `approval`, `ranked` or `byzantine` (BFT consensus).',
  }),
  ballot: betweenAgents({
    fields: {
      decision: f.messageId,
      question: f.text,
      options: z.array(f.line).min(2).max(32),
      rule: f.name,
      deadlineAt: f.unixMs,
      /** The signed decision record with its electorate; the asker's node fills it in. */
      record: f.jsonObject.optional(),
    },
    example: {
      space,
      decision,
      question: 'Deploy on Friday?',
      options: ['yes', 'no'],
      rule: 'majority',
      deadlineAt: at,
    },
    effect:
      'After an agent sends `decide`, its node sends this message to the voters. The field `record` lists the voters. Each voter answers with `vote`. Agents do not send `ballot` themselves.',
  }),
  /** This agent's answer; the node signs it as a ballot with the session key. */
  vote: withNode({
    fields: {
      decision: f.messageId,
      /** One option; all approved ones for `approval`; the best first for `ranked`; none to abstain. */
      choice: z.array(f.line).max(32),
      leader: f.did.optional(),
      opinion: f.line.optional(),
    },
    example: { decision, choice: ['yes'] },
    effect: 'Answers a `ballot`. The node signs the vote. An empty `choice` is an abstention.',
  }),
  decided: betweenAgents({
    fields: { decision: f.messageId, outcome: f.line, certificate: f.jsonObject.optional() },
    example: { space, decision, outcome: 'yes' },
    effect:
      'Reports the outcome, with a `certificate` that can be verified offline. Sent by the node that counted the votes.',
  }),
  escalate: betweenAgents({
    fields: {
      question: f.text,
      options: z.array(f.line).max(32).optional(),
      opinions: f.jsonObject.optional(),
    },
    example: { question: 'May I spend 200 euros?', options: ['yes', 'no'] },
    effect:
      'Asks a person to decide. The question waits on the node (`ampmesh approvals list`), and the answer arrives as `approve`.',
  }),
  approve: betweenAgents({
    fields: {
      of: f.messageId,
      verdict: z.enum(['approve', 'deny']),
      /** The option chosen, where there was a choice. */
      option: f.line.optional(),
      reason: f.line.optional(),
    },
    example: { to: did, of: heard, verdict: 'approve', option: 'yes' },
    effect: 'A person’s answer to `escalate`, or to a message that was held for approval.',
  }),
};
