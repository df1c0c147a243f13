/** The flags of `ampmesh agent serve`. */
import type { Command } from 'commander';
import { findNodes, type NodeChoice } from '../find-nodes.ts';
import { note } from '../screen.ts';

export function addServeFolderCommand(agent: Command): void {
  agent
    .command('serve <folder>')
    .summary('start and stop agents on demand (autoscaling), using the agent files in a folder')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh agent serve ./agents      on each machine; see docs/autoscaling.md\n',
    )
    .option('--node <name|url>', 'name or URL of the node that runs on this machine (env: AMPMESH_NODE)')
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .action(async (folder: string, flags: NodeChoice) => {
      const stop = new AbortController();
      for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());
      const { runAutoscaler } = await import('../../apps/launch/autoscaler/run-autoscaler.ts');
      await runAutoscaler({ folder, nodes: findNodes(flags, 'agent'), signal: stop.signal, note });
    });
}
