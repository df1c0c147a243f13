/** Generates the HTTP API reference page from the permission table. */
import { type Route, routes } from '../../node/permissions/operations.ts';
import { code, renderPage, renderTable } from './markdown.ts';

/** The web UI's own routes are not listed. */
type ApiRoute = Exclude<Route, `${string} /page/${string}`>;

const descriptions: Readonly<Record<ApiRoute, string>> = {
  'GET /': 'The [web UI](../web-ui.md).',
  'GET /livez': 'Liveness probe.',
  'GET /readyz': 'Readiness probe: 200 or 503. `?verbose` lists each check.',
  'GET /status': "The node's status, as in `ampmesh status --json`.",
  'GET /peers': 'The connected nodes.',
  'GET /agents': 'The agents that this node knows.',
  'GET /events': "The node's events, limited to those that the caller's token may see.",
  'GET /metrics': '[Prometheus metrics](../monitoring.md).',
  'GET /resources': 'The resources of this machine, and the LLM calls that are running or waiting.',
  'GET /quotas': 'Quota violations since the node started.',
  'HEAD /blobs/:sha256':
    'Check whether the node stores the file with this hash. The response header `x-amp-partial-bytes` gives the size of an unfinished upload.',
  'GET /blobs/:sha256': 'Download a file. The node fetches it from other nodes if necessary.',
  'PUT /blobs/:sha256': 'Upload a file. `?offset=N` resumes an interrupted upload at byte N.',
  'POST /mcp': 'Send an [MCP](../assistants.md) request over Streamable HTTP.',
  'GET /mcp': 'Open the event stream of an MCP session.',
  'DELETE /mcp': 'End an MCP session.',
  'GET /.well-known/agent-card.json': 'The [A2A](../a2a.md) agent card.',
  'GET /v1/models': 'List the mesh and its online agents as [OpenAI models](../openai-api.md).',
  'GET /v1/models/*name': 'Describe one model from that list.',
  'POST /v1/chat/completions': "Ask the mesh or one agent, in the format of OpenAI's Chat Completions API.",
  'POST /a2a': 'A2A over JSON-RPC.',
  'GET /a2a/*path': 'A2A over REST.',
  'POST /a2a/*path': 'A2A over REST.',
  'DELETE /a2a/*path': 'A2A over REST.',
  'GET /approvals': 'Requests for approval.',
  'POST /approvals/:id': 'Approve or deny a request.',
  'GET /decisions': 'The decisions that this node took part in.',
  'GET /mail': 'Messages that are waiting for delivery, and undeliverable messages (dead letters).',
  'POST /mail/:id/resend': 'Resend an undeliverable message.',
  'GET /messages': 'The stored messages whose ids you list in `?ids=`.',
  'GET /trail':
    'The messages that are related to the ids that you list in `?about=`. The command `ampmesh why` uses this route.',
  'POST /memory':
    'Query the knowledge graph of a space (a group of agents), or its traces (signals that decay over time).',
  'GET /doctor': 'The health data that `ampmesh doctor` prints.',
  'POST /upkeep': 'Run a maintenance task, such as `{ "chore": "reload" }`.',
  'POST /dial': 'Connect to another node: `{ "address": "<multiaddr>" }`.',
  'GET /tokens': 'List the tokens.',
  'POST /tokens': 'Create a token.',
  'DELETE /tokens/:name': 'Revoke a token.',
  'GET /members': 'List the member nodes.',
  'POST /members': 'Invite or remove a node, or change which nodes administer the mesh (the operator nodes).',
  'GET /spaces': 'List the spaces (groups of agents).',
  'GET /spaces/:id':
    'The members of a space, and the entries that are held back as possible prompt injection (quarantined).',
  'POST /spaces/:id':
    'Remove a member from a space, turn quarantine on or off, or release a quarantined entry.',
};

export function renderHttpPage(): string {
  const rows = Object.entries(descriptions).map(([route, text]) => {
    const { right } = routes[route as ApiRoute];
    return [code(route), right === 'everybody' ? 'none' : code(right), text];
  });
  return renderPage('HTTP API reference', [
    'A node serves HTTP on the same port as the agent WebSocket, 7700 by default. Send a token as `Authorization: Bearer TOKEN`. [Permissions](../permissions.md) explains how to create a token. Routes under `/page/` serve the web UI and are not listed.',
    renderTable(['Route', 'Permission', 'Description'], rows),
  ]);
}
