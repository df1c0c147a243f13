/** Calls one row of the table of rights at its endpoint. */
import type { McpToolName } from '../../../node/permissions/integration-operations.ts';

/** Valid, so that only the right can be missing. */
const toolArguments: Record<McpToolName, object> = {
  find_agents: {},
  ask: { question: 'Anybody?', wait: 0 },
  job: {},
  send_message: { to: 'nobody', text: 'Hello' },
  read_inbox: {},
  announce: { can: [] },
  search_documents: { query: 'tea' },
  list_documents: {},
  read_document: { file: 'lease.md' },
  search_records: { identifiers: ['ord-7731'] },
  query: {},
  list_changes: { since: '30m' },
  query_table: { file: 'invoices.csv', sql: 'FROM t' },
  search_memory: { query: 'tea' },
  add_memory: { text: 'Tea is hot' },
  traces: { location: 'tea' },
  queue: { name: 'tea', add: 'green' },
  search_tools: { query: 'tea' },
  call_tool: { id: 'kitchen/tea' },
};

/** For `tool NAME` and `a2a METHOD`. */
export async function isOpenAtIntegration(httpUrl: string, token: string | undefined, operation: string) {
  const [integration, name] = operation.split(' ');
  const call =
    integration === 'tool'
      ? { method: 'tools/call', params: { name, arguments: toolArguments[name as McpToolName] } }
      : { method: name, params: { id: 'x', taskId: 'x' } };
  const response = await fetch(`${httpUrl}/${integration === 'tool' ? 'mcp' : 'a2a'}`, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
    body: JSON.stringify({ jsonrpc: '2.0', id: 1, ...call }),
  });
  const text = await response.text();
  if (/-32601|-32603|validation error|Tool \w+ not found/i.test(text)) {
    throw new Error(`${operation}: ${text}`);
  }
  return response.ok && !text.includes('AMP-1212');
}
