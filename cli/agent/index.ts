/** The subcommands for LLM agents: create, improve, pause, audit, export and import. Each is loaded on demand. */
import { rmSync, writeFileSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { pauseFileOf } from '../../apps/host/agent-home.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { collect } from '../sim/grid-flags.ts';
import { print } from '../terminal/screen.ts';

export function addCareCommands(agent: Command): void {
  const add = (usage: string, summary: string, ...examples: readonly string[]) =>
    agent
      .command(usage)
      .summary(summary)
      .addHelpText(
        'before',
        `Examples:\n${examples.map((example) => `  ampmesh agent ${example}\n`).join('')}`,
      );

  add(
    'new [name...]',
    'create the YAML file of an LLM agent, or a project for agents in code. The command asks you for any missing values',
    'new',
    'new my-agents --typescript',
    'new writer --can "Writes requirements" --url http://127.0.0.1:11434 --model qwen3',
  )
    .option(
      '--can <text>',
      'one sentence that says what the agent can do. If you create several agents, give this flag once for each agent',
      collect,
      [],
    )
    .option('--url <url>', 'URL of the model server (env: AMPMESH_MODEL_URLS, OLLAMA_HOST, OPENAI_BASE_URL)')
    .option('--model <name>', 'name of the model on the model server')
    .option(
      '--key <place>',
      'where to read the API key: env:NAME for an environment variable, or file:PATH for a file',
    )
    .addOption(
      new Option('--typescript', 'create a TypeScript project with a test').conflicts([
        'python',
        'url',
        'model',
        'key',
        'can',
      ]),
    )
    .addOption(
      new Option('--python', 'create a Python project with a test').conflicts(['url', 'model', 'key', 'can']),
    )
    .action(async (names, flags) => {
      if (!flags.typescript && !flags.python) {
        return (await import('./new-agent.ts')).writeNewAgents(names, flags);
      }
      (await import('./dev/new-project.ts')).writeNewProject(names, flags.python ? 'python' : 'typescript');
    });
  add(
    'check <file>',
    "test an agent's LLMs: connection, context size, structured output and tool calls",
    'check writer.yaml',
  )
    .option('--live', 'also run a loop of two tool calls and test the prompt cache, with about 20,000 tokens')
    .option('--json', 'print JSON')
    .action(async (file, flags) => (await import('./check-agent.ts')).checkAgent(file, flags));
  addNodeFlags(
    add(
      'improve <file>',
      'let an LLM propose better instructions, and judge them on cases that it has not seen',
      'improve writer.yaml --cases cases.yaml',
      'improve writer.yaml --cases cases.yaml --proposer strong.yaml --record calls.jsonl',
    )
      .requiredOption('--cases <file>', 'at least 15 questions with checks, as for "ampmesh eval"')
      .option('--proposer <file>', "agent file whose LLM writes the proposals (default: the agent's own LLM)")
      .option('--rounds <count>', 'the most proposals to try', '6')
      .option('--no-feedback', 'do not show the proposer your corrections and low ratings')
      .option('--record <file>', 'save each LLM call to this file, and reuse the calls that it already has')
      .option('--dry-run', 'show the most work that a run takes and the feedback that it sends. Calls no LLM')
      .option('--yes', 'save a reliable gain without asking'),
  ).action(async (file, flags) => (await import('../improve/improve-agent.ts')).improveAgent(file, flags));
  add(
    'restore <file> [version]',
    'replace an agent file with a version that "agent improve" saved (default: the latest earlier one)',
    'restore writer.yaml',
    'restore writer.yaml writer.yaml.1',
  )
    .option('--yes', 'do not ask for confirmation')
    .action(async (file, version, flags) =>
      (await import('../improve/agent-versions.ts')).restoreAgent(file, version, flags),
    );
  add(
    'pause <name>',
    'pause an agent as soon as its current LLM call or tool call has finished',
    'pause writer',
  ).action((name) => setPaused(name, { isPaused: true }));
  add('resume <name>', 'resume a paused agent', 'resume writer').action((name) =>
    setPaused(name, { isPaused: false }),
  );
  add(
    'audit <name>',
    "verify and print an agent's audit log, which records its LLM calls and tool calls",
    'audit writer-0',
  )
    .option('--json', 'print one line of JSON for each call')
    .action(async (name, flags) => (await import('./show-audit.ts')).showAudit(name, flags));
  add('usage <name>', "show an agent's LLM token usage, cost, time and errors", 'usage writer --by work')
    .addOption(
      new Option(
        '--by <what>',
        'how to group the rows. "name" groups by model or tool. "work" groups by job or task. "asker" groups by requester',
      )
        .choices(['name', 'work', 'asker', 'day'])
        .default('name'),
    )
    .option('--json', 'print JSON')
    .action(async (name, flags) => (await import('./show-audit.ts')).showUsage(name, flags));
  add(
    'export <name>',
    'export an agent and its memory to one file. Stop the agent first',
    'export writer --with-key',
  )
    .option('--out <file>', 'output file (default: <name>.agent.json)')
    .option('--with-key', "include the agent's private key and audit log")
    .action(async (name, flags) => (await import('./move-agent.ts')).exportAgent(name, flags));
  add('import <file>', 'import an exported agent', 'import writer-0.agent.json')
    .option('--name <name>', 'new name for the imported agent')
    .action(async (file, flags) => (await import('./move-agent.ts')).importAgent(file, flags));
}

async function setPaused(said: string, { isPaused }: { isPaused: boolean }): Promise<void> {
  const { name, folder } = (await import('./find-agent.ts')).findKeptAgent(said);
  if (isPaused) writeFileSync(pauseFileOf(folder), '');
  else rmSync(pauseFileOf(folder), { force: true });
  print(`${name} ${isPaused ? 'will pause after its current call' : 'is resumed'}.`);
}
