/** How every command ends: exit codes that scripts can rely on, and errors on stderr. */

import { describeFullDisk } from '../../node/local/disk-space.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { block, json, note, print } from './screen.ts';

export const exitCodes = {
  ok: 0,
  failure: 1,
  usage: 2,
  unreachable: 3,
  timeout: 4,
  denied: 5,
  needsInput: 6,
  threshold: 99,
  interrupted: 130,
} as const;

/** Returns the exit code for an error. */
export function exitCodeOf(error: unknown): number {
  if (!(error instanceof AmpError)) return exitCodes.failure;
  if (isErrorNamed(error, 'no-node')) return exitCodes.unreachable;
  if (isErrorNamed(error, 'timed-out')) return exitCodes.timeout;
  if (isErrorNamed(error, 'denied', 'forbidden-origin', 'no-right')) return exitCodes.denied;
  return error.code.startsWith('AMP-15') || isErrorNamed(error, 'bad-flow')
    ? exitCodes.usage
    : exitCodes.failure;
}

/** Call it after a command has failed. A wrong clock shows as many different errors, such as an unknown agent. */
export async function findClockProblem(): Promise<{ clock: string; advice: string } | undefined> {
  // Many commands never load the client.
  return (await import('../../client/connection/index.ts')).readLatestClockProblem();
}

/** Prints an error: as text on stderr, or as JSON on stdout. */
export function reportError(error: unknown, isJson: boolean, clock?: string): void {
  const message = error instanceof Error ? error.message : String(error);
  if (isJson && error instanceof AmpError) {
    const facts = { clock, ...error.facts };
    print(json({ error: { code: error.code, message, facts } }));
  } else if (isJson) print(json({ error: { message } }));
  // A full disk shows as many different errors, such as a node that is not running.
  const full =
    exitCodeOf(error) === exitCodes.usage ? undefined : describeFullDisk(homeFolder(), homeFolder('node'));
  if (full === undefined) return note(block(`ampmesh: ${message}`));
  const isNodeDown = isErrorNamed(error, 'no-node');
  note(
    block(`ampmesh: ${full.what} ${full.todo}`),
    block(isNodeDown ? `${error.code} ${error.what}` : message),
  );
}
