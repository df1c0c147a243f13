/**
 * The two built-in tokens, which a node generates into files in its data folder: the operator token and the agent
 * token.
 */

import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tokenPrefix } from '../protocol/identity/token-record.ts';
import { hashToken } from './gateway/guards.ts';
import { type Access, agentAccess, operatorAccess } from './permissions/index.ts';

export interface OwnTokens {
  /** The operator token, which grants every permission. */
  readonly token: string;
  readonly tokenFile: string;
  /** The default token for agents. */
  readonly agentToken: string;
  readonly agentTokenFile: string;
}

export function openOwnTokens(data: string): OwnTokens {
  const tokenFile = join(data, 'token');
  const agentTokenFile = join(data, 'agent-token');
  return {
    token: openToken(tokenFile),
    tokenFile,
    agentToken: openToken(agentTokenFile),
    agentTokenFile,
  };
}

export function accessByOwn({ token, agentToken }: OwnTokens): ReadonlyMap<string, Access> {
  return new Map([
    [hashToken(agentToken), agentAccess],
    [hashToken(token), operatorAccess],
  ]);
}

/** A new token with 256 random bits. */
export function createToken(): string {
  return tokenPrefix + randomBytes(32).toString('base64url');
}

/** Reads a token file, creating it if necessary. Only the node's OS user may read it. */
function openToken(file: string): string {
  if (!existsSync(file)) writeFileSync(file, `${createToken()}\n`, { mode: 0o600 });
  chmodSync(file, 0o600);
  return readFileSync(file, 'utf8').trim();
}
