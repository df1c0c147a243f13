/** Reads the knowledge-graph policy from a space's membership record: when a claim becomes a fact, and the scopes. */
import * as z from 'zod';
import { matchSchema } from '../../protocol/decode.ts';
import * as f from '../../protocol/message-fields.ts';
import { defaultPolicy, type Policy } from '../graph/policy.ts';
import { type AgentScope, createScopes, type EarlierScope, type Scopes } from './scopes.ts';

/** Maximum number of revoked permissions in one membership record, so that it stays under the packet limit. */
export const earlierScopesMax = 128;

const blocks = z.array(z.string().min(1).max(256)).max(64);

const policySchema = z.strictObject({
  quorum: z
    .strictObject({ by: z.enum(['count', 'weight']), min: z.number().min(0).max(1_000_000) })
    .optional(),
  weights: z.record(z.string(), z.number().min(0).max(1_000_000)).optional(),
  independence: z
    .strictObject({
      owner: z.boolean().optional(),
      model: z.boolean().optional(),
      evidence: z.boolean().optional(),
    })
    .optional(),
  certificate: z.enum(['required', 'sufficient', 'ignored']).optional(),
  disputeShare: f.share.optional(),
  confidenceMin: f.share.optional(),
  multiValued: z.array(f.line).max(256).optional(),
  oppositeSimilarity: f.share.optional(),
  /** By DID, or `*` for all others: the blocks that the agent may write and read. */
  scopes: z
    .record(
      z.union([z.literal('*'), f.did]),
      z.strictObject({ write: blocks.optional(), read: blocks.optional() }),
    )
    .optional(),
  /** Revoked permissions, with the log heads up to which they applied. */
  earlier: z
    .array(z.strictObject({ agent: f.did, write: blocks.optional(), heads: z.array(f.line.max(48)).max(64) }))
    .max(earlierScopesMax)
    .optional(),
});

type Stated = z.infer<typeof policySchema>;

/**
 * Returns the fact policy under `memory`, or `undefined` if it is absent, malformed, or has no quorum or independence
 * rule.
 */
export function readPolicy(policy: unknown): Policy | undefined {
  const { scopes: _, earlier: _before, quorum, ...rest } = readStated(policy) ?? {};
  if (quorum === undefined && rest.independence !== undefined) return { ...defaultPolicy, ...rest } as Policy;
  return quorum === undefined ? undefined : ({ quorum, ...rest } as Policy);
}

/** Returns the scopes, or `undefined` if access is unrestricted. A malformed policy denies everything. */
export function readScopes(policy: unknown): Readonly<Record<string, AgentScope>> | undefined {
  const stated = (policy as { readonly memory?: { readonly scopes?: unknown } } | undefined)?.memory?.scopes;
  if (stated === undefined) return undefined;
  return (readStated(policy)?.scopes as Readonly<Record<string, AgentScope>> | undefined) ?? nobody;
}

/** Returns the revoked permissions that a policy lists. */
export function readEarlier(policy: unknown): readonly EarlierScope[] {
  return (readStated(policy)?.earlier as readonly EarlierScope[] | undefined) ?? [];
}

/** Builds the permission checks from the policy of the latest membership record. */
export function scopesIn(policy: unknown): Scopes {
  return createScopes(readScopes(policy), readEarlier(policy));
}

/** Whether the value is a valid `scopes` object. */
export function areScopes(scopes: unknown): boolean {
  return readStated({ memory: { scopes } }) !== undefined;
}

const nobody: Readonly<Record<string, AgentScope>> = { '*': { write: [], read: [] } };

function readStated(policy: unknown): Stated | undefined {
  const stated = (policy as { readonly memory?: unknown } | undefined)?.memory;
  if (stated === undefined) return undefined;
  const read = matchSchema(policySchema as z.ZodType<Stated>, stated as never);
  return read.ok ? read.value : undefined;
}
