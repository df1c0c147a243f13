/** The flags of `ampmesh up|down|invite|add|remove|logs|service`. The commands are in `cli/service/`. */

import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { hostFolder } from '../../node/local/home-folder.ts';
import { hasService } from '../../server/service/service-client.ts';
import { addFolderFlags } from '../flags/folder-flags.ts';
import { groupFlags } from '../flags/group-flags.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { addModelFlags, addServeFlags, addServerFlags, addToolFlags } from '../flags/share-flags.ts';
import { note } from '../terminal/screen.ts';

const collect = (value: string, before: readonly string[]) => [...before, value];
const envFlag = [
  '--env <name>',
  'copy this environment variable to the service, which keeps it in a file that only you can read. You can repeat this flag',
  collect,
] as const;

export function addServiceCommands(program: Command): void {
  const add = (usage: string, summary: string, examples: string) =>
    program.command(usage).summary(summary).addHelpText('before', `Examples:\n${examples}\n`);

  add(
    'up [link]',
    'create or join a mesh, and keep this machine in it, also after a reboot',
    `  ampmesh up                      on the first machine: create a closed mesh
  ampmesh up "ampmesh:join#…"     on every other machine, with a link from "ampmesh invite"
  ampmesh up - < lab.link         read the link from stdin, or name its file
  ampmesh up --set host=10.0.0.5  change a setting of the node; see docs/operating.md`,
  )
    .option('--name <name>', 'name of this machine in the mesh (default: its host name)')
    .option('--mesh <name>', 'name of a new mesh (default: team)')
    .option(
      '--address <host>',
      'the addresses that other machines dial, as HOST or HOST:PORT, separated by commas (default: all addresses of this machine)',
    )
    .option(
      '--config <file>',
      'keep running the node of this settings file (default: ./ampmesh.yaml, if it exists)',
    )
    .option(
      '--profile <file>',
      'apply the parts and settings of this file, or of the built-in "linux-server" (see docs/fleet.md)',
    )
    .option('--set <name=value>', 'set any setting of the node. You can repeat this flag', collect, [])
    .option(...envFlag, [])
    .option(
      '--switch',
      'leave the current mesh for the mesh of the link. Everything added is then shared there',
    )
    .option(
      '--per-host',
      'keep the data of this machine apart, because several machines share your home folder',
    )
    .option('--detach', 'run in the background without registering with the service manager')
    .addOption(
      new Option('--foreground', 'run until stopped, as in a container or a batch job').conflicts('detach'),
    )
    .option('--json', 'print JSON')
    .action(async (link, flags) => {
      await (await import('../service/up.ts')).up(link, flags);
    });
  add(
    'down',
    'stop the service, also for later reboots. "ampmesh up" brings everything back',
    '  ampmesh down',
  ).action(async () => {
    await (await import('../service/up.ts')).down();
    await (await import('../agent/start-local-node.ts')).stopLastingNode();
  });
  add(
    'uninstall',
    "stop the service, and delete this machine's keys, indexes and other data",
    '  ampmesh uninstall',
  )
    .option('--yes', 'do not ask')
    .action(async (flags) => (await import('../service/uninstall.ts')).uninstall(flags));
  addNodeFlags(
    add(
      'invite [label]',
      'print a link with which one more machine can join',
      `  ampmesh invite --person dana          for a colleague's machine; works once, for three days
  ampmesh invite --trusted server2      for a machine of your own, which stores everybody's work
  ampmesh invite --serve-only --uses 20 for servers that only share their logs
  ampmesh invite --list                 who used which invitation`,
    ),
  )
    .option(
      '--person <name>',
      "the machine is this colleague's, and neither stores nor administers other people's work",
    )
    .option('--serve-only', 'the machine only answers from its own sources, as a web server should')
    .addOption(
      new Option('--trusted', "the machine may store, read, delete and approve everybody's work").conflicts([
        'person',
        'serveOnly',
      ]),
    )
    .option('--yes', 'let the first person read the shares that are open')
    .option(
      '--label <label>',
      'with --serve-only: a label that the machine may have. You can repeat this flag',
      collect,
      [],
    )
    .option('--until <when>', 'when the invitation expires: a date, or a duration such as 12h', '3d')
    .option('--uses <count>', 'number of machines that may join with it', '1')
    .option('--list', 'list the invitations of all operator nodes')
    .option('--revoke <id>', 'end an invitation. Machines that have used it stay in the mesh')
    .action(async (label, flags) => (await import('../service/invite.ts')).invite(label, flags));

  const addPart = addFolderFlags(
    add(
      'add [target]',
      'keep a folder shared, or an agent or a worker running',
      `  ampmesh add ~/handbook --open
  ampmesh add ~/payroll --with finance
  ampmesh add legal.yaml --with legal --daily 50
  ampmesh add /var/log/nginx
  ampmesh add ./shop --dry-run            look at what would be shared
  ampmesh add app.log                     one log with its rotations, or any other file
  ampmesh add postgres://reader@db/shop --tables orders
  ampmesh add --source "kubectl get pods -o wide"
  ampmesh add agents.ts
  ampmesh add ollama
  ampmesh add openai                      or anthropic, or gemini
  ampmesh add --serve "vllm serve Qwen/Qwen3-8B --port {port}"
  ampmesh add --mcp "npx @acme/tickets-mcp" --with support
  ampmesh add queue serve shout -- tr a-z A-Z
  ampmesh add land --test "npm test"
  ampmesh add agent run --can "Counts the words of a text" --read-only -- ./count.sh`,
    ).option('--name <name>', "name of the part (default: the folder's or the agent's name)"),
  )
    .option(...envFlag, [])
    .option('--json', 'print JSON')
    .action(async (target, flags) => (await import('../service/add.ts')).add(target, flags));
  addPart.option(
    '--force',
    'accept names of people and groups that the mesh does not know yet, an exclusion that matches no file yet, a folder that resembles a missing private one, and a model whose size differs from that of its pool',
  );
  addPart.option(
    '--daily <count>',
    'how many requests each person may make to the part in a UTC day (see docs/access.md)',
  );
  addPart.option(
    '--tables <names>',
    'the tables of a SQLite or PostgreSQL database to share, separated by commas, or all',
  );
  addPart.option(
    '--mask <columns>',
    'also mask these columns of its tables. Give names or table.column, separated by commas, or none',
  );
  addPart.option(
    '--dry-run',
    'share nothing, and show the files, tables, masked samples and findings in history',
  );
  addPart.option('--yes', 'in a terminal, do not ask who may read a database or git history');
  addPart.option('--mcp <server>', 'share the tools of this MCP server: its command or URL');
  addPart.option(
    '--source <command>',
    'let questions search the output of this read-only command, or with --mcp of this tool. It may use {since}, {until} and NAME={id} (see docs/sources.md)',
  );
  addToolFlags(addModelFlags(addServerFlags(addServeFlags(addPart))));
  groupFlags(addPart, {
    'What to share': 'name dry-run include exclude tables mask unmask files',
    'Who may use it': 'with open readers hosted daily keep-log',
    'How files are read':
      'encoding zone time-format log-format accept convert summary embeddings embeddings-model',
    'Commands, tools and models': 'source mcp serve gpus env key only',
  });
  for (const [name, what] of Object.entries({ queue: 'queue serve', land: 'land', agent: 'agent run' })) {
    addPart
      .command(`${name} [words...]`)
      .summary(`keep "ampmesh ${what} …" running in the current folder`)
      .allowUnknownOption()
      .action(async () => (await import('../service/add.ts')).addCommand(name, addPart.opts()));
  }
  add(
    'remove <name>',
    "stop a part and take it off this machine's service. A folder's index is deleted, and its files are not touched",
    '  ampmesh remove Documents',
  ).action(async (name) => (await import('../service/add.ts')).remove(name));
  add(
    'logs [name]',
    'print the log of the service, of one part, or of a deployment on all its hosts',
    '  ampmesh logs -f\n  ampmesh logs Documents',
  )
    .option('-f, --follow', 'keep printing new lines')
    .option(
      '-n, --lines <count>',
      'number of earlier lines. Without it, 100 are shown, and the routine ones of a busy node give way to the others',
    )
    .action(async (name, flags) => (await import('../service/logs.ts')).showLogs(name, flags));
  add(
    'service [home]',
    'run the service in the foreground. The service manager starts this command',
    '  ampmesh service',
  ).action(async (home: string | undefined) => {
    if (home !== undefined) process.env.AMPMESH_HOME = home;
    // Exit with success, so that the service manager does not start this command again.
    if (existsSync(hostFolder()) && !hasService()) {
      return note('The service in this home folder belongs to another machine.');
    }
    await (await import('../../server/service/run-service.ts')).runService();
  });
}
