/** Message types for broadcast requests and the offers that answer them. */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { betweenAgents, shown } from './define.ts';

const { heard } = shown;

export const askingTypes = {
  /** A request to the mesh. In a space it states the job's goal and requirements. */
  broadcast: betweenAgents({
    fields: {
      query: f.text,
      job: z.boolean().optional(),
      /** Disables coalescing with another agent's equal request. */
      private: z.boolean().optional(),
      requirements: z.array(f.requirement).max(64).optional(),
    },
    example: { query: 'Who can check my statistics?' },
    effect:
      'Sends a request to all matching agents. An agent matches if one of its capabilities is similar enough to the text in the field `query`. Each agent can set its own minimum similarity in the field `threshold` of its `join` message. Agents answer with `capability_match`. Set `job: true` to start a job, in which a team of agents works on the request.',
  }),
  capability_match: betweenAgents({
    fields: {
      confidence: f.share,
      offer: f.content.optional(),
      /** Parts of the deliverable that the offering agent would make. */
      provides: z.array(f.requirement).max(64).optional(),
      /** Parts that the job needs from other agents. */
      requires: z.array(f.requirement).max(64).optional(),
      similarity: f.share.optional(),
    },
    example: { parent: heard, confidence: 0.8, offer: 'I count words' },
    effect:
      'Answers a `broadcast` with an offer to help. Only the requester receives the offer. In a job, the agent can offer to deliver specific parts of the answer. The field `provides` lists those parts, in the form `[{ "id": "…", "text": "…" }]`.',
  }),
};
