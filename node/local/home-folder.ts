/** The folder in which ampmesh keeps this user's data. */
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';

/**
 * Returns a path inside `$AMPMESH_HOME`, which defaults to `~/.ampmesh`. Where machines share that folder, each has its
 * own inside it: see {@link hostFolder}.
 */
export function homeFolder(...inside: readonly string[]): string {
  return join(existsSync(hostFolder()) ? hostFolder() : sharedFolder(), ...inside);
}

/** The home folder of this machine alone. The folder is used if it exists, and may be a link to a local disk. */
export function hostFolder(): string {
  const named = join(sharedFolder(), 'hosts', machineName());
  if (!existsSync(named) || !lstatSync(named).isSymbolicLink()) return named;

  // A renamed machine has a link to its first name, from which the names of its unit and sockets derive.
  const target = readlinkSync(named);
  return target === basename(target) ? join(dirname(named), target) : named;
}

export function machineName(): string {
  return hostname().split('.')[0]!;
}

/** The folder that several machines may share. */
export function sharedFolder(): string {
  return process.env.AMPMESH_HOME ?? join(homedir(), '.ampmesh');
}
