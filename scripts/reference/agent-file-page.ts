/** Generates the agent file reference page. */
import { agentFields } from '../../apps/llm/agent-file/agent-fields.ts';
import { type Descriptions, renderFieldTable } from './field-table.ts';
import { renderPage } from './markdown.ts';

const descriptions: Descriptions = {
  name: "The agent's name, which defaults to the file name. ampmesh appends a number, so `writer` becomes `writer-0`.",
  can: 'What the agent can do, in one sentence. Semantic search compares each request with this sentence.',
  examples:
    'Up to 16 typical requests for this agent. These examples help [semantic search](../semantic-search.md) to find the agent.',
  instructions: 'The system prompt.',
  knowledge:
    "A folder of [documents](../asking.md#search-documents) that the agent uses to answer questions. Give the folder's path, or a map with the fields below.",
  'knowledge.folder': 'Path of the folder.',
  'knowledge.share':
    "With `passages`, other agents get the passages that match their search. With `files`, readers can also open the original files. With `answers`, other agents get only the answers that this agent's LLM writes.",
  'knowledge.with':
    'Makes the folder [private](../set-up-a-team.md#keep-sources-private): only these people, groups and DIDs may search it. By default, everybody in the mesh may. Removing this field does not open a private folder again.',
  'knowledge.readers':
    'Whose LLM agents may read a private folder, besides those of its owner and of the person who asks.',
  'knowledge.hosted': 'If `false`, agents with a hosted model may not read the private folder.',
  'knowledge.exclude': 'Files that are not shared, as patterns of a `.gitignore` file.',
  'knowledge.unmask': 'Fields that are not masked as credentials, each as `name` or `table.column`.',
  'knowledge.keepLogDays': 'How long the access log is kept. The default is 90.',
  'knowledge.converters':
    'Commands by file extension that read those files. See [converters](sources.md#converters).',
  'knowledge.summary': "What the agent publishes about the folder's topics (see below the table).",
  'knowledge.embeddings':
    'An OpenAI-compatible server that computes the embeddings, instead of a local model. It receives every passage and query.',
  'knowledge.embeddings.url': 'Base URL of that server. A key is read from `AMPMESH_EMBEDDER_KEY`.',
  'knowledge.embeddings.model': 'Name of the embedding model.',
  provides:
    "What the agent contributes to a team's answer, such as `a database schema`. The default is the text in the field `can`.",
  requires: 'What the agent needs from other team members before it can start, such as `the data model`.',
  watch:
    'The spaces (groups of agents) in which the agent looks for questions to answer (see below the table).',
  model:
    'The [LLM](../agents.md#models) to use. With `model: auto`, the agent uses the best model of an LLM server on this machine, or else a [shared model](../sharing.md). `model: mesh/NAME` names a shared model.',
  'model.url': 'Base URL of an OpenAI-compatible server. You can omit the URL if you set `model.provider`.',
  'model.name': 'Name of the model on the LLM server.',
  'model.provider':
    "The provider whose API the agent calls: `openai`, `anthropic` or `google`. If you omit `model.url`, the agent uses the provider's public URL.",
  'model.key':
    'Where to read the API key: `env:NAME` for an environment variable, or `file:PATH` for a file.',
  'model.window':
    'Context window, in tokens. The default comes from a built-in catalogue of hosted models or from the server, or else is 8192.',
  'model.hosted':
    'Whether a third party runs the model. By default, it is hosted if it has a `key`, or if its URL has neither `localhost` nor a loopback or private IP address. Cloud models of Ollama are hosted.',
  'model.tools':
    'Whether the model researches shared documents with tools. By default it does, unless its server says that it cannot.',
  'model.images': 'Whether the model accepts images.',
  'model.silence':
    'The idle timeout. The agent aborts an LLM call if the server sends no output for this many seconds. A long prompt extends the wait for the first output.',
  'model.timeout':
    'Maximum duration of one LLM call, in seconds. The default is 900, and more for a long prompt.',
  'model.price':
    'The price of one million input tokens (`in`) and of one million output tokens (`out`), such as `{ in: 0.15, out: 0.60 }`.',
  'model.upTo':
    'The highest request difficulty that this model handles well, from 1 (easy) to 10 (hard). An agent with several models uses this number to choose a model.',
  'model.api': 'Which OpenAI API the agent calls: `chat` (Chat Completions) or `responses` (Responses).',
  'model.temperature': 'Sampling temperature.',
  'model.maxTokens': 'Maximum number of tokens in one answer.',
  'model.seed': 'Sampling seed.',
  'model.headers':
    "Extra HTTP headers. To read a header's value from an environment variable or a file, write `env:NAME` or `file:PATH`.",
  'model.providerOptions': 'Extra options that the agent sends with each LLM call, such as `{ top_p: 0.9 }`.',
  'model.fallback': 'Other models to try when a call to this model fails.',
  models:
    'A list of several LLMs. Each entry has the same fields as `model`, except for the field `fallback`.',
  tools:
    'A list of MCP servers and other agents whose [tools](../agents.md#tools-mcp) this agent uses. You can also give the path of an `.mcp.json` file.',
  sharedTools:
    'If `false`, the agent does not use the [tools that the mesh shares](../sharing.md) with everybody.',
  'tools.mcp':
    'The URL of an MCP server, or the command that starts the server. Quotation marks group its words, and a backslash escapes only those.',
  'tools.agent':
    'The name or id (DID) of another agent that shares its tools. Use this field instead of `tools.mcp`.',
  'tools.key':
    "Where to read the MCP server's bearer token: `env:NAME` for an environment variable, or `file:PATH` for a file.",
  'tools.env': 'Environment variables for the command that starts the MCP server.',
  'tools.headers': 'Extra HTTP headers for a remote server.',
  'tools.only': 'The names of the tools that the agent may use. By default, the agent may use all tools.',
  'tools.may':
    'With `read`, the agent may use only read-only tools. With `write`, the agent may also use tools that change data.',
  'tools.reads':
    'The names of the read-only tools. By default, a tool is read-only if the MCP server marks it with `readOnlyHint`.',
  'tools.approve':
    'Which tool calls a person must approve: `writes`, `all`, `none` or a list of tool names. `writes` means the tools that are not read-only. It is the default, except with `tools.agent`, where the default is `none`.',
  'tools.price': 'Cost of one tool call.',
  'tools.budget':
    'Limits the use of these tools in one job or task. For example, `{ calls: 20, cost: 0.50 }` allows 20 calls and a total cost of 0.50.',
  'tools.timeout': 'Time limit of one tool call, in seconds.',
  'tools.share':
    'Lets other agents call these tools. The value `true` allows every agent, and a list of ids (DIDs) allows only the listed agents.',
  code: 'If `true`, the LLM can write a JavaScript program that calls the tools. The program runs in a sandbox.',
  workspace:
    'If `true`, the agent can write files and run commands [in a sandbox](../build.md#the-sandbox), and it works on the builds of the mesh.',
  'workspace.sandbox':
    'With `false`, commands run without a sandbox, with the permissions of your user account.',
  'workspace.network':
    'Which commands may use the network: `none` (the default), only the `setup` command, or `all`.',
  'workspace.read':
    'Further files and folders that commands may read, such as a toolchain in the home folder.',
  'workspace.env': 'Names of the environment variables that commands get, such as `HTTPS_PROXY`.',
  'workspace.memoryMiB': 'Memory limit for all processes of one sandboxed command. The default is 4096.',
  'workspace.timeout': 'Time limit of one command, in seconds.',
  search:
    'If `true`, the LLM has the tools that search shared [documents](../asking.md#search-documents) even when a job does not call for research.',
  mesh: 'Lets the LLM use the [knowledge graph, traces and queues](agent-kinds.md) through built-in tools. Give `true` for all these tools, or a list of tool names.',
  idempotent:
    'If `true`, doing a task twice does no harm. A part whose result a [check](../checks.md) has refused then gets another attempt. A file with `run` takes it too.',
  divide: 'If `true`, the agent can [split its work into subtasks](sources.md#long-jobs) for other agents.',
  checkpoints: 'Where the agent saves its progress (see below the table).',
  memory: 'If `true`, the agent [remembers](../agents.md#memory) information from earlier requests.',
  'memory.per':
    'With the value `person`, each person has a separate memory, and so has each token without a person. With the value `agent`, all requesters share one memory.',
  'memory.skills':
    "A skill is a procedure that the agent has saved for reuse. The value `own` keeps the agent's skills private, and `shared` publishes the skills to the mesh.",
  'memory.shared':
    'A list of named texts that the agent shares with the other agents in a space. An example entry is `{ name: style, space: commons, may: read }`.',
  budget:
    "The agent's spending limits. If you start several instances of the agent, each instance has its own budget. Deployed replicas share one.",
  'budget.calls': 'Maximum number of LLM calls.',
  'budget.tokens': 'Maximum number of LLM tokens.',
  'budget.cost':
    'Maximum cost of LLM calls and tool calls. A hosted model needs a `price`, unless the mesh or the built-in catalogue has one. A local model or a tool without one counts as free.',
  'budget.per':
    'When the budget resets: `day` (at midnight UTC), `job` (for each job or task) or `ever` (never). The default is `day`.',
  'budget.callsAtOnce': 'Maximum number of LLM calls that the agent makes at the same time.',
  'budget.steps': 'Maximum number of LLM calls in one tool loop. The default is 25.',
  priority:
    'When several agents wait for the same LLM server, agents with a higher priority go first, unless the node has another `modelOrder`. The priorities are `urgent` (highest), `normal` and `idle` (lowest).',
  serve: 'Settings for [autoscaling](deployments.md#the-autoscaler).',
  needs:
    'The resources that the agent requires. The agent connects only to a node that lists these resources in its setting `has`.',
  'needs.gpuMemory': 'GPU memory, such as `16GB`.',
  'needs.model': 'Names of the models that the node must have.',
  'needs.tools': 'Names of the programs that the node must have, such as `ffmpeg`.',
};

export function renderAgentFilePage(): string {
  return renderPage('Agent file reference', [
    'An agent file is YAML. [LLM agents](../agents.md) has examples. In most fields that take a list, a single item needs no brackets. A dot in a field name shows nesting: `model.url` is the field `url` inside `model`.',
    renderFieldTable(agentFields, descriptions),
    'Every agent file needs either the field `model` or the field `models`.',
    'Unless its folder is private, an agent publishes the topics of the folder, so that a search can find it. With `knowledge.summary: words`, the agent publishes keywords and embeddings. With the value `vectors`, the agent publishes only embeddings. With the value `none`, the agent publishes no topics, so a search must contact the agent whatever its topic.',
    'The agent watches the knowledge graph of each space that you list in the field `watch`. If somebody adds a question, the agent tries to answer it, unless another agent has taken it.',
    'By default (`checkpoints: own`), the agent saves its progress on its own disk. With `checkpoints: shared`, the agent also saves its progress on a job in the mesh, so that another agent can continue the work.',
  ]);
}
