/** Installs the dependencies of an unpacked bundle from its lock files, into its own folder. */
import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { findNodeProgram } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { startMemberProcess } from '../../host/member-process.ts';

/** The first that exists applies. */
export const requirementsFiles = ['requirements.lock', 'requirements.txt'];

const installMs = 20 * 60_000;
/** What programs need to run and to reach a registry. The service's other variables are the secrets of other parts. */
const passedOn =
  /^(PATH|HOME|USER|LANG|LC_\w+|TZ|TMPDIR|TE?MP|USERPROFILE|SYSTEMROOT|COMSPEC|PATHEXT|(LOCAL)?APPDATA|LD_LIBRARY_PATH|CUDA_\w+|\w+_PROXY|NODE_(EXTRA_CA_CERTS|COMPILE_CACHE)|SSL_CERT_\w+|NPM_CONFIG_\w+|PIP_\w+|UV_\w+|AMPMESH_(EMBEDDER(_MODELS_FOLDER)?|MODEL_URLS))$/i;

/** The variables that deployed code gets from its host. */
export function readHostVariables(): NodeJS.ProcessEnv {
  const variables = Object.fromEntries(Object.entries(process.env).filter(([name]) => passedOn.test(name)));
  // npm is beside Node.js, which a service may run by its full path.
  return { ...variables, PATH: [process.env.PATH ?? [], dirname(findNodeProgram())].flat().join(delimiter) };
}

function listSteps(folder: string): string[][] {
  const has = (name: string) => existsSync(join(folder, name));
  const npm = has('package-lock.json') ? [['npm', 'ci', '--omit=dev', '--no-audit', '--no-fund']] : [];
  if (has('uv.lock')) return [...npm, ['uv', 'sync', '--frozen', '--no-dev']];
  const lock = requirementsFiles.find(has);
  if (lock === undefined) return npm;
  const python = join('.venv', process.platform === 'win32' ? 'Scripts' : 'bin', 'python');
  const pip = [
    python,
    '-m',
    'pip',
    'install',
    '--quiet',
    '--disable-pip-version-check',
    '--no-input',
    '-r',
    lock,
  ];
  return [...npm, [process.platform === 'win32' ? 'python' : 'python3', '-m', 'venv', '.venv'], pip];
}

/** The installers get no secret of the deployment. @throws AmpError AMP-2802 */
export async function installDependencies(
  folder: string,
  stop: AbortSignal,
  log: (line: string) => void,
): Promise<void> {
  const late = AbortSignal.timeout(installMs);
  for (const step of listSteps(folder)) {
    log(step.join(' '));
    const running = startMemberProcess(step, {
      cwd: folder,
      signal: AbortSignal.any([stop, late]),
      baseEnv: readHostVariables(),
      // There, npm is a batch file. The words are fixed.
      shell: process.platform === 'win32',
    });
    running.stdin.end();
    for (const output of [running.stdout, running.stderr])
      output.on('data', (text) => String(text).split('\n').filter(Boolean).forEach(log));
    const failure = await running.failure;
    const why = late.aborted ? `it took more than ${installMs / 60_000} minutes` : failure;
    if (why !== undefined) throw new AmpError('AMP-2802', `"${step.slice(0, 4).join(' ')}" failed: ${why}`);
  }
}
