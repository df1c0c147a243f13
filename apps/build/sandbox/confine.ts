/**
 * Hides a few files and folders from a program and its children. Unlike the sandbox, it leaves everything else as it is:
 * the user's files, the network, the devices and the process ids.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { tryBubblewrap } from './try-bubblewrap.ts';

export interface Confinement {
  readonly hidden: readonly string[];
  /** Folders that stay usable, although a hidden one holds them. */
  readonly kept: readonly string[];
}

/** From a user namespace of its own, a process cannot read the variables or the files of others through /proc. */
const bubblewrap = [
  'bwrap',
  '--dev-bind',
  '/',
  '/',
  '--unshare-user',
  '--cap-drop',
  'ALL',
  '--die-with-parent',
];
/** A scheduler signals bubblewrap too, whose end would kill the program before it has finished its work. */
const ignoreTermination = ['/bin/sh', '-c', 'trap "" TERM; exec "$@"', 'sh'];

const isInside = (path: string, folder: string) => path.startsWith(`${folder}${sep}`);
const findOutermost = (paths: readonly string[]) =>
  [...new Set(paths)].filter((path) => !paths.some((other) => isInside(path, other)));

/** Returns why this machine cannot confine a program. */
export async function findConfinementProblem(): Promise<string | undefined> {
  if (process.platform !== 'linux') return 'bubblewrap runs only on Linux';

  const script = `cat /proc/${process.pid}/environ >/dev/null 2>&1 || exit 0; echo "/proc stays readable" >&2; exit 1`;
  const problem = await tryBubblewrap([...bubblewrap, '/bin/sh', '-c', script], { PATH: process.env.PATH });
  return problem && [problem.why, problem.advice ?? []].flat().join('. ');
}

/** Returns the command that runs `command` in `cwd`. Its program must handle SIGTERM itself, or restore the default. */
export function confine(command: readonly string[], cwd: string, { hidden, kept }: Confinement): string[] {
  const named = hidden.map((path) => resolve(path)).filter(existsSync);
  const { folders = [], files = [] } = Object.groupBy(
    findOutermost(named.map((path) => realpathSync(path))),
    (path) => (statSync(path).isDirectory() ? 'folders' : 'files'),
  );

  /** A hidden folder may hold a link on the way to a kept one, which then appears at both places. */
  function listPlaces(path: string): string[] {
    const outer = findOutermost(named).find((folder) => isInside(path, folder));
    const byName = outer === undefined ? [] : [join(realpathSync(outer), relative(outer, path))];
    const places = new Set([...byName, realpathSync(path)]);
    return [...places].filter((place) => folders.some((folder) => isInside(place, folder)));
  }

  return [
    ...ignoreTermination,
    ...bubblewrap,
    ...folders.flatMap((folder) => ['--tmpfs', folder]),
    ...files.flatMap((file) => ['--ro-bind', '/dev/null', file]),
    ...kept
      .map((path) => resolve(path))
      .filter(existsSync)
      .flatMap((path) => listPlaces(path).flatMap((place) => ['--bind', realpathSync(path), place])),
    // The folders become read-only, because anything that a program wrote there would be lost.
    ...folders.flatMap((folder) => ['--remount-ro', folder]),
    ...['--chdir', resolve(cwd), '--', ...command],
  ];
}
