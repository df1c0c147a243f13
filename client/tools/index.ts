/**
 * The tools that MCP servers share with the mesh. Discovery finds a tool by meaning, and its server then says whether the
 * caller may use it. Progress and cancellation travel with the call.
 *
 * @example
 * const [tool] = await searchTools(agent, 'create a ticket');
 * const result = await callTool(agent, tool.id, { title: 'The printer is down' });
 */
export { type CallToolInit, callServer, callTool, requireServerOf } from './call-tool.ts';
export { describeFoundTools, describeToolCommand, summariseTool, trimSchema } from './describe-tools.ts';
export {
  type FoundTool,
  listTools,
  matchTools,
  type SharedTool,
  searchTools,
} from './find-tools.ts';
export {
  describeTool,
  describeToolServer,
  type SharedToolResult,
  type ToolProgress,
  toolRequestMark,
  toolRequestSchema,
  toolsSkill,
  toText,
} from './tool-protocol.ts';
export { didsOf, findToolServers, isInReach, recallToolServers, type ToolServer } from './tool-servers.ts';
