import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { ServiceMachine } from '../../harness/service-machine.ts';

/** All that a machine's service has stored, with bundles unpacked. */
export function readDisk({ home }: ServiceMachine, pattern = '**/*'): string {
  return globSync(pattern, { cwd: join(home, '.ampmesh'), withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readUnpacked(join(parentPath, name)))
    .join();
}

function readUnpacked(path: string): string {
  try {
    const bytes = readFileSync(path);
    return (bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes).toString('latin1');
  } catch (error) {
    // The running service replaces its files.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}
