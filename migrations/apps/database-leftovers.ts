/** Finds the `-wal` and `-shm` files that release 0.7.0 has left beside other users' SQLite databases. */
import { existsSync, lstatSync } from 'node:fs';
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { listPaths, readRegistry } from '../../apps/masking/registry.ts';

const listedFilesMax = 50_000;

const stat = (path: string) => lstatSync(path, { throwIfNoEntry: false });

/** Only reports the leftovers. A write-ahead log may hold committed rows, so nothing is deleted. */
export function findDatabaseLeftovers(folders: readonly string[] = readRegistry().flatMap(listPaths)) {
  const paths = folders.flatMap((folder) => listFolder(folder, listedFilesMax).files.map(({ path }) => path));
  // A `.gitignore` file often hides a database's `-wal` and `-shm` files, but not the database itself.
  const databases = new Set(paths.filter((path) => existsSync(`${path}-wal`) || existsSync(`${path}-shm`)));

  return [...databases].flatMap((database) => {
    const owner = stat(database)?.uid;
    const user = process.getuid?.();
    const left = [`${database}-wal`, `${database}-shm`].filter((path) => stat(path)?.uid === user);
    if (owner === undefined || user === undefined || owner === user || left.length === 0) return [];

    const words = left.map((path) => `'${path.replaceAll("'", "'\\''")}'`).join(' ');
    return {
      kind: 'database',
      level: 'note',
      what: `${database} belongs to another user, but its -wal or -shm file belongs to you. Release 0.7.0 left such files when it read a database. Its program may now fail with "attempt to write a readonly database".`,
      todo: `Run "sudo chown -h ${owner} ${words}", and restart that program. Do not delete a -wal file, because it may hold committed rows.`,
    } as const;
  });
}
