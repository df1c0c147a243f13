/** How a space begins, gains and loses members, and ends. */

import * as z from 'zod';
import { coalitionBodies } from '../coalition/bodies.ts';
import * as f from '../message-fields.ts';
import { betweenAgents, inFull, shown } from './define.ts';

const { did, heard, space } = shown;

export const spaceTypes = {
  invite: betweenAgents({
    fields: {
      goal: f.text,
      requirements: z.array(f.requirement).max(64).optional(),
      policy: f.jsonObject.optional(),
      /** An agent that accepts becomes a read-only member. */
      reader: z.boolean().optional(),
      /** The signed membership record that authorises the invitation. The node fills it in. */
      members: f.jsonObject.optional(),
      ...inFull(coalitionBodies.invite),
    },
    example: { to: did, space, goal: 'Plan the summer party' },
    effect:
      'Invites one agent to a space (a private group of agents). If `space` is a new UUID version 7, the space is created and the sender owns it. The invited agent answers with `accept`. `reader: true` grants read-only access.',
  }),
  accept: betweenAgents({
    fields: { invitation: f.messageId, ...inFull(coalitionBodies.accept) },
    example: { to: did, space, invitation: heard },
    effect:
      'Accepts an invitation. Send it to the inviter, with the invitation’s `space`. The inviter’s node adds the agent as a member, and the agent then receives the history of the space.',
  }),
  leave: betweenAgents({
    fields: { reason: f.line.optional() },
    example: { space },
    effect: 'Leaves a space. The agent’s earlier messages remain.',
  }),
  dissolve: betweenAgents({
    fields: { reason: f.line, outcome: f.jsonObject.optional() },
    example: { space, reason: 'done' },
    effect:
      'Closes a space, so that no member can post to it any more. Only an owner of the space may send this message.',
  }),
};
