/**
 * The replication messages between replicas of a space, and its write and read permissions. Nodes and agents that run
 * their own replica use the same code.
 *
 * ```ts
 * const read = readBody(body, { mesh, hash });
 * if (read.ok && read.value.claims.every(isSigned)) for (const input of read.value.inputs) give(input);
 * ```
 */

export { createMembership, findCut, type KnownAttachments, readCut, writeCuts } from './membership.ts';
export { type MemoryBody, memoryPageBytesMax, namesPerPacketMax, readMemoryBody } from './memory-body.ts';
export { readBody } from './read-body.ts';
export {
  type AgentScope,
  createScopes,
  type EarlierScope,
  entityBlocks,
  ownPart,
  type Scopes,
} from './scopes.ts';
export {
  areScopes,
  earlierScopesMax,
  readEarlier,
  readPolicy,
  readScopes,
  scopesIn,
} from './space-policy.ts';
export { writeBody, writeFrameBodies } from './write-body.ts';
