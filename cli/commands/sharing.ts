/** `ampmesh models` and `ampmesh tools`: what the mesh shares, and sharing a server from a terminal. */

import type { Command } from 'commander';
import type { AgentKind } from '../../apps/host/agent-kind.ts';
import { describeProviderShare } from '../../apps/llm/sharing/describe-share.ts';
import { readView } from '../../node/local/node-client.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { describeLeft } from '../../protocol/models/model-budgets.ts';
import { rankChatModels, type SharedModel } from '../../protocol/models/shared-models.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { withOperatorFlags } from '../connect/operator-calls.ts';
import { withAgent } from '../connect/with-agent.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import {
  addModelFlags,
  addServerFlags,
  addToolFlags,
  readModelShare,
  readToolShare,
  type ShareFlags,
} from '../flags/share-flags.ts';
import { nameServer } from '../inspect/name-server.ts';
import { checkPools, describeMixedPools, describeModelSize } from '../service/check-pool.ts';
import { suggestProvider } from '../service/hosted-providers.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { addCallCommand } from './call.ts';

type ForegroundFlags = NodeChoice & ShareFlags & { readonly name?: string; readonly force?: boolean };

export function addSharingCommands(program: Command): void {
  const models = program
    .command('models')
    .summary('list the LLMs that machines of the mesh share')
    .addHelpText(
      'before',
      `Examples:
  ampmesh add ollama         share this machine's models; see docs/sharing.md
  ampmesh models             on any machine
  ampmesh models usage       who has spent what
`,
    );
  addNodeFlags(models.command('list', { isDefault: true }))
    .summary('list each model with its machine, size, abilities, load and remaining budget')
    .addHelpText('before', 'Examples:\n  ampmesh models\n')
    .action(listModels);
  withOperatorFlags(models.command('usage'))
    .summary('show who has spent what on the shared models of all machines')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh models usage --since 2026-03-01\n  ampmesh models usage --by day,agent\n',
    )
    .option('--since <date>', 'first day (UTC): YYYY, YYYY-MM or YYYY-MM-DD (default: this month)')
    .option(
      '--by <groups>',
      'one row for each person, agent, run, model, day or server. Several are separated by commas (default: server,person)',
    )
    .option('--person <name>', 'only what this person has paid for')
    .option('--agent <name>', 'only the calls of this agent')
    .option('--run <id>', 'only the calls of this run')
    .action(async (flags) => (await import('../inspect/model-usage.ts')).showModelUsage(flags));
  addModelFlags(addForegroundFlags(models.command('share')))
    .argument('<server>', 'ollama, lmstudio, llama.cpp, vllm, or the URL of an OpenAI-compatible server')
    .option('--force', 'accept a model whose size differs from that of its pool')
    .summary('share a model server until Ctrl-C; "ampmesh add" keeps it shared')
    .addHelpText('before', 'Examples:\n  ampmesh models share ollama --with research\n')
    .action(shareModels);

  const tools = program
    .command('tools')
    .summary('find and call the MCP tools that machines of the mesh share')
    .addHelpText(
      'before',
      `Examples:
  ampmesh add --mcp "npx @acme/tickets-mcp"     share a server's tools; see docs/sharing.md
  ampmesh tools                                 on any machine
  ampmesh tools "report a broken printer"       the five tools that fit best
`,
    );
  addNodeFlags(tools.command('list', { isDefault: true }))
    .argument('[text...]', 'what a tool should do')
    .summary('list the tools that you may call, or find some by semantic search')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh tools "report a broken printer" --json      with the tools’ arguments\n',
    )
    .action(listTools);
  addCallCommand(tools);
  addToolFlags(addForegroundFlags(tools.command('share')))
    .argument('<server>', 'the command that starts an MCP server, or its URL')
    .option('--env <name...>', 'environment variables that the command gets: NAME or NAME=VALUE')
    .summary('share an MCP server until Ctrl-C; "ampmesh add --mcp" keeps it shared')
    .addHelpText('before', 'Examples:\n  ampmesh tools share "npx @acme/tickets-mcp" --with support\n')
    .action(shareTools);
}

function addForegroundFlags(command: Command): Command {
  return addServerFlags(addNodeFlags(command))
    .option('--name <name>', 'name of the server in the mesh')
    .option('--with <names>', 'only these people, groups or DIDs may call it, separated by commas');
}

