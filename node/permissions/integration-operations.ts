/** Permission table entries for the MCP, A2A and OpenAI-compatible integrations: their routes, MCP tools and A2A methods. */
import { pageFileRoutes, pageRoutes } from './page-operations.ts';

const ask = { right: 'ask' } as const;
const join = { right: 'join' } as const;

/** Each route with its permission and the integration that serves it. */
export const integrationRoutes = {
  'POST /mcp': { ...ask, integration: 'mcp' },
  'GET /mcp': { ...ask, integration: 'mcp' },
  'DELETE /mcp': { ...ask, integration: 'mcp' },
  'GET /.well-known/agent-card.json': { ...ask, integration: 'a2a' },
  'POST /a2a': { ...ask, integration: 'a2a' },
  'GET /a2a/*path': { ...ask, integration: 'a2a' },
  'POST /a2a/*path': { ...ask, integration: 'a2a' },
  'DELETE /a2a/*path': { ...ask, integration: 'a2a' },
  'GET /v1/models': { ...ask, integration: 'openai' },
  'GET /v1/models/*name': { ...ask, integration: 'openai' },
  'POST /v1/chat/completions': { ...ask, integration: 'openai' },
  'POST /v1/completions': { ...ask, integration: 'openai' },
  'POST /v1/embeddings': { ...ask, integration: 'openai' },
  'POST /v1/responses': { ...ask, integration: 'openai' },
  'POST /v1/messages': { ...ask, integration: 'openai' },
  'POST /v1/messages/count_tokens': { ...ask, integration: 'openai' },
  'POST /v1/responses/compact': { ...ask, integration: 'openai' },
  'POST /v1/responses/input_tokens': { ...ask, integration: 'openai' },
  'POST /v1/feedback': { ...ask, integration: 'openai' },
  'GET /skills': { ...ask, integration: 'skills' },
  'GET /skills/:name': { ...ask, integration: 'skills' },
  'POST /skills/:name': { ...ask, integration: 'skills' },
  'GET /skills/:name/calls/:id': { ...ask, integration: 'skills' },
  'DELETE /skills/:name/calls/:id': { ...ask, integration: 'skills' },
  'POST /skills/:name/batches': { ...ask, integration: 'skills' },
  'POST /skills/:name/verdicts': { ...ask, integration: 'skills' },
  'GET /scores': { ...ask, integration: 'skills' },
  'GET /runs': { ...ask, integration: 'skills' },
  'GET /runs/:run': { ...ask, integration: 'skills' },
  'DELETE /runs/:run': { ...ask, integration: 'skills' },
  'GET /runs/:run/results': { ...ask, integration: 'skills' },
  'POST /runs/:run/cancel': { ...ask, integration: 'skills' },
  'POST /runs/:run/retry': { ...ask, integration: 'skills' },
  'POST /sources/:operation': { ...ask, integration: 'sources' },
  'POST /shared-models/demand': { ...ask, integration: 'openai' },
  'POST /shared-models/lead': { ...ask, integration: 'lead' },
  ...pageFileRoutes,
  ...pageRoutes,
} as const;

export const mcpToolRules = {
  find_agents: ask,
  ask,
  job: ask,
  send_message: ask,
  read_inbox: ask,
  announce: join,
  search_documents: ask,
  list_documents: ask,
  read_document: ask,
  query: ask,
  query_table: ask,
  search_records: ask,
  list_changes: ask,
  search_memory: ask,
  add_memory: ask,
  traces: ask,
  queue: ask,
  search_tools: ask,
  call_tool: ask,
};
export type McpToolName = keyof typeof mcpToolRules;

/** Keyed by JSON-RPC method name. The REST binding uses the same entries. */
export const a2aMethodRules = {
  SendMessage: ask,
  SendStreamingMessage: ask,
  GetTask: ask,
  ListTasks: ask,
  CancelTask: ask,
  SubscribeToTask: ask,
  GetExtendedAgentCard: ask,
  GetTaskPushNotificationConfig: ask,
  ListTaskPushNotificationConfigs: ask,
  DeleteTaskPushNotificationConfig: ask,
  /** Makes the node send requests to another server, so `ask`-only tokens may not use it. */
  CreateTaskPushNotificationConfig: join,
};
export type A2aMethodName = keyof typeof a2aMethodRules;
