/**
 * An operator-signed access token record: its name, permissions and expiry. It contains only the hash of the secret, so
 * it is safe to publish. The same record with `revoked` set revokes the token.
 */
import * as z from 'zod';
import type { Did } from '../brand.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import { limits } from '../limits.ts';
import * as f from '../message-fields.ts';
import { type SignatureDomain, signingBytes } from '../signing/canonical.ts';
import type { SignatureClaim } from '../signing/signing.ts';

export const tokenSchema = z.strictObject({
  record: z.literal('token'),
  mesh: f.name,
  name: f.name,
  /** SHA-256 of the token's text. */
  hash: f.sha256,
  /** Permission names. A node ignores the names that it does not know. */
  may: z.array(f.name).max(16),
  at: f.unixMs,
  expiresAt: f.unixMs,
  revoked: z.boolean().optional(),
  signer: f.did,
  sig: z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes'),
});
export type TokenRecord = z.infer<typeof tokenSchema>;

export const tokenDomain = 'amp/1/token' satisfies SignatureDomain;

export function tokenSignature(record: TokenRecord): SignatureClaim {
  return { signer: record.signer as Did, bytes: signingBytes(tokenDomain, record), sig: record.sig };
}

/** Checks what the schema cannot: a token record's mesh and timestamps. */
export function checkToken(record: TokenRecord, mesh: string, nowMs: number): Checked<TokenRecord> {
  if (record.mesh !== mesh) return refuse('AMP-1105', `The token is for mesh ${record.mesh}.`, 'mesh');
  if (record.at > nowMs + limits.clockSkewMs) {
    return refuse('AMP-1012', 'The token is dated in the future.', 'at');
  }
  if (record.expiresAt <= nowMs) return refuse('AMP-1011', 'The token has expired.', 'expiresAt');
  return accept(record);
}

/**
 * Whether `next` replaces the known record of the same token. Revocation is final, so all nodes converge in any order.
 */
export function isNewerToken(next: TokenRecord, known: TokenRecord | undefined): boolean {
  if (known === undefined) return true;
  if (known.revoked === true) return false;
  return next.revoked === true || next.at > known.at;
}

/** Starts every new token, so that scanners recognise it. Tokens without it are valid too. */
export const tokenPrefix = 'ampt_';
