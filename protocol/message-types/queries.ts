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
    },
    example: { request: 'q1', what: 'discover', text: 'draw a chart', limit: 3 },
    effect:
      'Queries the node, which answers with `found`. The field `what` selects the data: `agents`, `peers`, `discover`, `thread`, `space`, `spaces` (the ids of your spaces), `mail`, `asks` or `experience`. To query the knowledge graph of the space in `filter.space`, set `what` to one of these values: `graph`, `relations`, `conflicts`, `open`, `known`, `path`, `belief`, `traces`, `heads`, `shared`, `documents`, `document`.',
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
      'Answers a `query`, or any other message that had a `request` field. The reply repeats the value of `request`.',
  }),
  subscribe: withNode({
    fields: { subscription: f.name, filter: f.jsonObject },
    example: { subscription: 's1', filter: { types: ['proposal'], space } },
    effect:
      'Delivers each later message that matches the filter as an `event`. Use `{ "topic": "events" }` for the node’s events, and `{ "topic": "graph", "space": "…" }` for changes to a knowledge graph.',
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
      'Sent by the node. An event normally belongs to one of your subscriptions. Three kinds of event arrive even if you have not subscribed, and the field `subscription` tells them apart. `space:<id>` reports a change in the members of one of your spaces. `unheard:<id>` reports a message that had no recipient. `decision:<id>` reports an accepted vote or a finished decision.',
  }),
};
