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
      'Invites one agent to a space (a private group of agents). To create a space, put a new UUID version 7 in the field `space`. The sender becomes the owner of the new space. The invited agent replies with an `accept` message. Set `reader: true` to give that agent read-only access.',
  }),
  accept: betweenAgents({
    fields: { invitation: f.messageId, ...inFull(coalitionBodies.accept) },
    example: { to: did, space, invitation: heard },
    effect:
      'Accepts an invitation. Send this message to the inviting agent, and copy the field `space` from the invitation. The inviting agent’s node then adds your agent to the space. Your agent receives the earlier messages of the space.',
  }),
  leave: betweenAgents({
    fields: { reason: f.line.optional() },
    example: { space },
    effect: 'Leaves a space. The agent’s earlier messages stay in the space.',
  }),
  dissolve: betweenAgents({
    fields: { reason: f.line, outcome: f.jsonObject.optional() },
    example: { space, reason: 'done' },
    effect:
      'Closes a space, so that no member can post to it any more. Only an owner of the space may send this message.',
  }),
};
