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
      'Opens a channel, which is an ordered stream between two agents. The other agent replies with its own `channel_open` message, which has the same id in the field `channel`. Each agent states in `windowBytes` how many bytes it is ready to receive. If an agent sets `windowBytes` to 0, the other agent must not send data.',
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
      'Carries data on a channel. The field `seq` is the sequence number of the message, starting at 0. The field `creditBytes` tells the other agent how many additional bytes it may send.',
  }),
  channel_close: betweenAgents({
    fields: { channel: f.messageId, reason: f.line.optional(), seq: f.count.optional() },
    example: { to: did, channel, seq: 1 },
    effect:
      'Closes the stream. The field `seq` is the total number of `channel_data` messages that were sent.',
  }),
};
