/** The flags of `ampmesh cluster`. The commands are in `cli/cluster/`. */
import { Argument, type Command, Option } from 'commander';

const collect = (value: string, before: readonly string[]) => [...before, value];
const hostFile = 'read further hosts from this file, one host or range in each line';
const load = () => import('../cluster/manage-cluster.ts');

export function addClusterCommand(program: Command): void {
  const cluster = program
    .command('cluster')
    .summary('start, watch and stop nodes and agents on SSH hosts or in a Slurm job')
    .addHelpText(
      'before',
      `Examples, on an operator node:
  ampmesh cluster up 'web[01-20]' --install --profile linux-server
  ampmesh cluster up 'node[01-32]' --agents ./agents
  ampmesh cluster up --slurm 8 --agents ./agents --sbatch "--partition gpu --time 8:00:00"
  ampmesh cluster status
  ampmesh cluster down

See docs/cluster.md.
`,
    );
  const add = (usage: string, summary: string) =>
    cluster
      .command(usage, { isDefault: usage === 'status' })
      .summary(summary)
      .option('--name <name>', 'name of the cluster, if you run several', 'default')
      .option('--json', 'print JSON');
  add(
    'up [hosts...]',
    'start a node and the agents on each host. It keeps the hosts and options of the last run',
  )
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
        "let new hosts store, read, delete and approve everybody's work (default with --agents)",
      ).implies({ serveOnly: false }),
    )
    .option(
      '--open',
      'in a mesh with people, let everybody read the shares of --profile and --add that have no audience',
    )
    .option('--allow-deploy', 'with --profile, also let the hosts take your deployments')
    .option('--agents <folder>', 'run the TypeScript, Python or YAML agents of this folder on each host')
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
    .action(async (hosts, flags) => (await load()).startCluster(hosts, flags));
  add('status', 'show the health of each host. It exits with 1 unless all are well').action(async (flags) =>
    (await load()).showCluster(flags),
  );
  add('down [hosts...]', 'stop all hosts, or stop the named ones and remove them from the cluster')
    .option('--host-file <file>', hostFile)
    .action(async (hosts, flags) => (await load()).stopCluster(hosts, flags));
  cluster
    .command('host', { hidden: true })
    .summary('run on each host by the other cluster commands')
    .addArgument(new Argument('<action>').choices(['up', 'status', 'down', 'task']))
    .argument('[folder]')
    .action(async (action, folder) => (await import('../cluster/cluster-host.ts')).actAsHost(action, folder));
}
