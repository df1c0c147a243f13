/** The subcommands for LLM agents: create, pause, audit, export and import. Each is loaded on demand. */
import { rmSync, writeFileSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { pauseFileOf } from '../../agents/host/agent-home.ts';
import { print } from '../screen.ts';
import { collect } from '../sim/grid-flags.ts';

export function addCareCommands(agent: Command): void {
  const add = (usage: string, summary: string, ...examples: readonly string[]) =>
    agent
      .command(usage)
      .summary(summary)
      .addHelpText('before', `Examples:\n${examples.map((one) => `  ampmesh agent ${one}\n`).join('')}`);

  add(
    'new [name...]',
    'write an agent file for an LLM; prompts for missing values',
    'new',
    'new writer --can "Writes requirements" --url http://127.0.0.1:11434 --model qwen3',
  )
    .option(
      '--can <text>',
      'what the agent can do, in a sentence; with several agent names, give the flag once for each name',
      collect,
      [],
    )
    .option('--url <url>', 'the model server (env: AMPMESH_MODEL_URLS, OLLAMA_HOST, OPENAI_BASE_URL)')
    .option('--model <name>', 'name of the model on the model server')
    .option(
      '--key <place>',
      'where to read the API key: env:NAME for an environment variable, or file:PATH for a file',
    )
    .action(async (names, flags) => (await import('./new-agent.ts')).writeNewAgents(names, flags));
  add(
    'check <file>',
    "test an agent's LLMs: connection, context size, structured output and tool calls",
    'check writer.yaml',
  )
    .option('--json', 'print JSON')
    .action(async (file, flags) => (await import('./check-agent.ts')).checkAgent(file, flags));
  add('pause <name>', 'pause an agent after its current call', 'pause writer').action((name) =>
    setPaused(name, true),
  );
  add('resume <name>', 'resume a paused agent', 'resume writer').action((name) => setPaused(name, false));
  add('audit <name>', "verify and print an agent's audit log of LLM and tool calls", 'audit writer-0')
    .option('--json', 'print one line of JSON for each call')
    .action(async (name, flags) => (await import('./show-audit.ts')).showAudit(name, flags));
  add('usage <name>', "show an agent's tokens, cost, time and errors", 'usage writer --by work')
    .addOption(
      new Option(
        '--by <what>',
        'how to group the rows: by model or tool ("name"), by job or task ("work"), by requester ("asker") or by day',
      )
        .choices(['name', 'work', 'asker', 'day'])
        .default('name'),
    )
    .option('--json', 'print JSON')
    .action(async (name, flags) => (await import('./show-audit.ts')).showUsage(name, flags));
  add('export <name>', 'write a stopped agent and its memory into one file', 'export writer --with-key')
    .option('--out <file>', 'output file (default: <name>.agent.json)')
    .option('--with-key', "include the agent's private key and audit log")
    .action(async (name, flags) => (await import('./move-agent.ts')).exportAgent(name, flags));
  add('import <file>', 'import an exported agent', 'import writer-0.agent.json')
    .option('--name <name>', 'import it under this name')
    .action(async (file, flags) => (await import('./move-agent.ts')).importAgent(file, flags));
}

async function setPaused(said: string, isPaused: boolean): Promise<void> {
  const { name, folder } = (await import('./find-agent.ts')).findKeptAgent(said);
  if (isPaused) writeFileSync(pauseFileOf(folder), '');
  else rmSync(pauseFileOf(folder), { force: true });
  print(`${name} ${isPaused ? 'will pause after its current call' : 'is resumed'}.`);
}
