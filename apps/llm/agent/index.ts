/**
 * LLM agents. `serve-model.ts` is the entry point. `agent-loop.ts` produces one answer, using `calling/` (model choice,
 * context window, budget, concurrency), `tools/` and `memory/`.
 *
 * @example serveModel(agent, { can: 'Writes requirements for web products', models: [{ name: 'mine', call }], memory:
 * {} });
 */
export type { AgentLoop } from './agent-loop.ts';
export { readAnswer } from './answers.ts';
export { assembleAgentLoop, type ModelAgentInit, nameApart } from './assemble-agent-loop.ts';
export type { Audit, AuditedCall, CallContext } from './call-context.ts';
export { type ModelOption, priceOfCall } from './calling/choose-model.ts';
export { fitWindow, readWindow, windowTokensDefault } from './calling/fit-context-window.ts';
export { isHostedModel } from './confine.ts';
export { describeUnread, readAttachment } from './documents/read-attachment.ts';
export { agentLoopBuckets, pruneJournal } from './journal.ts';
export { isMemoryRow } from './memory/memory-store.ts';
export type { Model, ModelAnswer, ModelRequest, ToolCall, ToolTurn } from './model.ts';
export { type Block, countTokens } from './prompt.ts';
export { serveLead } from './serve-lead.ts';
export { createModelExpert, type ModelExpertInit, serveModel } from './serve-model.ts';
export type { Sandbox } from './tools/code-tools.ts';
export { serveTools } from './tools/serve-tools.ts';
export { borrowTools, describeToolCapabilities } from './tools/shared-tools.ts';
export { type AgentTool, defineTool, type ToolResult, type ToolUse } from './tools/tool.ts';
