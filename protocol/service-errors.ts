/**
 * The part of the error table for the services that are built on the mesh.
 *
 * Ranges: 20xx jobs and queues, 21xx LLM agents, 22xx integrations, 23xx maintenance, 24xx answer cache and ratings,
 * 25xx web UI, 26xx workflows, 27xx shared models and tools.
 */
export const serviceErrors = {
  'AMP-2001': { name: 'no-majority', todo: 'Run `ampmesh doctor` to see how to repair it.' },
  'AMP-2002': {
    name: 'no-such-task',
    todo: 'Check the id. By default, tasks and jobs are deleted 7 days after they end. To see a job, you need the key that started the job (the file `key` in AMPMESH_HOME).',
  },
  'AMP-2003': {
    name: 'no-result',
    todo: 'List the attempts and their errors with `ampmesh queue show QUEUE ID`, or for a job with `ampmesh jobs show ID`. To start a new attempt, replace `show` with `retry`.',
  },
  'AMP-2004': {
    name: 'wrong-task-state',
    todo: 'To see the current state, run `ampmesh queue show`, `ampmesh jobs show` or `ampmesh flow show`.',
  },
  'AMP-2005': { name: 'queues-full', todo: 'Add the tasks again when the queue has fewer.' },
  'AMP-2006': {
    name: 'bad-schedule',
    todo: 'Give a cron pattern such as "0 6 * * MON" and a time zone such as Europe/Berlin.',
  },
  'AMP-2007': {
    name: 'keepers-busy',
    todo: 'Send the request again with the same `ticket` (the idempotency key). The request is then applied only once.',
  },
  'AMP-2008': {
    name: 'lease-ended',
    todo: 'The lease has ended, so results of this attempt are rejected. Stop working on the task, or claim the task again.',
  },
  'AMP-2009': { name: 'breaker-open', todo: 'Try again in a minute, or name another agent as a fallback.' },
  'AMP-2010': { name: 'bad-task-tree', todo: 'Correct the task tree. None of its tasks was started.' },
  'AMP-2011': {
    name: 'nothing-to-recover',
    todo: 'Run the command on a node that stored the queues. If all those nodes are lost, first restore one of them from a backup.',
  },
  'AMP-2012': {
    name: 'migration-refused',
    todo: 'Give the same --work-store value to every node that stores the queues. Then check `ampmesh doctor`, and run the command again.',
  },
  'AMP-2013': {
    name: 'not-admitted',
    todo: 'Ask the person who runs the mesh for a new join link, or to invite this node with `ampmesh mesh invite`.',
  },
  'AMP-2014': {
    name: 'partitions-refused',
    todo: 'See "Partitions" in docs/queues.md. A queue with one partition supports everything.',
  },
  'AMP-2601': {
    name: 'bad-flow',
    todo: 'Nothing was run. docs/reference/workflow-file.md lists all fields.',
  },
  'AMP-2602': {
    name: 'step-failed',
    todo: 'Run `ampmesh flow show` to see why the step failed.',
  },
  'AMP-2603': {
    name: 'against-the-rules',
    todo: 'Run `ampmesh flow rules` to see the workflow policy of the mesh.',
  },
  'AMP-2604': {
    name: 'no-plan',
    todo: 'Rephrase or narrow the goal, or write the workflow yourself.',
  },
  'AMP-2101': {
    name: 'prompt-too-long',
    todo: 'Raise `model.window` in the agent file, or give the agent fewer tools or shorter instructions.',
  },
  'AMP-2102': {
    name: 'agent-budget-used-up',
    todo: 'Raise the `budget` of the agent or the request, or make a smaller request.',
  },
  'AMP-2103': {
    name: 'tool-server-failed',
    todo: 'Check the server’s command or URL: after `--mcp`, or under `tools` in the agent’s file.',
  },
  'AMP-2104': {
    name: 'no-fitting-node',
    todo: 'Choose a node that has the resource (`ampmesh node --has …`), or change `needs`.',
  },
  'AMP-2105': { name: 'bad-agent-data', todo: 'See `ampmesh agent --help`.' },
  'AMP-2106': { name: 'agent-runs', todo: 'Stop the agent first.' },
  'AMP-2107': {
    name: 'no-sandbox',
    todo: 'Install bubblewrap (Linux only). To run the code of agents with the permissions of your user account instead, add --no-sandbox, or set `workspace: { sandbox: false }` in the agent file.',
  },
  'AMP-2108': {
    name: 'no-plan',
    todo: 'Use a more capable LLM, describe the goal in more detail, or write the plan yourself (`ampmesh build --plan`).',
  },
  'AMP-2201': {
    name: 'no-such-agent',
    todo: 'Use a name or DID from `ampmesh agents`, the find_agents tool or GET /v1/models.',
  },
  'AMP-2202': {
    name: 'no-such-id',
    todo: 'Use an id from the output of the MCP tools `read_inbox` or `job`.',
  },
  'AMP-2203': {
    name: 'too-much-open',
    todo: 'Wait for some of your open jobs or tasks to end, or cancel them.',
  },
  'AMP-2204': {
    name: 'file-out-of-reach',
    todo: 'Ask the user before you send this file in any form. `ampmesh mcp --files FOLDER` sets the folder that may be read.',
  },
  'AMP-2205': { name: 'member-not-usable', todo: 'See docs/agents.md.' },
  'AMP-2301': {
    name: 'newer-format',
    todo: 'Run the newer release, or restore a backup from before the upgrade.',
  },
  'AMP-2302': { name: 'bad-backup-folder', todo: 'See "Backup and restore" in docs/operating.md.' },
  'AMP-2303': { name: 'cannot-forget', todo: 'Run `ampmesh agents` to see the node of each agent.' },
  'AMP-2304': { name: 'no-room-for-upkeep', todo: 'Free some space on the disk of the data folder.' },
  'AMP-2305': { name: 'nothing-to-reload', todo: 'Restart the node with its new settings.' },
  'AMP-2401': { name: 'word-table-unreadable', todo: 'Install ampmesh again.' },
  'AMP-2402': {
    name: 'answer-not-shared',
    todo: 'To share the information anyway, add it to the knowledge graph with `ampmesh graph claim`.',
  },
  'AMP-2403': { name: 'too-few-opinions', todo: 'Name at least two agents that accept tasks.' },
  'AMP-2404': {
    name: 'no-answer-to-rate',
    todo: 'Rate an answer within one week. Use the same user account that ran `ampmesh ask`.',
  },
  'AMP-2405': {
    name: 'invalid-rules',
    todo: 'Correct the rules module. A running node needs a restart to load it again.',
  },
  'AMP-2501': { name: 'link-spent', todo: 'Get a new link: `ampmesh open`.' },
  'AMP-2502': { name: 'job-not-shown', todo: 'Open the web UI of the node where the job was started.' },
  'AMP-2503': { name: 'changed-meanwhile', todo: 'Reload the web UI to see the current state.' },
  'AMP-2701': {
    name: 'no-such-model',
    todo: 'Run `ampmesh models`. To share a model, run `ampmesh add ollama` on its machine.',
  },
  'AMP-2702': { name: 'not-shared-with-you', todo: 'Ask the owner to add you, and use your own token.' },
  'AMP-2703': {
    name: 'model-budget-used-up',
    todo: 'Wait for the next day or month (UTC), or ask the owner of the model.',
  },
  'AMP-2704': {
    name: 'model-server-failed',
    todo: 'Run `ampmesh status` on the machine that shares the model.',
  },
  'AMP-2705': {
    name: 'no-such-tool',
    todo: 'Search for the tool first, as with `ampmesh tools "create a ticket"`.',
  },
  'AMP-2801': { name: 'bad-bundle', todo: 'Deploy the project again.' },
  'AMP-2802': {
    name: 'install-failed',
    todo: 'Read the output with `ampmesh logs NAME`. The host needs the project’s package manager, and must reach the registry.',
  },
} as const satisfies Record<`AMP-${string}`, { name: string; todo: string }>;
