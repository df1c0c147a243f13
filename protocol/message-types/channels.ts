/** A channel between two agents. */

import * as f from '../message-fields.ts';
import { betweenAgents, shown } from './define.ts';

const { did, channel } = shown;

export const streamingTypes = {
  channel_open: betweenAgents({
    fields: {
      channel: f.messageId,
      protocol: f.name.optional(),
      windowBytes: f.count.optional(),
      /** Sent to the agent's node after a reconnect: the next sequence number that this end expects. */
      resumeFrom: f.count.optional(),
    },
    example: { to: did, channel, windowBytes: 65536 },
    effect:
      'The other agent answers with a `channel_open` of the same `channel`. `windowBytes` is how much the sender of this message is ready to hear; at 0 the other may say nothing.',
  }),
  /** `creditBytes` extends the other end's flow control window. A message may carry only credit. */
  channel_data: betweenAgents({
    fields: {
      channel: f.messageId,
      seq: f.count,
      data: f.content.optional(),
      creditBytes: f.count.optional(),
    },
    example: { to: did, channel, seq: 0, data: 'hello' },
    effect:
      'Ordered data, numbered from `seq` 0. `creditBytes` lets the other end send that many more bytes.',
  }),
  channel_close: betweenAgents({
    fields: { channel: f.messageId, reason: f.line.optional(), seq: f.count.optional() },
    example: { to: did, channel, seq: 1 },
    effect: 'Ends the channel; `seq` is the number of words said before.',
  }),
};
