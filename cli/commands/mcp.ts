/** `ampmesh mcp`: offers the mesh to an assistant as MCP tools. */
import { Argument, type Command, Option } from 'commander';
import type { McpFlags } from '../mcp/stdio.ts';
import { note } from '../terminal/screen.ts';

export function addMcpCommand(program: Command): void {
  const mcp = program
    .command('mcp')
    .summary('let your assistant (Claude Code, Codex, Cursor and others) join the mesh')
    .addHelpText(
      'before',
      `Examples:
  ampmesh mcp install                          add the mesh to the assistants that you have; asks first
  ampmesh mcp install claude --name anna       to one of them, under a name of your choice
  ampmesh mcp install --share work,lessons,graph --wake all
  ampmesh mcp install --undo
  claude mcp add ampmesh -- npx ampmesh mcp    by hand; "ampmesh mcp" speaks MCP on stdin and stdout

If no node is running, one is started and keeps running. More: docs/assistants.md
`,
    )
    .showHelpAfterError('("mcp install" adds it to your assistants, "mcp install --undo" takes it out)')
    .option('--name <name>', "the assistant's name in the mesh (default: folder@machine)")
    .option(
      '--node <name|url>',
      'names or URLs of the nodes to connect to, separated by commas (env: AMPMESH_NODE)',
    )
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option(
      '--files <folder>',
      'the assistant may attach files only from this folder (default: the current folder)',
    )
    .option(
      '--share <kinds>',
      'what the assistant shares by itself, separated by commas: work (repository and edited files), lessons, graph (lessons on every node), memory (its memory files), queries (automatic searches at colleagues) (default: none)',
    )
    .option(
      '--wake <people>',
      'who may wake the idle assistant: all, me, or people and groups (default: nobody)',
    )
    .option('--daily <n>', 'how often each person may wake it in a day (default: 10)')
    .option('--wake-auto', 'also wake it in a mode that runs commands without asking you')
    .option(
      '--exchange <n>',
      'messages in a row without a person, after which the next is held (default: 16)',
    )
    .option(
      '--local-model',
      'the assistant’s model runs on your team’s machines. Otherwise private sources count it as hosted',
    )
    .addOption(
      new Option(
        '--tools <list>',
        'the tools that are listed. The tool "more" calls the others (default: few in a new installation, otherwise all)',
      ).choices(['few', 'all']),
    )
    .addOption(
      new Option('--assistant <name>', 'the assistant whose hooks to answer. "mcp install" sets it').choices([
        'claude',
        'cursor',
        'vscode',
        'codex',
        'gemini',
        'qwen',
        'opencode',
      ]),
    )
    .action(async (flags: McpFlags) => (await import('../mcp/stdio.ts')).serveAssistant(flags));
  mcp
    .command('install')
    .summary('add ampmesh to the MCP settings of your assistants')
    .argument(
      '[assistant...]',
      'one or more of: claude, cursor, vscode, codex, gemini, qwen, opencode (default: every assistant that has settings on this machine)',
    )
    .option(
      '--with <people>',
      "the people and groups that may read this machine's lessons and memory files (default: as before, or the whole mesh)",
    )
    .option('--yes', 'change the settings without asking for confirmation')
    .option('--undo', "remove ampmesh and its hooks from the assistants' settings")
    .option(
      '--no-hooks',
      'do not install hooks. The hooks notify the assistant when messages or tasks are waiting for it',
    )
    .option(
      '--home <folder>',
      "folder in which to look for the assistants' settings (default: your home folder)",
    )
    .configureHelp({ showGlobalOptions: true })
    .action(async (named: string[], _flags, install: Command) => {
      const { installInAssistants } = await import('../mcp/install.ts');
      await installInAssistants(named, install.optsWithGlobals());
    });
  mcp
    .command('hook')
    .summary('notify an assistant that messages or tasks are waiting')
    .addArgument(
      new Argument(
        '<event>',
        'when the assistant runs the hook: "start" when a session starts, or "end" when the assistant has finished a reply',
      ).choices(['start', 'end']),
    )
    .addOption(
      new Option('--format <format>', 'format of the output')
        .choices(['claude', 'cursor', 'text'])
        .default('text'),
    )
    .option(
      '--ampmesh-home <folder>',
      'folder in which ampmesh stores its data. This flag overrides the environment variable AMPMESH_HOME',
    )
    .action(async (event: 'start' | 'end', _flags, hook: Command) => {
      const { runHook } = await import('../mcp/hook.ts');
      // Assistants read the exit code 2 as "block this turn", so an error must not end with it.
      await runHook(event, hook.optsWithGlobals()).catch((error: Error) =>
        note(`The ampmesh hook failed: ${error.message}`),
      );
    });
}
