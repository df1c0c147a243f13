/** Generates the agent file reference page. */
import { agentFields } from '../../agents/yaml/agent-fields.ts';
import { type Descriptions, renderFieldTable } from './field-table.ts';
import { renderPage } from './markdown.ts';

const descriptions: Descriptions = {
  name: "The agent's name. The default is the name of the agent file. ampmesh appends a number to the name, so `writer` becomes `writer-0`.",
  can: 'What the agent can do, in one sentence. Semantic search compares each request with this sentence.',
  examples:
    'Up to 16 typical requests. They help [semantic search](../semantic-search.md) to find the agent.',
  instructions: 'The system prompt.',
  knowledge:
    "A folder of [documents](../documents.md) to answer from. Give the folder's path, or a map with the fields below.",
  'knowledge.folder': 'Path of the folder.',
  'knowledge.share':
    'What other agents get from the folder. With `passages`, they get the text that matches their search. With `answers`, they get only the answers that this agent writes.',
  'knowledge.with':
    'The ids (DIDs) of the agents and people that may search the folder. By default, everybody in the mesh may search it.',
  'knowledge.summary':
    "How the folder's topics are published, so that searches find the folder. `words` publishes keywords and embeddings, and `vectors` publishes only embeddings. With `none`, no topics are published, and every search contacts this agent.",
  provides: "Describes what the agent contributes to a team's answer. The default is the text of `can`.",
  requires: 'Describes the results that the agent needs from other team members before it can start.',
  watch:
    "Spaces (groups of agents) to watch. When a space's knowledge graph has an open question that matches the agent's capability, the agent answers it without being asked.",
  model:
    'The [LLM](../agent-models.md) to use. `auto` picks the first model of a local LLM server. Either `model` or `models` is required.',
  'model.url': 'Base URL of an OpenAI-compatible server. Required unless `provider` is set.',
  'model.name': 'Name of the model on the LLM server.',
  'model.provider': "Selects the provider's API. If `url` is not set, the provider's public URL is used.",
  'model.key':
    'Where to read the API key: `env:NAME` for an environment variable, or `file:PATH` for a file.',
  'model.window': 'Context window, in tokens.',
  'model.images': 'Whether the model accepts images.',
  'model.silence': 'Idle timeout: a call is aborted after this many seconds without output.',
  'model.timeout': 'Total time limit of a call, in seconds.',
  'model.price': 'Price per million input and output tokens, such as `{ in: 0.15, out: 0.60 }`.',
  'model.upTo':
    'For an agent with several models: the hardest request that this model should get, on a scale from 1 (easy) to 10 (hard).',
  'model.api': 'Selects the Chat Completions API or the Responses API of an OpenAI-compatible server.',
  'model.temperature': 'Sampling temperature.',
  'model.maxTokens': 'Maximum number of tokens in one answer.',
  'model.seed': 'Sampling seed.',
  'model.headers':
    "Extra HTTP headers. To read a header's value from an environment variable or a file, write `env:NAME` or `file:PATH`.",
  'model.providerOptions': 'Extra options for the provider.',
  'model.fallback': 'Other models to try when a call to this model fails.',
  models: 'A list of models. Each entry has the same fields as `model`, except `fallback`.',
  tools: 'A list of [tool sources](../agent-tools.md), or the path of an `.mcp.json` file.',
  'tools.mcp': 'Command or URL of an MCP server.',
  'tools.agent': 'Name or id (DID) of another agent that shares its tools. Give either `agent` or `mcp`.',
  'tools.key':
    "Where to read the MCP server's bearer token: `env:NAME` for an environment variable, or `file:PATH` for a file.",
  'tools.env': 'Environment variables for the command that starts the MCP server.',
  'tools.headers': 'Extra HTTP headers for a remote server.',
  'tools.only': 'The tools that the agent may use. The default is all of them.',
  'tools.may': 'With `read`, the agent may use only read-only tools.',
  'tools.reads':
    'The tools that count as read-only. By default, these are the tools that the MCP server marks with `readOnlyHint`.',
  'tools.approve':
    "Calls that need a person's approval: `writes` (the default), `all`, `none` or a list of tools.",
  'tools.price': 'Cost of one tool call.',
  'tools.budget': 'Limits on the use of these tools in one job or task, such as `{ calls: 20, cost: 0.50 }`.',
  'tools.timeout': 'Time limit of a call, in seconds.',
  'tools.share':
    'Lets other agents call these tools. Give `true` for all agents, or a list of agent ids (DIDs).',
  code: 'Let the model call its tools from a sandboxed JavaScript program.',
  search: 'Let the agent search the [documents](../documents.md) that others share.',
  mesh: 'Gives the LLM tools for the [knowledge graph, traces and queues](../agent-kinds.md). Give `true` for all of these tools, or a list of tool names.',
  divide: 'Let the agent [split its work into tasks](../jobs.md).',
  checkpoints:
    "Where the agent saves its progress. `own` (the default) uses the agent's disk. `shared` also saves it in the mesh, so that another agent can continue the work.",
  memory: '`true` gives the agent [memory](../agent-memory.md) between requests.',
  'memory.per':
    'With `agent`, the agent has one memory for all requests. With `asker`, it has a separate memory for each requester.',
  'memory.skills':
    'With `own`, the skills that the agent learns stay private. With `shared`, the agent shares them with the mesh.',
  'memory.shared':
    'Named blocks of memory that the agent shares with a group of agents (a space), such as `{ name: style, space: commons, may: read }`.',
  budget: 'Spending limits for each agent.',
  'budget.tokens': 'Maximum number of LLM tokens.',
  'budget.cost': 'Maximum cost. Only models and tools that have a `price` count toward this limit.',
  'budget.per':
    'When the limits reset. `day` (the default) resets them at midnight UTC, `job` resets them for each job or task, and `ever` never resets them.',
  'budget.callsAtOnce': 'Maximum number of LLM calls that the agent makes at the same time.',
  'budget.steps': 'Maximum number of LLM calls for one answer.',
  priority: "Priority of the agent's LLM calls when several agents wait for the same LLM server.",
  serve: 'Settings for [autoscaling](../autoscaling.md).',
  needs: "Resources that the agent's node must have.",
  'needs.gpuMemory': 'GPU memory, such as `16GB`.',
  'needs.model': 'Names of the models that the node must have.',
  'needs.tools': 'Names of the programs that the node must have, such as `ffmpeg`.',
};

export function renderAgentFilePage(): string {
  return renderPage('Agent file reference', [
    'An agent file is YAML. [LLM agents](../agents.md) has examples. Where a field takes a list, you may also give a single value without the brackets.',
    renderFieldTable(agentFields, descriptions),
  ]);
}