async function listModels(flags: NodeChoice): Promise<void> {
  const node = findNodes(flags, 'agent')[0]!;
  const sharedModels = await readView<readonly SharedModel[]>(node, '/shared-models?load&down');
  const places = new Map(sharedModels.map((model) => [model, nameServer(model, sharedModels)]));
  const models = sharedModels.toSorted(
    (a, b) =>
      a.name.localeCompare(b.name) ||
      a.machine.localeCompare(b.machine) ||
      places.get(a)!.localeCompare(places.get(b)!, 'en', { numeric: true }),
  );
  if (flags.json === true) return print(json(models.map(({ credential: _, ...model }) => model)));
  if (models.length === 0) {
    return print(
      `No model is shared. ${suggestProvider(node.token) ?? 'On a machine with an LLM, run: ampmesh add ollama'}`,
    );
  }
  const rows = models.map(({ name, kind, tools, images, window, slots, running, waiting, ...model }, at) => [
    name,
    places.get(models[at]!)!,
    describeModelSize(model.size),
    [kind, tools && 'tools', images && 'images'].filter(Boolean).join(', ') || 'not stated',
    String(window ?? ''),
    model.isDown ? 'server down' : describeLoad(running, slots, waiting),
    [
      model.isHosted && 'hosted',
      model.price && `price ${model.price.in}/${model.price.out}`,
      model.price?.cacheRead !== undefined && `cached input ${model.price.cacheRead}`,
      ...(model.budgets ?? []).map(
        (budget) => `${describeLeft(budget)} ${budget.isPersonal ? 'for you' : 'for all'}`,
      ),
      !model.mayCall && 'not shared with you',
    ]
      .filter(Boolean)
      .join(', '),
  ]);
  print(table(['model', 'machine', 'size', 'abilities', 'window', 'busy slots', 'notes'], rows));
  note(...describeMixedPools(models));
  const [best] = rankChatModels(sharedModels.filter(({ mayCall, isDown }) => mayCall && !isDown));
  for (const machine of new Set(models.filter(({ isDown }) => isDown).map((model) => model.machine))) {
    note(`Start the model server on ${machine}. Its models return by themselves.`);
  }
  if (best !== undefined) {
    note(
      `"ampmesh ask" uses ${best.name} if no LLM agent runs. "ampmesh trial" and "ampmesh rate" can change that choice.`,
    );
  }
  note(`OpenAI clients use ${node.httpUrl}/v1, with a token as the API key.`);
}

async function shareModels(target: string, flags: ForegroundFlags): Promise<void> {
  const { createModelShareKind, readModelServer } = await import('../../apps/llm/sharing/model-share.ts');
  const { name: usual, settings } = await readModelShare(target, flags);
  const name = flags.name ?? usual;
  const secrets = await openOwnSecrets();
  const server = await readModelServer(name, settings, secrets);
  await checkPools(findNodes(flags, 'agent')[0]!, server.models, flags);
  if (settings.provider !== undefined) note(...describeProviderShare(server));
  await runInForeground(createModelShareKind(name, settings, secrets), flags);
}

async function shareTools(mcp: string, flags: ForegroundFlags): Promise<void> {
  const { openToolShareKind } = await import('../../apps/llm/sharing/tool-share.ts');
  const { name, settings } = await readToolShare(mcp, flags);
  const init = { folder: process.cwd(), secrets: await openOwnSecrets(), warn: note };
  await runInForeground(await openToolShareKind(flags.name ?? name, settings, init), flags);
}

const openOwnSecrets = async () =>
  (await import('../../apps/llm/agent-file/read-agent-file.ts')).openSecrets('The command');

async function runInForeground(kind: AgentKind, flags: ForegroundFlags) {
  await (await import('./agent.ts')).runAgentsOf([kind], flags, { first: 0, count: 1, seconds: undefined });
}

function listTools(words: readonly string[], flags: NodeChoice): Promise<void> {
  return withAgent(flags, async (agent) => {
    const shared = await import('../../client/tools/index.ts');
    function onProblem(problem: string): void {
      note(problem);
      process.exitCode = exitCodes.failure;
    }
    const text = words.join(' ').trim();
    const ofServers = await (text === ''
      ? shared.listTools(agent, { onProblem })
      : shared.searchTools(agent, text, { onProblem }));
    const { listAgentSkills } = await import('../agent/list-agent-skills.ts');
    const ofAgents = (await listAgentSkills(agent, text)).map(({ name, description, readOnly = false }) => ({
      id: name,
      name,
      description,
      isReadOnly: readOnly,
      needsApproval: false,
    }));

    const tools = [...ofServers, ...ofAgents];
    if (flags.json === true) return print(json(tools));
    if (tools.length === 0) {
      return print('No tool is shared with you. To share some, run: ampmesh add --mcp "COMMAND"');
    }
    const rows = tools.map(({ id, description, isReadOnly, needsApproval }) => [
      id,
      oneLine(description, 100),
      [isReadOnly && 'read-only', needsApproval && 'needs approval'].filter(Boolean).join(', '),
    ]);
    print(table(['tool', 'description', 'notes'], rows));
  });
}

function describeLoad(running: number | undefined, slots: number | undefined, waiting = 0): string {
  if (running === undefined) return 'no reply';
  return `${running} of ${slots}${waiting ? `, ${waiting} waiting` : ''}`;
}
