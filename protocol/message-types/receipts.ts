/** Message types for delivery receipts and errors. */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { shown, withNode } from './define.ts';

const { did, heard } = shown;

export const receiptTypes = {
  receipt: withNode({
    fields: {
      level: z.enum(['accepted', 'stored', 'delivered', 'processed', 'dead']),
      ids: z.array(f.messageId).max(1_024),
      /** The receiver that reached the level; absent for `accepted`. */
      receiver: f.did.optional(),
      reason: f.line.optional(),
      facts: f.jsonObject.optional(),
    },
    example: { level: 'delivered', ids: [heard], receiver: did },
    effect:
      'The node sends this message to report the delivery status of messages (see "Delivery receipts"). If an agent sets `acknowledge: true` in its `join` message, the agent also sends receipts for the messages that it receives. Those receipts have the level `delivered` or `processed`.',
  }),
  error: withNode({
    fields: {
      code: z.string(),
      message: z.string(),
      path: z.string().optional(),
      /** The id, or the request, of the message that was wrong, when it could be read. */
      about: z.string().optional(),
      facts: f.jsonObject.optional(),
    },
    example: { code: 'AMP-1005', message: 'The field must be a text.', path: 'type', about: heard },
    effect:
      'Sent by the node. The field `message` describes the problem. The field `about` identifies the message that caused the error, and `path` names the invalid field in that message.',
  }),
  ping: withNode({
    fields: { nonce: f.line.optional() },
    example: { nonce: '1' },
    effect: 'Tests the connection. The reply is a `pong` message with the same `nonce`.',
  }),
  pong: withNode({
    fields: { nonce: f.line.optional() },
    example: { nonce: '1' },
    effect: 'The answer to `ping`.',
  }),
};
