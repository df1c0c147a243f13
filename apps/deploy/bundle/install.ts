/** Installs the dependencies of an unpacked bundle from its lock files, into its own folder. */

import { existsSync, globSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { findNodeProgram } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { startMemberProcess } from '../../host/member-process.ts';
import { isResourceVariable } from '../../host/resource-variable.ts';
import { installerVariable } from './installer-variable.ts';
import { type Layout, readLayout } from './layout.ts';
import { ecosystems, findLock, type Lock } from './locks/managers.ts';
import { packageJson, readFrom, readManifest } from './locks/manifests.ts';

/** Returns the command that runs `command` in `cwd` without access to the host's secrets. */
export type Confine = (command: readonly string[], cwd: string) => readonly string[];

interface Step {
  readonly command: readonly string[];
  /** Runs if the command fails. */
  readonly fallback?: readonly string[] | undefined;
}

const isWindows = process.platform === 'win32';
const ownPython = join('.venv', isWindows ? 'Scripts' : 'bin', 'python');
const pipInstall = [
  ownPython,
  '-m',
  'pip',
  'install',
  '--quiet',
  '--disable-pip-version-check',
  '--no-input',
];
const installScripts = ['preinstall', 'install', 'postinstall', 'prepare'];
/** A bundle has no repository for git hooks, and its agents look for `.venv` in its folder. */
const installVariables = {
  HUSKY: '0',
  POETRY_VIRTUALENVS_CREATE: 'true',
  POETRY_VIRTUALENVS_IN_PROJECT: 'true',
};

const installMs = 20 * 60_000;
const outputCharsMax = 300;

/** The variables that deployed code gets from its host. */
export function readHostVariables(): NodeJS.ProcessEnv {
  const variables = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => installerVariable.test(name) || isResourceVariable(name)),
  );
  // npm is beside Node.js, which a service may run by its full path.
  return { ...variables, PATH: [process.env.PATH ?? [], dirname(findNodeProgram())].flat().join(delimiter) };
}

function listSteps(bundle: string, { name, folder }: Lock, layout: Layout): readonly Step[] {
  const { member, uvPackages = [] } = folder === '.' ? layout : {};

  switch (name) {
    case 'package-lock.json':
    case 'pnpm-lock.yaml': {
      const isNpm = name === 'package-lock.json';
      const install = isNpm
        ? ['npm', 'ci', '--no-audit', '--no-fund']
        : ['pnpm', 'install', '--frozen-lockfile'];
      if (member !== undefined) install.push(isNpm ? `--workspace=${member}` : `--filter={./${member}}...`);

      // A script such as `"prepare": "husky"` needs the development dependencies.
      const hasScript = [folder, member ?? folder].some((directory) =>
        hasInstallScript(join(bundle, directory)),
      );
      const command = install.toSpliced(2, 0, isNpm ? '--omit=dev' : '--prod');
      const allFlags = isNpm
        ? ['--include=dev', '--include-workspace-root']
        : ['--config.confirm-modules-purge=false'];
      return [{ command, fallback: hasScript ? [...install, ...allFlags] : undefined }];
    }
    case 'uv.lock': {
      // Older releases of uv take only one --package.
      const packages =
        uvPackages.length > 1 ? ['--all-packages'] : uvPackages.map((uvPackage) => `--package=${uvPackage}`);
      return [{ command: ['uv', 'sync', '--frozen', '--no-dev', ...packages] }];
    }
    case 'poetry.lock': {
      // Many applications are no package that Poetry could install.
      const command = ['poetry', 'install', '--only', 'main', '--no-interaction'];
      return [{ command, fallback: [...command, '--no-root'] }];
    }
    default:
      return [
        { command: [isWindows ? 'python' : 'python3', '-m', 'venv', '.venv'] },
        { command: [...pipInstall, '-r', name] },
      ];
  }
}

/** A host supplies its own Python client, so a project need not list that, or the one library that it needs. */
function findClientStep(bundle: string, { name, folder }: Lock): Step | undefined {
  const cwd = join(bundle, folder);
  if (globSync('.venv/{lib/*,Lib}/site-packages/websockets', { cwd }).length > 0) return undefined;

  const install = name === 'uv.lock' ? ['uv', 'pip', 'install', '--python', '.venv'] : pipInstall;
  return { command: [...install, 'websockets>=10.4'] };
}

function hasInstallScript(folder: string): boolean {
  const { scripts } = readManifest(readFrom(folder), 'package.json', packageJson);
  return installScripts.some((name) => name in scripts);
}

function isOnPath(program: string, cwd: string, { PATH = '' }: NodeJS.ProcessEnv): boolean {
  return [cwd, ...PATH.split(delimiter)].some((folder) => existsSync(join(folder, program)));
}

/** The installers get no secret of the deployment. @throws AmpError AMP-2802 */
export async function installDependencies(
  folder: string,
  stop: AbortSignal,
  log: (line: string) => void,
  confine?: Confine,
): Promise<void> {
  const late = AbortSignal.timeout(installMs);
  const signal = AbortSignal.any([stop, late]);
  const layout = readLayout(folder);

  async function run(lock: Lock, { command, fallback }: Step): Promise<void> {
    log(command.join(' '));
    const cwd = join(folder, lock.folder);
    const baseEnv = readHostVariables();
    const lacking = `This host lacks ${command[0]}, which ${lock.name} needs. Install it on the PATH of the service.`;
    // Check for the command first, because bubblewrap would report its absence like any other failure.
    if (confine !== undefined && !isOnPath(command[0]!, cwd, baseEnv)) {
      throw new AmpError('AMP-2802', lacking);
    }

    const running = startMemberProcess(confine?.(command, cwd) ?? command, {
      cwd,
      signal,
      baseEnv,
      env: installVariables,
    });
    running.stdin.end();

    let lastOutput = '';
    for (const output of [running.stdout, running.stderr]) {
      output.on('data', (text) => {
        lastOutput = (lastOutput + text).slice(-outputCharsMax);
        String(text).split('\n').filter(Boolean).forEach(log);
      });
    }

    const failure = await running.failure;
    if (failure === undefined && !late.aborted) return;
    if (running.startCode() === 'ENOENT') throw new AmpError('AMP-2802', lacking);
    if (fallback !== undefined && !signal.aborted) return run(lock, { command: fallback });

    // pnpm reports its errors on stdout.
    const cause = running.hasComplained() ? failure : `${failure}: ${lastOutput.trim()}`;
    const why = late.aborted ? `it took more than ${installMs / 60_000} minutes` : cause;
    throw new AmpError('AMP-2802', `"${command.slice(0, 4).join(' ')}" failed: ${why}`);
  }

  for (const lock of ecosystems.flatMap(
    (ecosystem) => findLock(readFrom(folder), ecosystem, layout.member) ?? [],
  )) {
    for (const step of listSteps(folder, lock, layout)) await run(lock, step);
  }

  const python = layout.needsClient ? findLock(readFrom(folder), 'python', layout.member) : undefined;
  const clientStep = python && findClientStep(folder, python);
  if (python !== undefined && clientStep !== undefined) await run(python, clientStep);
}
