/** Runs a setup or test command. */
import { runShell, type ShellInit, type ShellResult } from '../sandbox/index.ts';

export interface CheckFailure extends Omit<ShellResult, 'failure'> {
  readonly reason: string;
}

/** Returns `undefined` if the command succeeds. @throws the reason of `signal` */
export async function runCheck(command: string, init: ShellInit): Promise<CheckFailure | undefined> {
  const { failure, ...rest } = await runShell(command, init);
  if (failure === undefined) return undefined;
  const isOffline = init.isSetup === true && init.sandbox?.network === 'none';
  const advice = isOffline ? ' (it has no network unless you allow "network" for setup commands)' : '';
  return { reason: `"${command}" ${failure}${advice}`, ...rest };
}
