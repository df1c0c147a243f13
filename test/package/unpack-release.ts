/** The source of an earlier release, which runs with this tree's dependencies. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

const commits = { '0.3.0': '95d2d7fd', '0.4.0': '9bf99ce7', '0.5.0': '8bbe645e' } as const;

/** Returns the path of the release's command. */
export function unpackRelease(release: keyof typeof commits, folder: string): string {
  mkdirSync(folder);
  execFileSync('sh', ['-ec', 'git archive "$1" | tar x -C "$0"', folder, commits[release]]);
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  return join(folder, 'cli/ampmesh.js');
}
