/** The two tokens that a node makes itself, each in a file of its data folder: the operator's key, and one for agents. */
import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashToken } from './gateway/guards.ts';
import { type Access, agentAccess, operatorAccess } from './permissions/index.ts';

export interface OwnTokens {
  /** The operator's key: opens everything. */
  readonly token: string;
  readonly tokenFile: string;
  /** For agents. */
  readonly agentToken: string;
  readonly agentTokenFile: string;
}

export function openOwnTokens(data: string): OwnTokens {
  const [tokenFile, agentTokenFile] = [join(data, 'token'), join(data, 'agent-token')];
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

/** 256 random bits in a file that only the node's user reads. */
function openToken(file: string): string {
  if (!existsSync(file)) writeFileSync(file, `${randomBytes(32).toString('base64url')}\n`, { mode: 0o600 });
  chmodSync(file, 0o600);
  return readFileSync(file, 'utf8').trim();
}
