/** The flags of `ampmesh agent serve`. */
import { type Command, Option } from 'commander';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { note } from '../terminal/screen.ts';

interface ServeFlags extends NodeChoice {
  readonly propose?: boolean;
  readonly cases?: string;
  readonly unused: string;
}

export function addServeFolderCommand(agent: Command): void {
  agent
    .command('serve <folder>')
    .summary('start and stop agents on demand (autoscaling), using the agent files in a folder')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh agent serve ./agents      on each machine; see docs/deploy.md\n',
    )
    .option('--node <name|url>', 'name or URL of the node that runs on this machine (env: AMPMESH_NODE)')
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option(
      '--propose',
      'draft an agent for each subject whose requests find nobody or are rated bad, and ask for approval',
    )
    .addOption(
      new Option(
        '--cases <file>',
        'known answers, as for "ampmesh eval", on which each draft is tried',
      ).implies({ propose: true }),
    )
    .option(
      '--unused <time>',
      'with --propose: propose to remove a specialist that has had no work for this long',
      '30d',
    )
    .action(serveFolder);
}

async function serveFolder(folder: string, flags: ServeFlags): Promise<void> {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());

  const { runAutoscaler } = await import('../../apps/launch/autoscaler/run-autoscaler.ts');
  const proposals = flags.propose === true ? await startProposals(folder, flags) : undefined;
  await runAutoscaler({
    folder,
    nodes: findNodes(flags, 'agent'),
    signal: stop.signal,
    note,
    proposals,
  }).finally(proposals?.stop);
}

async function startProposals(folder: string, flags: ServeFlags) {
  const { proposeSpecialists } = await import('../specialists/propose-specialists.ts');
  const { readCases } = await import('../../apps/scores/index.ts');
  const { readSpanMs } = await import('../jobs/as-person.ts');

  const cases = flags.cases === undefined ? [] : await readCases(flags.cases, note);
  const unusedMs = Math.max(1_000, readSpanMs('--unused', flags.unused)!);
  return proposeSpecialists({ folder, nodes: findNodes(flags, 'agent'), cases, unusedMs, note });
}
