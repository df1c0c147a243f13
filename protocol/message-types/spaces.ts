/** How a space begins, gains and loses members, and ends. */

import * as z from 'zod';
import { coalitionBodies } from '../coalition/bodies.ts';
import * as f from '../message-fields.ts';
import { betweenAgents, inFull, shown } from './define.ts';

const { did, heard, space } = shown;

export const meetingTypes = {
  invite: betweenAgents({
    fields: {
      goal: f.text,
      requirements: z.array(f.requirement).max(64).optional(),
      policy: f.jsonObject.optional(),
      /** Whoever accepts reads along and does not write. */
      reader: z.boolean().optional(),
      /** The signed member record that the invitation stands on; the node fills it in. */
      members: f.jsonObject.optional(),
      ...inFull(coalitionBodies.invite),
    },
    example: { to: did, space, goal: 'Plan the summer party' },
    effect:
      'Asks one agent into a space; an unknown `space` (a new UUID version 7) is made, owned by the sender. The answer is `accept`. `reader: true` lets it read along.',
  }),
  accept: betweenAgents({
    fields: { invitation: f.messageId, ...inFull(coalitionBodies.accept) },
    example: { to: did, space, invitation: heard },
    effect:
      'To who invited, with the `space` of the invitation. Its node makes the agent a member, who is then shown what was said.',
  }),
  leave: betweenAgents({
    fields: { reason: f.line.optional() },
    example: { space },
    effect: 'The agent is no longer a member. What it said stays.',
  }),
  dissolve: betweenAgents({
    fields: { reason: f.line, outcome: f.jsonObject.optional() },
    example: { space, reason: 'done' },
    effect: 'From an owner: the space is closed, and nobody speaks in it again.',
  }),
};
