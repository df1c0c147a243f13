/** `ampmesh init`: a configuration, an identity, a swarm key and a join link. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { stringify } from 'yaml';
import { createAgentKey } from '../../client/connection/index.ts';
import { openNodeKey } from '../../node/local/node-key.ts';
import { AmpError } from '../../protocol/errors.ts';
import { writeJoinLink } from '../../server/join-link.ts';
import { command, json, print } from '../terminal/screen.ts';

interface InitFlags {
  readonly mesh: string;
  readonly name: string;
  readonly dir: string;
  readonly open?: boolean;
  readonly address?: string;
  readonly port: string;
  readonly json?: boolean;
}

export function addInitCommand(program: Command): void {
  program
    .command('init')
    .summary('create a mesh: write a configuration file, a node key and a join link')
    .addHelpText(
      'before',
      `Examples:
  ampmesh init --mesh lab                        a mesh on loopback
  ampmesh init --mesh lab --address 10.0.0.5     a mesh that holders of the join link can connect to
  ampmesh node --config ampmesh.yaml             then run it
`,
    )
    .option('--mesh <name>', 'name of the mesh', 'default')
    .option('--name <name>', 'display name of this node', 'node')
    .option('--dir <folder>', 'folder for the configuration and the data', '.')
    .option(
      '--open',
      'create no swarm key, so that every node that reaches this one can join as a trusted machine',
    )
    .addOption(
      new Option('--closed', 'has no effect, because it is the default').hideHelp().conflicts('open'),
    )
    .option(
      '--address <ip>',
      'addresses or host names of this machine, separated by commas (default: loopback)',
    )
    .option('--port <number>', 'port for connections from other nodes', '4001')
    .option('--json', 'print JSON')
    .action(runInit);
}

async function runInit(flags: InitFlags): Promise<void> {
  const { toPeerId } = await import('../../node/adapters/node-id.ts');
  const port = Number(flags.port);
  if (!Number.isSafeInteger(port) || port < 1 || port > 65_535) {
    throw new AmpError('AMP-1502', `--port must be from 1 to 65535, not "${flags.port}".`);
  }
  const folder = resolve(flags.dir);
  const file = join(folder, 'ampmesh.yaml');
  if (existsSync(file)) {
    throw new AmpError('AMP-1502', `${file} already exists. Remove it, or choose another --dir.`, { file });
  }
  const announce = (flags.address ?? '127.0.0.1').split(',').map((host) => toMultiaddr(host.trim(), port));
  const data = join(folder, '.ampmesh', flags.name);
  const did = openNodeKey(data);
  const recoveryKey = await createAgentKey();
  const operators = [did, recoveryKey.did];
  const swarmKey = flags.open === true ? undefined : randomBytes(32).toString('hex');
  const config = {
    name: flags.name,
    mesh: flags.mesh,
    data,
    ...(flags.address === undefined ? { listen: announce } : { listen: listenFor(announce, port), announce }),
    ...(swarmKey === undefined ? { open: true } : { swarmKey }),
    operators,
  };
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(
    file,
    `# Settings of one ampmesh node; "ampmesh config show --origin" lists them all.\n${stringify(config)}`,
    { mode: 0o600 },
  );
  // The key of an earlier mesh is never overwritten.
  const isTaken = existsSync(join(folder, 'ampmesh-recovery.key'));
  const recoveryFile = join(folder, `ampmesh-recovery${isTaken ? `-${recoveryKey.did.slice(-8)}` : ''}.key`);
  writeFileSync(recoveryFile, `${await recoveryKey.export()}\n`, { mode: 0o600, flush: true });
  const bootstrap = announce.map((address) => `${address}/p2p/${toPeerId(did)}`);
  const link = writeJoinLink({
    mesh: flags.mesh,
    bootstrap,
    operators,
    ...(swarmKey === undefined ? {} : { swarmKey }),
  });
  if (flags.json === true) {
    return print(json({ config: file, did, address: bootstrap[0], link, recoveryKey: recoveryFile }));
  }
  const others = Object.values(networkInterfaces())
    .flat()
    .flatMap((networkInterface) =>
      networkInterface?.internal === false && networkInterface.family === 'IPv4' ? [networkInterface] : [],
    );
  print(
    `Wrote ${file}${swarmKey === undefined ? '' : ' (it holds the swarm key: keep it private)'}.`,
    `This node is ${did}.`,
    swarmKey === undefined
      ? 'Any node that can reach this one can join.'
      : 'Only holders of the join link can connect. To require an invitation as well (invite-only), run "ampmesh mesh close".',
    `Move ${recoveryFile} to a safe place off this machine. If this node is lost, that key can make any other node an operator.`,
    '',
    'Keep it running, also after a reboot:',
    command('ampmesh', 'up', '--config', file),
    'Or run it in this terminal:',
    command('ampmesh', 'node', '--config', file),
    'Other machines join with',
    command('ampmesh', 'node', '--join', link),
    'To keep the link out of command lines, write it to a file while this node runs, and pass that file to --join:',
    `${command('ampmesh', 'link')} > mesh.link`,
    ...(flags.address === undefined && others.length > 0
      ? [
          '',
          `Loopback only: give --address ${others[0]?.address} so that other machines can reach this node.`,
        ]
      : []),
  );
}

/** Loopback listens on loopback alone. Any other address may be a router's, so its whole family is listened on. */
export function listenFor(announce: readonly string[], port: number): readonly string[] {
  const everywhere = (address: string) =>
    `${address.startsWith('/ip6/') ? '/ip6/::' : '/ip4/0.0.0.0'}/tcp/${port}`;
  const all = announce.map((address) => address.replace(/^\/dns\/localhost\//i, '/ip4/127.0.0.1/'));
  const open = all.filter((address) => !/^\/(ip4\/127\.|ip6\/[0:]+:0*1\/)/.test(address)).map(everywhere);
  return [...new Set([...open, ...all.filter((address) => !open.includes(everywhere(address)))])];
}

export function toMultiaddr(host: string, port: number): string {
  if (isIP(host) !== 0) return `/ip${isIP(host)}/${host}/tcp/${port}`;
  if (/^[a-z\d.-]+$/i.test(host) && /[a-z]/i.test(host)) return `/dns/${host}/tcp/${port}`;
  throw new AmpError(
    'AMP-1502',
    `--address must be an IP address or a host name, without a port, not "${host}".`,
  );
}
