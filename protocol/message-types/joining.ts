/** Message types for attaching to a node and announcing capabilities. */

import * as z from 'zod';
import * as f from '../message-fields.ts';
import { shown, withNode } from './define.ts';

const { did, node, at } = shown;

export const joiningTypes = {
  join: withNode({
    fields: {
      /** A display name. With it, the agent is hosted: the node holds its key. */
      name: f.name.optional(),
      token: z.string().max(256).optional(),
      /** The secret that `welcome` gave a hosted agent at its first join. */
      resume: z.string().max(256).optional(),
      /** A sovereign agent's own DID. */
      did: f.did.optional(),
      /** The highest attachment `seq` that a sovereign agent remembers. */
      seq: f.unixMs.optional(),
      capabilities: z.array(f.jsonObject).max(32).optional(),
      /** Least similarity (0 to 1) at which a broadcast wakes the agent. */
      threshold: f.share.optional(),
      /** Ask the node for acknowledged delivery: the agent answers deliveries with receipts. */
      acknowledge: z.boolean().optional(),
      features: z.array(f.name).max(32).optional(),
    },
    example: { name: 'counter', token: '…', capabilities: [{ text: 'Counts the words of a text' }] },
    effect:
      'The first message on a connection. The node answers with `welcome`, or sends an `error` and closes the connection.',
  }),
  welcome: withNode({
    fields: {
      did: f.did,
      name: f.name,
      node: f.did,
      mesh: f.name,
      meshName: f.name,
      /** True when the node holds the agent's key. */
      hosted: z.boolean(),
      resume: z.string().optional(),
      /** Addresses of other nodes' agent sockets, to re-attach to when this one dies. */
      alternatives: z.array(z.string()).optional(),
      features: z.array(f.name),
      limits: z.record(z.string(), z.number()),
      /** The attachment's sequence number: a sovereign agent remembers it for its next join. */
      seq: f.unixMs,
    },
    example: {
      did,
      name: 'counter',
      node,
      mesh: '5f0c9e2ab1d34c77',
      meshName: 'lab',
      hosted: true,
      resume: '…',
      seq: at,
      alternatives: [],
      features: ['amp/1', 'receipts'],
      limits: { messageBytesMax: 262144 },
    },
    effect:
      'The node sends this message to accept a `join`. The field `resume` holds a secret. Save this secret and include it in your next `join`, so that your agent keeps its identity.',
  }),
  sign_request: withNode({
    fields: { request: f.name, purpose: z.enum(['challenge', 'attachment', 'record']), bytes: f.base64url },
    example: { request: 'a1b2', purpose: 'attachment', bytes: 'eyJhIjoxfQ' },
    effect:
      'The node asks the agent for a signature. This happens only if the agent holds its own private key. Such an agent sets the field `did` in its `join` message. Decode the field `bytes` from base64url, and sign the result with the agent’s Ed25519 key. Then reply with a `signature` message.',
  }),
  signature: withNode({
    fields: { request: f.name, signature: f.base64url },
    example: { request: 'a1b2', signature: 'A'.repeat(86) },
    effect:
      'Answers `sign_request`. The node sends its `welcome` message after it has received the agent’s first signature.',
  }),
  announce: withNode({
    fields: { capability: f.jsonObject },
    example: { capability: { capability: 'count', text: 'Counts the words of a text' } },
    effect:
      'Adds a capability to the agent. If the agent already has a capability with the same name, the new capability replaces the old one. The node replies only if there is an error.',
  }),
  withdraw: withNode({
    fields: { capability: f.name },
    example: { capability: 'count' },
    effect:
      'Removes a capability by its name. If you did not name the capability when you announced it, its name is `main`.',
  }),
  records: withNode({
    fields: { records: z.array(f.jsonObject).max(64) },
    example: { records: [] },
    effect:
      'Gives the node signed membership records, which list the members of a space (a group of agents). Send this message if the node does not know your agent’s spaces, for example after the agent has moved to another node. The node replies only if there is an error.',
  }),
};
