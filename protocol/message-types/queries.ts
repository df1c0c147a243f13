/** Questions to the node, and subscriptions to its events. */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { shown, withNode } from './define.ts';

const { space } = shown;

export const lookingTypes = {
  query: withNode({
    fields: {
      request: f.name,
      what: f.name,
      text: f.line.optional(),
      filter: f.jsonObject.optional(),
      limit: f.count.optional(),
    },
    example: { request: 'q1', what: 'discover', text: 'draw a chart', limit: 3 },
    effect:
      'Answered by `found`. `what` is `agents`, `peers`, `discover`, `thread`, `space`, `spaces` (the ids of your own), `mail`, `asks`, `experience`; or about the memory of `filter.space`: `graph`, `relations`, `conflicts`, `open`, `known`, `path`, `belief`, `traces`, `heads`, `shared`, `documents`, `document`.',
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
    effect: 'The answer to `query`, and to whatever else carried this `request`.',
  }),
  subscribe: withNode({
    fields: { subscription: f.name, filter: f.jsonObject },
    example: { subscription: 's1', filter: { types: ['proposal'], space } },
    effect:
      'From then on each message that matches comes as `event`. `{ "topic": "events" }` brings what happens in the node, `{ "topic": "graph", "space": "…" }` changes of a memory.',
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
      'From the node. Unasked come `space:<id>` when the members of an own space change, `unheard:<id>` when a message found nobody, and `decision:<id>` when a vote was taken or a decision ended.',
  }),
};
