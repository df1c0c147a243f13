/** Addresses of local sockets that only this user can open: Unix sockets, or named pipes on Windows. */
import { createHash } from 'node:crypto';
import { lstatSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { AmpError } from '../../protocol/errors.ts';

/** The maximum length of a socket path. macOS allows 104 bytes. */
const pathBytesMax = 100;

/**
 * Returns the path of the socket `name` in the folder `group` of `home`, and creates that folder.
 * @throws AmpError AMP-1524 if the folder belongs to another user
 */
export function prepareSocket(home: string, group: string, name: string): string {
  const unique = `ampmesh-${group}-${createHash('sha256').update(resolve(home)).digest('hex').slice(0, 16)}`;
  if (process.platform === 'win32') return `\\\\.\\pipe\\${unique}-${name}`;
  const file = `${name}.sock`;
  const isShort = Buffer.byteLength(resolve(home, group, file)) <= pathBytesMax;
  const folder = isShort ? resolve(home, group) : join(tmpdir(), unique);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (lstatSync(folder).uid !== process.getuid?.()) {
    throw new AmpError(
      'AMP-1502',
      `${folder} belongs to another user: set AMPMESH_HOME to a folder of your own.`,
    );
  }
  return join(folder, file);
}
