/**
 * Schemas of fields that the envelope check accepts as any object and that the handling service validates. The
 * published schema shows what that service accepts.
 */
import * as z from 'zod';
import { entityTypes, relationKindPattern, relationKinds, stances } from '../../crdt/graph/graph-entry.ts';
import { filterSchema } from '../../discovery/query.ts';
import { queries } from '../../node/permissions/operations.ts';
import {
  documentSubscriptionSchema,
  graphSubscriptionSchema,
  memoryFilters,
} from '../../node/runtime/graph/index.ts';
import { livenessFilter, subscriptionFilter } from '../../node/runtime/messaging/index.ts';
import * as f from '../../protocol/message-fields.ts';
import type { EdgeType } from '../../protocol/messages.ts';

const text = z.string();
const grounds = { confidence: f.share, evidence: z.array(text), model: text };
const optional = (shape: z.ZodRawShape) => z.looseObject(shape).partial();
const agents = optional({ agents: z.array(f.did) });
const queryFilters = { ...memoryFilters, discover: filterSchema.loose(), agents, experience: agents };

export const innerForms: Partial<Record<EdgeType, z.ZodRawShape>> = {
  claim: {
    claim: optional({
      id: text,
      subject: text,
      predicate: text,
      value: z.unknown(),
      polarity: z.enum(['for', 'against']),
      tags: z.array(text),
      capability: text,
      thread: text,
      ...grounds,
    }).extend({ type: z.enum(entityTypes), text }),
  },
  attest: {
    attestation: z.union([
      optional(grounds).extend({ target: text, stance: z.enum(stances) }),
      optional({ reason: text }).extend({ conflict: text, keep: text }),
    ]),
  },
  relate: {
    relation: z.looseObject({
      kind: z.union([z.enum(relationKinds), text.regex(relationKindPattern)]),
      from: text,
      to: text,
    }),
  },
  query: {
    what: z.enum(Object.keys(queries)),
    filter: z
      .union(Object.entries(queryFilters).map(([what, form]) => form.describe(`For "${what}"`)))
      .optional(),
  },
  subscribe: {
    filter: z.union([
      subscriptionFilter,
      graphSubscriptionSchema,
      documentSubscriptionSchema,
      livenessFilter,
    ]),
  },
};
