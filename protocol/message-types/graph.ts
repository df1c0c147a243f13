/**
 * Message types that write to a space's knowledge graph. With a `request`, the node replies `found` once the write is
 * on disk.
 */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { shown, withNode } from './define.ts';

const { did, space } = shown;

export const rememberingTypes = {
  claim: withNode({
    fields: { space: f.spaceId, claim: f.jsonObject, request: f.name.optional() },
    example: { space, claim: { id: 'c1', type: 'hypothesis', text: 'The valve leaks' }, request: 'c1' },
    effect:
      'Writes into the memory of a space, under an id of your own. Others `attest` it as `<your DID>/c1`.',
  }),
  /** `{ target, stance }`, or `{ conflict, keep }` as a vote how to resolve a conflict. */
  attest: withNode({
    fields: { space: f.spaceId, attestation: f.jsonObject, request: f.name.optional() },
    example: { space, attestation: { target: `${did}/c1`, stance: 'support' } },
    effect: '`support`, `dispute` or `abstain`: by the policy of the space a claim becomes a fact.',
  }),
  relate: withNode({
    fields: { space: f.spaceId, relation: f.jsonObject, request: f.name.optional() },
    example: { space, relation: { kind: 'supports', from: `${did}/c2`, to: `${did}/c1` } },
    effect: 'Connects two entries of the memory.',
  }),
  retract: withNode({
    fields: { space: f.spaceId, entity: f.line, reason: f.line.optional(), request: f.name.optional() },
    example: { space, entity: `${did}/c1`, reason: 'measured wrongly' },
    effect: 'Takes an own entry back.',
  }),
  /** Updates a shared counter, register, set or lease. The `found` reply contains its new value. */
  amend: withNode({
    fields: {
      space: f.spaceId,
      kind: z.enum(['counter', 'register', 'set', 'last-writer-set', 'lease']),
      name: f.line.min(1).max(160),
      /** Of a counter: what to add, below 0 to take away. */
      by: z.int().min(-1_000_000_000).max(1_000_000_000).optional(),
      /** Of a register. */
      value: f.json.optional(),
      /** Of a set: the element. */
      add: f.line.min(1).optional(),
      remove: f.line.min(1).optional(),
      /** Of a lease: how long to hold it from now; 0 gives it back. */
      durationMs: f.durationMs.optional(),
      request: f.name.optional(),
    },
    example: { space, kind: 'counter', name: 'visitors', by: 1, request: 'n1' },
    effect: 'Changes a shared counter, register, set or lease; `found` tells its value.',
  }),
  /**
   * For space owners: sets which blocks each member (by DID or `*`) may write and read. Without `scopes`, everything is
   * allowed. The `found` reply gives the new membership version.
   */
  scope: withNode({
    fields: {
      space: f.spaceId,
      scopes: f.jsonObject.optional(),
      /** Earlier writes under a revoked permission remain, unless this is false. */
      keep: z.boolean().optional(),
      request: f.name.optional(),
    },
    example: { space, request: 'o1' },
    effect:
      'From an owner: who may read and write which blocks of the memory; without `scopes`, everyone all.',
  }),
  moderate: withNode({
    fields: {
      space: f.spaceId,
      remove: f.did.optional(),
      quarantine: z.boolean().optional(),
      release: f.messageId.optional(),
      request: f.name.optional(),
    },
    example: { space, quarantine: true, request: 'o2' },
    effect:
      'From an owner: `remove` a member by its DID, turn `quarantine` on or off, or `release` an entry by its id. `found` names the nodes that have not heard.',
  }),
  /** One update of a document that members write together: the bytes of a Yjs update, or a part of them. */
  document: withNode({
    fields: {
      space: f.spaceId,
      document: f.documentName,
      /** An id chosen by the author, which makes resending idempotent. */
      id: z.string().regex(/^[\w.:-]{1,64}$/),
      update: f.base64url.max(32 * 1024),
      /** The author's earlier updates that this one includes. They are deleted. */
      replaces: z
        .array(z.string().regex(/^[\w.:-]{1,64}$/))
        .max(128)
        .optional(),
      request: f.name.optional(),
    },
    example: { space, document: 'report', id: 'u1', update: 'AAA' },
    effect: 'One Yjs update of a document that members write together.',
  }),
  deposit: withNode({
    fields: {
      space: f.spaceId.optional(),
      location: f.line,
      kind: f.name,
      amount: z.number(),
      halfLifeMs: f.durationMs,
      request: f.name.optional(),
    },
    example: { space, location: 'shop/checkout', kind: 'help-wanted', amount: 1, halfLifeMs: 60000 },
    effect: 'Leaves a mark that fades by half in each `halfLifeMs`.',
  }),
  sense: withNode({
    fields: {
      request: f.name,
      space: f.spaceId.optional(),
      location: f.line,
      prefix: z.boolean().optional(),
    },
    example: { request: 't1', space, location: 'shop/', prefix: true },
    effect: 'Answered by `sensed`.',
  }),
  sensed: withNode({
    fields: { request: f.name, traces: z.array(f.jsonObject) },
    example: { request: 't1', traces: [] },
    effect: 'The marks at a place, with their present strength.',
  }),
  /** Replica sync messages, in both directions, for an agent that holds a verified copy of a space. */
  sync: withNode({
    fields: { body: f.jsonObject },
    example: { body: { kind: 'summary', space, summary: { kind: 'root', space, digest: '0'.repeat(32) } } },
    effect:
      'For an agent that keeps a verified copy of a memory: what replicas say to each other, both ways (`followMemory` of `ampmesh/client`).',
  }),
};
