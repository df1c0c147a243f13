/** The flags of every command that asks a node. */
import type { Command } from 'commander';

export function addNodeFlags(command: Command, token = 'access token'): Command {
  return command
    .option('--node <name|url>', 'name or URL of the node to connect to (env: AMPMESH_NODE)')
    .option('--token <token>', `${token} (env: AMPMESH_TOKEN)`)
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option('--json', 'print JSON');
}
