/** The flags with which the owner of a machine says what the code of agents may do there. */
import { type Command, Option } from 'commander';
import { networkChoices, type SandboxSettings } from '../../apps/build/sandbox/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readWhole } from '../jobs/as-person.ts';

export interface SandboxFlags extends Pick<SandboxSettings, 'sandbox' | 'network' | 'read'> {
  readonly passEnv?: readonly string[];
  readonly memory?: string;
}

export function addSandboxFlags(command: Command): Command {
  return command
    .option('--sandbox', 'run all commands in a sandbox (bubblewrap), and refuse to start without one')
    .option(
      '--no-sandbox',
      'run the code of agents without a sandbox, with the permissions of your user account',
    )
    .addOption(
      new Option(
        '--network <commands>',
        'which commands in the sandbox may use the network (default: none)',
      ).choices(networkChoices),
    )
    .option(
      '--read <path>',
      'a further file or folder that commands in the sandbox may read. You can repeat this flag',
      (path: string, paths: string[] = []) => [...paths, path],
    )
    .option(
      '--pass-env <name>',
      'an environment variable that commands in the sandbox get, such as HTTPS_PROXY. You can repeat this flag',
      (name: string, names: string[] = []) => [...names, name],
    )
    .option('--memory <MiB>', 'memory limit for each command in the sandbox (default: 4096)');
}

/** Flags override `settings`, which come from an agent file. @throws AmpError AMP-1502 */
export function readSandboxFlags(flags: SandboxFlags, settings: SandboxSettings = {}): SandboxSettings {
  const memoryMiB = readWhole('--memory', flags.memory) ?? settings.memoryMiB;
  if (memoryMiB !== undefined && memoryMiB < 64) {
    throw new AmpError('AMP-1502', '--memory must be at least 64.');
  }
  return {
    sandbox: flags.sandbox ?? settings.sandbox,
    network: flags.network ?? settings.network,
    read: [...(settings.read ?? []), ...(flags.read ?? [])],
    env: [...(settings.env ?? []), ...(flags.passEnv ?? [])],
    memoryMiB,
  };
}
