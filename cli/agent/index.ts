/** The commands around an agent with a model: make its file, pause it, see what it called, move it. Each is loaded when called. */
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
    'write the file of an agent with a model; asks for what is not given',
    'new',
    'new writer --can "Writes requirements" --url http://127.0.0.1:11434 --model qwen3',
  )
    .option('--can <text>', 'what it can do; one for each name', collect, [])
    .option('--url <url>', 'the model server (AMPMESH_MODEL_URLS, OLLAMA_HOST, OPENAI_BASE_URL)')
    .option('--model <name>', 'the model there')
    .option('--key <place>', 'where its key is: env:NAME or file:PATH')
    .action(async (names, flags) => (await import('./new-agent.ts')).writeNewAgents(names, flags));
  add('pause <name>', 'let its answers rest after the call that runs', 'pause writer').action((name) =>
    setPaused(name, true),
  );
  add('resume <name>', 'let a paused agent go on', 'resume writer').action((name) => setPaused(name, false));
  add('audit <name>', 'its calls of models and tools, verified', 'audit writer-0')
    .option('--json', 'all calls, a line of JSON each')
    .action(async (name, flags) => (await import('./show-audit.ts')).showAudit(name, flags));
  add('usage <name>', 'its tokens, cost, time and errors', 'usage writer --by work')
    .addOption(
      new Option('--by <what>', 'model or tool, job or task, asker, day')
        .choices(['name', 'work', 'asker', 'day'])
        .default('name'),
    )
    .option('--json', 'one line of JSON')
    .action(async (name, flags) => (await import('./show-audit.ts')).showUsage(name, flags));
  add('export <name>', 'write a stopped agent and its memory into one file', 'export writer --with-key')
    .option('--out <file>', 'where to (default: <name>.agent.json)')
    .option('--with-key', 'with its identity and its audit')
    .action(async (name, flags) => (await import('./move-agent.ts')).exportAgent(name, flags));
  add('import <file>', 'make an exported agent one of this machine', 'import writer-0.agent.json')
    .option('--name <name>', 'under another name')
    .action(async (file, flags) => (await import('./move-agent.ts')).importAgent(file, flags));
}

async function setPaused(said: string, isPaused: boolean): Promise<void> {
  const { name, folder } = (await import('./find-agent.ts')).findKeptAgent(said);
  if (isPaused) writeFileSync(pauseFileOf(folder), '');
  else rmSync(pauseFileOf(folder), { force: true });
  print(`${name} ${isPaused ? 'is paused after the call that runs' : 'goes on'}.`);
}
