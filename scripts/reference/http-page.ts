/** Generates the HTTP API reference page from the permission table. */
import { type Route, routes } from '../../node/permissions/operations.ts';
import { code, renderPage, renderTable } from './markdown.ts';

/** The web UI's own routes are not listed. */
type ApiRoute = Exclude<Route, `${string} /page/${string}`>;

const descriptions: Readonly<Record<ApiRoute, string>> = {
  'GET /': 'The [web UI](web-ui.md).',
  'GET /livez': 'Liveness probe.',
  'GET /readyz':
    'Readiness probe, which returns 200 if the node is ready and 503 otherwise. Add `?verbose` to see the result of each check.',
  'GET /status': "The node's status, which `ampmesh status --json` also prints.",
  'GET /peers': 'The connected nodes.',
  'GET /agents': 'The agents that this node knows.',
  'GET /track-records':
    'The estimated share of right answers of each judged agent and shared model, by subject.',
  'GET /skill-records':
    "Each agent's [record](../checks.md#see-and-reset-records) in each rated skill, and in each kind of rated vote.",
  'POST /skill-records/reset':
    'Make this node forget the ratings so far of one skill or kind of vote, as in `{ "name": "draft" }`. `agent` limits that to one agent, by its name or DID.',
  'GET /events': "The node's events. The caller gets only the events that its token is allowed to see.",
  'GET /metrics': '[Prometheus metrics](../operating.md#monitoring).',
  'GET /resources':
    "The resources in the node's setting `has`, such as GPU memory. The response also shows the running and waiting LLM calls.",
  'GET /quotas': 'The clients that have reached a [quota](limits.md#quotas) since the node started.',
  'HEAD /blobs/:sha256':
    'Check whether the node stores the file with this hash. After an interrupted upload, the response header `x-amp-partial-bytes` says how many bytes have arrived.',
  'GET /blobs/:sha256':
    'Download a file. If the node does not have the file, it fetches the file from other nodes.',
  'DELETE /blobs/:sha256': "Delete this node's copy of a file, unless stored work needs it.",
  'PUT /blobs/:sha256/audiences':
    'Limit an uploaded file to those who are within all of these audiences, as in `[["ops"]]`. Uploading it again lifts the limit.',
  'PUT /blobs/:sha256':
    'Upload a file. `?offset=N` resumes an interrupted upload at byte N. With `?value=MS`, it is the [value of a call](calls.md#large-values) whose deadline is in MS milliseconds.',
  'POST /mcp': 'Send an [MCP](../assistants.md) request over Streamable HTTP.',
  'GET /mcp': 'Open the event stream of an MCP session.',
  'DELETE /mcp': 'End an MCP session.',
  'GET /.well-known/agent-card.json': 'The [A2A](../assistants.md#call-the-mesh-over-a2a) agent card.',
  'POST /v1/completions': 'Forward a text completion to a [shared model](../sharing.md).',
  'POST /v1/embeddings': 'Forward a request for embeddings to a shared model.',
  'POST /v1/feedback': 'Give a completion of `ampmesh:auto` a score, or its right answer.',
  'POST /v1/messages': "Forward a request of Anthropic's Messages API to a shared model.",
  'POST /v1/messages/count_tokens': 'Let a shared model count the tokens of a Messages request.',
  'POST /v1/responses/compact': 'Let a shared model compact a conversation of the Responses API.',
  'POST /v1/responses/input_tokens': 'Let a shared model count the tokens of a Responses request.',
  'POST /v1/responses': "Forward a request of OpenAI's Responses API to a shared model.",
  'GET /shared-models':
    'List each shared model with its server. `?load` adds the running and waiting calls, and the remaining budgets.',
  'POST /shared-models/demand':
    'Take the request for the model API at `?route`, such as `/chat/completions`, and return the most `tokens` and `cost` that it can use. It calls no model.',
  'GET /shared-models/usage':
    "Sum the [usage of the shared models](model-apis.md#usage) over all machines, with the budgets. Only an operator gets everybody's.",
  'GET /shared-models/load':
    'Count the LLM calls of the stored run `?run` that run and wait at the shared models, beside the `slots` of their servers.',
  'POST /shared-models/lead':
    'Start an LLM agent with a shared model, for the jobs of one requester. `ask` uses it.',
  'GET /v1/models':
    'List the models of the [OpenAI-compatible API](../sharing.md#call-a-model). The mesh, online agents that have a capability, and shared models appear as models.',
  'GET /v1/models/*name': 'Describe one of the models that `GET /v1/models` lists.',
  'POST /v1/chat/completions':
    "Send a question to the mesh, to one agent or to a shared model. The request has the format of OpenAI's Chat Completions API.",
  'POST /a2a': 'A2A over JSON-RPC.',
  'GET /a2a/*path': 'A2A over REST.',
  'POST /a2a/*path': 'A2A over REST.',
  'DELETE /a2a/*path': 'A2A over REST.',
  'POST /sources/:operation': 'Runs a [query or another operation](sources.md#operations) on all sources.',
  'GET /skills': 'Describe the [skills](../write-agents.md#call-a-skill-over-http) in OpenAPI.',
  'GET /skills/:name': 'Describe one skill in OpenAPI.',
  'POST /skills/:name': 'Call a skill.',
  'GET /skills/:name/calls/:id': 'Follow a call with a key to its end.',
  'DELETE /skills/:name/calls/:id': 'Cancel a call with a key.',
  'POST /skills/:name/batches': 'Start a [batch](runs.md#http).',
  'POST /skills/:name/verdicts': 'Start a batch in which the skill judges the results of others.',
  'GET /scores': 'Compare the [accuracy](runs.md#scores) of batches.',
  'GET /runs': "List the token's batches, durable calls, workflow runs and jobs.",
  'GET /runs/:run': 'Show a run, or wait for its end.',
  'DELETE /runs/:run': 'Delete a batch that has ended, with its inputs and results.',
  'GET /runs/:run/results': "Read a batch's inputs with their results, as JSON Lines or CSV.",
  'POST /runs/:run/cancel': 'Cancel a run.',
  'POST /runs/:run/retry': 'Repeat what has failed in a run, or continue it after a pause.',
  'POST /heartbeats/:id':
    'Keep the [calls with a key](../durable.md#handlers-that-block) of a worker on another host.',
  'GET /approvals': "List the requests for a person's approval.",
  'POST /approvals/:id': 'Approve or deny a request.',
  'GET /decisions': 'List the votes that this node took part in.',
  'GET /mail':
    'List the messages that are waiting for delivery, and the messages that could not be delivered (dead letters).',
  'POST /mail/:id/resend': 'Resend an undeliverable message.',
  'GET /messages':
    'Get stored messages by id. List up to 64 ids in the query parameter `ids`, separated by commas.',
  'GET /trail':
    'Get the history of related messages that `ampmesh why` shows. List up to 64 ids of messages or tasks in the query parameter `about`.',
  'POST /memory': 'Query the knowledge graph or the traces (markers that fade over time) of one space.',
  'GET /doctor': 'The health data that `ampmesh doctor` prints.',
  'POST /upkeep':
    'Run a maintenance task. For example, the body `{ "chore": "reload" }` makes the node read its configuration file again.',
  'POST /dial': 'Connect this node to another node. The request body is `{ "address": "<multiaddr>" }`.',
  'GET /people': 'List the people, guests and groups.',
  'POST /people': 'Change a person or a group.',
  'GET /tokens': 'List the tokens.',
  'POST /tokens': 'Create a token. It may have `skills`, and a `budget` with `cost`, `tokens` and `per`.',
  'DELETE /tokens/:name': 'Revoke a token.',
  'GET /invitations': 'List the invitations of all operator nodes, and who used them.',
  'POST /invitations': 'Create or revoke an invitation.',
  'GET /access':
    'List the people of the mesh, and the rules of the parts that run on this node. On a trusted machine, `?mesh` adds the parts and expectations of all others.',
  'GET /access/log':
    "Count each person's requests to this node's agents, models and queues, from the Unix ms in `since`.",
  'GET /members': 'List the nodes that belong to the mesh.',
  'POST /members':
    'Invite a node to the mesh, or remove a node. This route also changes which nodes are operator nodes.',
  'GET /spaces': 'List the spaces (groups of agents).',
  'GET /spaces/:id':
    "List a space's members and its quarantined messages. A quarantined message is held back because it may contain prompt injection.",
  'POST /spaces/:id':
    "Remove a member from a space. This route also turns the space's [quarantine](security.md#prompt-injection) on or off, and releases quarantined messages.",
};

export function renderHttpPage(): string {
  const rows = Object.entries(descriptions).map(([route, text]) => {
    const { right } = routes[route as ApiRoute];
    return [code(route), right === 'everybody' ? 'none' : code(right), text];
  });
  return renderPage('HTTP API reference', [
    'A node uses one port for both HTTP and the WebSocket connections of agents. The default port is 7700. Send your access token in the header `Authorization: Bearer TOKEN`. To create a token, see [tokens and permissions](../access.md#tokens-and-permissions). The table omits the routes under `/page/`, which serve the web UI.',
    renderTable(['Route', 'Permission', 'Description'], rows),
  ]);
}
