/** `ampmesh mcp`: the mesh as tools of an assistant. */
import type { Command } from 'commander';
import type { McpFlags } from '../mcp/stdio.ts';

export function addMcpCommand(program: Command): void {
  const mcp = program
    .command('mcp')
    .summary('let your assistant (Claude Code, Cursor, VS Code, Codex, Gemini CLI) join the mesh')
    .addHelpText(
      'before',
      `Examples:
  ampmesh mcp install                          add the mesh to the assistants that you have; asks first
  ampmesh mcp install claude --name anna       to one of them, under a name of your choice
  ampmesh mcp install --undo
  claude mcp add ampmesh -- npx ampmesh mcp    by hand; "ampmesh mcp" speaks MCP on stdin and stdout

If no node is running, one is started and keeps running. More: docs/assistants.md
`,
    )
    .showHelpAfterError('("mcp install" adds it to your assistants, "mcp install --undo" takes it out)')
    .option('--name <name>', "the assistant's name in the mesh (default: folder@machine)")
    .option('--node <name|url>', 'nodes to join, separated by commas (AMPMESH_NODE)')
    .option('--token <token>', 'access token (AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the token from this file (AMPMESH_TOKEN_FILE)')
    .option('--files <folder>', 'the only folder whose files may be attached (default: the current one)')
    .action(async (flags: McpFlags) => (await import('../mcp/stdio.ts')).serveAssistant(flags));
  mcp
    .command('install')
    .summary('add ampmesh to the MCP settings of your assistants')
    .argument('[assistant...]', 'claude, cursor, vscode, codex, gemini (default: all that have settings)')
    .option('--yes', 'write without asking')
    .option('--undo', 'remove the entry')
    .option('--home <folder>', 'where to look (default: your home folder)')
    .configureHelp({ showGlobalOptions: true })
    .action(async (named: string[], _flags, install: Command) => {
      const { installInAssistants } = await import('../mcp/install.ts');
      await installInAssistants(named, install.optsWithGlobals());
    });
}
