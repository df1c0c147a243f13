/** The bubblewrap sandbox: which files and which network a command gets. */

import { existsSync, lstatSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { findNodeProgram } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { networkChoices } from '../../host/network-choices.ts';
import { createTaskFolder } from '../../host/watchdog.ts';
import { findToolchains } from './find-toolchains.ts';
import { tryBubblewrap } from './try-bubblewrap.ts';

export interface SandboxSettings {
  /** `false` is the owner's consent to run commands with the permissions of the user account. @default true */
  readonly sandbox?: boolean | undefined;
  /** @default 'none' */
  readonly network?: (typeof networkChoices)[number] | undefined;
  /** Further files and folders that commands may read, such as a toolchain in the home folder. */
  readonly read?: readonly string[] | undefined;
  /** Folders that commands may read inside their own: the real path by the relative one. */
  readonly mounts?: Readonly<Record<string, string>> | undefined;
  /** The names of environment variables that commands get, such as `HTTPS_PROXY`. */
  readonly env?: readonly string[] | undefined;
  /** For all processes of one command together. @default 4,096 */
  readonly memoryMiB?: number | undefined;
}

export interface Sandbox {
  readonly network: (typeof networkChoices)[number];
  readonly memoryMiB: number;
  /** The relative paths of the mounted folders. */
  readonly mounts: readonly string[];
  /** The programs outside the system's folders that commands can use. */
  readonly toolchains: readonly string[];
  /**
   * The whole environment of bubblewrap. It must get no other variables, because a command can read the environment
   * of process 1.
   */
  readonly env: NodeJS.ProcessEnv;
  /** The program and arguments that run `command` in `cwd`. `temporary` is an empty folder, which becomes /tmp. */
  wrap(
    command: string,
    place: { cwd: string; temporary: string; isSetup: boolean; devices?: readonly string[] | undefined },
  ): string[];
}

/** Where a command sees its folder. */
export const workspacePath = '/workspace';
const nodeFolder = '/run/node';
/** Programs and libraries. The rest of /etc can hold credentials. */
const systemPaths = [
  ...['/usr', '/bin', '/sbin', '/lib', '/lib32', '/lib64', '/nix/store'],
  ...['alternatives', 'ca-certificates', 'fonts', 'group', 'hosts', 'ld.so.cache', 'localtime']
    .concat('nsswitch.conf', 'os-release', 'passwd', 'pki/ca-trust', 'pki/tls/certs', 'protocols')
    .concat('resolv.conf', 'services', 'ssl/certs', 'ssl/openssl.cnf')
    .map((name) => `/etc/${name}`),
];

/**
 * Returns `undefined` if the owner has turned the sandbox off.
 * @throws AmpError AMP-2107 if no sandbox starts on this machine, AMP-1502 for a path that does not exist
 */
export async function openSandbox(settings: SandboxSettings): Promise<Sandbox | undefined> {
  if (settings.sandbox === false) return undefined;
  const { network = 'none', memoryMiB = 4_096, mounts = {} } = settings;
  const readable = (settings.read ?? []).map((path) => resolve(path));
  const missing = readable.find((path) => !existsSync(path));
  if (missing !== undefined) {
    throw new AmpError('AMP-1502', `The sandbox cannot read ${missing}, which does not exist.`);
  }
  const unset = settings.env?.find((name) => process.env[name] === undefined);
  if (unset !== undefined) {
    throw new AmpError('AMP-1502', `The variable ${unset} is not set, so the sandbox cannot pass it on.`);
  }
  const passed = Object.fromEntries(
    ['PATH', ...(settings.env ?? [])].map((name) => [name, process.env[name]]),
  );
  const toolchains = findToolchains(systemPaths);
  const sandbox: Sandbox = {
    toolchains: toolchains.programs,
    mounts: Object.keys(mounts),
    network,
    memoryMiB,
    // Behind a proxy that inspects TLS, package managers must trust the system's certificates.
    env: {
      HOME: '/tmp/home',
      LANG: 'C.UTF-8',
      CI: '1',
      NODE_USE_SYSTEM_CA: '1',
      ...toolchains.env,
      ...passed,
    },
    wrap(command, { cwd, temporary, isSetup, devices = [] }) {
      // This process runs git on the folder later, and git's settings can name commands. So `.git` is read-only, and a
      // folder without one gets an empty one.
      const gitFolder = join(cwd, '.git');
      for (const folder of [gitFolder, join(temporary, 'home'), join(temporary, 'shm')]) {
        mkdirSync(folder, { recursive: true });
      }
      return [
        ...['bwrap', '--unshare-all', '--die-with-parent', '--new-session', '--cap-drop', 'ALL'],
        ...(network === 'all' || (network === 'setup' && isSetup) ? ['--share-net'] : []),
        ...['--proc', '/proc', '--remount-ro', '/proc', '--dev', '/dev', '--bind', temporary, '/tmp'],
        ...devices.flatMap((path) => ['--dev-bind-try', path, path]),
        // GPU drivers find their hardware there.
        ...(devices.length > 0 ? ['--ro-bind-try', '/sys', '/sys'] : []),
        ...['--bind', join(temporary, 'shm'), '/dev/shm', '--remount-ro', '/dev'],
        ...[
          ...systemPaths,
          ...toolchains.paths,
          ...readable,
          ...listAlternates(join(gitFolder, 'objects')),
        ].flatMap((path) => ['--ro-bind-try', path, path]),
        ...mountNode(),
        ...['--bind', cwd, workspacePath, '--ro-bind', gitFolder, `${workspacePath}/.git`],
        ...Object.entries(mounts).flatMap(([name, path]) => ['--ro-bind', path, makeMountPoint(cwd, name)]),
        ...[
          '--remount-ro',
          '/',
          '--chdir',
          workspacePath,
          '--setenv',
          'PATH',
          `${nodeFolder}:${passed.PATH}`,
        ],
        // Units of 1 KiB and of 512 bytes. No file may be larger than the memory limit.
        ...[
          '/bin/sh',
          '-c',
          `ulimit -d ${memoryMiB * 1_024}; ulimit -f ${memoryMiB * 2_048}; exec /bin/sh -c "$0"`,
        ],
        command,
      ];
    },
  };
  await probe(sandbox);
  return sandbox;
}

async function probe(sandbox: Sandbox): Promise<void> {
  const cwd = createTaskFolder();
  const temporary = createTaskFolder();
  try {
    const problem = await tryBubblewrap(
      sandbox.wrap('true', { cwd, temporary, isSetup: false }),
      sandbox.env,
    );
    if (problem === undefined) return;

    const what = `No sandbox starts on this machine (${problem.why}), so nothing was run.`;
    throw new AmpError('AMP-2107', what, {}, problem.cause, problem.advice);
  } finally {
    for (const folder of [cwd, temporary]) await rm(folder, { recursive: true, force: true });
  }
}

/** @throws Error if a link or a file is in the way, since a link could lead out of `cwd` */
function makeMountPoint(cwd: string, name: string): string {
  let path = cwd;
  for (const part of name.split('/')) {
    path = join(path, part);
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined) {
      mkdirSync(path);
    } else if (!stats.isDirectory()) {
      throw new Error(`The data folder ${name} cannot be mounted, because ${part} is no folder.`);
    }
  }
  return `${workspacePath}/${name}`;
}

/** The object stores from which a repository borrows, directly or through another. */
function listAlternates(objects: string, found = new Set<string>()): string[] {
  const file = join(objects, 'info/alternates');
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  for (const path of lines.filter((line) => /^[^#]/.test(line)).map((line) => resolve(objects, line))) {
    if (!found.has(path)) listAlternates(path, found.add(path));
  }
  return [...found];
}

/** Node.js is often installed in the home folder, so only its program and npm are mounted. */
function mountNode(): string[] {
  const program = realpathSync(findNodeProgram());
  const npm = join(dirname(program), '../lib/node_modules/npm');
  const links = ['npm', 'npx'].flatMap((name) => [
    '--symlink',
    `/run/npm/bin/${name}-cli.js`,
    `${nodeFolder}/${name}`,
  ]);
  return [
    ...['--ro-bind', program, `${nodeFolder}/node`],
    ...(existsSync(npm) ? ['--ro-bind', npm, '/run/npm', ...links] : []),
  ];
}
