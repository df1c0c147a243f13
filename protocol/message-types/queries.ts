/** Questions to the node, and subscriptions to its events. */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { shown, withNode } from './define.ts';

const { space } = shown;

export const queryTypes = {
  query: withNode({
    fields: {
      request: f.name,
      what: f.name,
      text: f.line.optional(),
      filter: f.jsonObject.optional(),
      limit: f.count.optional(),
      watch: z.boolean().optional(),
    },
    example: { request: 'q1', what: 'discover', text: 'draw a chart', limit: 3 },
    effect:
      'Asks the node for data. The node replies with a `found` message. The field `what` selects the kind of data. The section [Query kinds](../../protocol/README.md#query-kinds) lists its values. With `watch: true`, a node with the feature `calls` sends one `event` with the subscription `directory` when capabilities next change.',
  }),
  found: withNode({
    fields: {
      request: f.name,
      what: f.name,
      items: z.array(f.json),
      complete: z.boolean(),
      explain: f.jsonObject.optional(),
    },
    example: { request: 'q1', what: 'discover', items: [], complete: true },
    effect:
      'The node sends this message in reply to a `query`, or to another message that has a `request` field. The reply has the same value in `request`, so that you can match the reply to your message.',
  }),
  subscribe: withNode({
    fields: { subscription: f.name, filter: f.jsonObject },
    example: { subscription: 's1', filter: { types: ['proposal'], space } },
    effect:
      'Subscribes to future messages that match the filter. The node wraps each matching message in an `event` message. The filter `{ "topic": "events" }` subscribes to the node’s own events. The filter `{ "topic": "graph", "space": "…" }` subscribes to the changes in a knowledge graph. With the feature `liveness`, the filter `{ "liveness": [DID, …] }` subscribes to the [verdicts on these agents’ machines](../guarantees.md#lost-machines).',
  }),
  unsubscribe: withNode({
    fields: { subscription: f.name },
    example: { subscription: 's1' },
    effect: 'Ends a subscription.',
  }),
  event: withNode({
    fields: { subscription: f.name, event: f.jsonObject },
    example: { subscription: 's1', event: { kind: 'message' } },
    effect:
      'Sent by the node. An event normally belongs to one of your subscriptions. Three kinds of event arrive without a subscription. You can recognize them by the value of the field `subscription`. The value `space:<id>` means that the members of one of your spaces have changed. The value `unheard:<id>` means that the node found no recipient for your message. The value `decision:<id>` reports the progress of a vote, for example that the node accepted your ballot or that the vote has ended.',
  }),
};
