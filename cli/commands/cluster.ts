/** The flags of `ampmesh cluster`. The commands are in `cli/cluster/`. */

import { Argument, type Command, Option } from 'commander';
import { addServeFlags } from '../flags/share-flags.ts';

const collect = (value: string, before: readonly string[]) => [...before, value];
const hostFile = 'read further hosts from this file, one host or range in each line';

export function addClusterCommand(program: Command): void {
  const cluster = program
    .command('cluster')
    .summary('start, watch and stop agents and model servers on SSH hosts or in a Slurm job')
    .addHelpText(
      'before',
      `Examples, on an operator node:
  ampmesh cluster up --slurm 4 --agents ./agents --serve "vllm serve Qwen/Qwen3-8B --port {port}" --sbatch "--gpus-per-node 8 --time 8:00:00"
  ampmesh cluster up 'node[01-32]' --agents ./agents
  ampmesh cluster up 'web[01-20]' --install --profile linux-server
  ampmesh cluster status
  ampmesh cluster down

See docs/cluster.md and docs/fleet.md.
`,
    );
  const add = (usage: string, summary: string) =>
    cluster
      .command(usage, { isDefault: usage === 'status' })
      .summary(summary)
      .option('--name <name>', 'name of the cluster, if you run several', 'default')
      .option('--json', 'print JSON');
  addServeFlags(
    add(
      'up [hosts...]',
      'start a node, the agents and the model servers on each host. It keeps the hosts and options of the last run',
    ),
  )
    .option('--no-serve', 'run no model servers any more')
    .option('--host-file <file>', hostFile)
    .option(
      '--profile <file>',
      'what each host shares: a file like service.yaml, or the built-in "linux-server". Each run applies the difference',
    )
    .option(
      '--install',
      'copy this ampmesh and its Node.js to the SSH hosts that lack them, or have another release',
    )
    .option('--no-install', 'use the ampmesh that the hosts have')
    .option(
      '--batch <count>',
      'in this run, change this many hosts at a time, and stop after a fault (default: a tenth for an upgrade, otherwise all)',
    )
    .option(
      '--label <label>',
      'set the labels of the named hosts, such as role=db. You can repeat this flag',
      collect,
      [],
    )
    .option(
      '--serve-only',
      'let the hosts only answer from their own sources, also those that have already joined (default for a new cluster with only a profile)',
    )
    .option('--no-serve-only', 'the same as --trusted')
    .addOption(
      new Option(
        '--trusted',
        "let new hosts store, read, delete and approve everybody's work (default with --agents or --serve)",
      ).implies({ serveOnly: false }),
    )
    .option(
      '--open',
      'in a mesh with people, let everybody read the shares of --profile and --add that have no audience',
    )
    .option('--allow-deploy', 'with --profile or --serve, also let the hosts take your deployments')
    .option(
      '--unconfined',
      "let deployed code read ampmesh's keys and other parts' secrets, as it can without bubblewrap",
    )
    .option('--agents <folder>', 'run the TypeScript, Python or YAML agents of this folder on each host')
    .option(
      '--share-names',
      'in this run, allow agents and skills whose names other running code has. Both then share the work',
    )
    .option(
      '--add <path>',
      'on each host, share this folder or run this agent file. You can repeat this flag',
      collect,
      [],
    )
    .option('--set <name=value>', 'set a setting of the nodes. You can repeat this flag', collect, [])
    .option(
      '--env <name>',
      'copy this environment variable to the hosts. You can repeat this flag',
      collect,
      [],
    )
    .option('--ssh <command>', 'the ssh command with its options (default: ssh)')
    .option('--slurm <count>', 'submit a Slurm job with this many machines')
    .option('--sbatch <options>', 'further options of sbatch')
    .option(
      '--resubmit <count>',
      "after the job's end, submit up to this many further ones while a batch waits for the cluster's skills",
    )
    .option(
      '--grace <time>',
      'how long running work may take when the job\'s time limit is near, or at "cluster down" (default: 60s)',
    )
    .action(async (hosts, flags) => (await import('../cluster/start-cluster.ts')).startCluster(hosts, flags));
  add('status', 'show the Slurm job and the health of each host. It exits with 1 unless all are well').action(
    async (flags) => (await import('../cluster/show-cluster.ts')).showCluster(flags),
  );
  add('down [hosts...]', 'stop all hosts, or stop the named ones and remove them from the cluster')
    .option('--host-file <file>', hostFile)
    .action(async (hosts, flags) => (await import('../cluster/stop-cluster.ts')).stopCluster(hosts, flags));
  cluster
    .command('host', { hidden: true })
    .summary('run on each host by the other cluster commands')
    .addArgument(new Argument('<action>').choices(['up', 'status', 'down', 'task']))
    .argument('[folder]')
    .action(async (action, folder) => {
      if (action === 'task') return (await import('../cluster/run-task.ts')).runTask(folder);
      return (await import('../cluster/cluster-host.ts')).actAsHost(action);
    });
}
