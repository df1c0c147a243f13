/**
 * The complete node, for use in a program: web UI, MCP and A2A servers, detached jobs and workflows, default settings.
 * `ampmesh/node` has the bare peer without these.
 *
 * @example
 * const node = await startNode({ data: './node-data' });
 * console.log(node.httpUrl);
 *
 * @module ampmesh/server
 */

export { type LlmSettings, openLlm } from '../apps/llm/agent-file/open-llm.ts';
export { type BatchScores, judgeBatches, type ScoreBatchesInit, scoreBatches } from '../apps/scores/index.ts';
export { attachmentReader } from '../apps/sources/attachment-reader.ts';
export type { CertifiedVoter } from '../protocol/decisions/index.ts';
export type { NodeSettings } from './settings.ts';
export { type CompleteNode, type NodeListeners, type NodeOptions, startNode } from './start-node.ts';
export { type VerifiedVote, type VerifyVoteInit, verifyVote } from './verify-vote.ts';
