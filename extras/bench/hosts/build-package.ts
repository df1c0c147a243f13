/** A release as users run it. The source of a clone takes more memory and time. */
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { buildIfClone } from '../../../cli/cluster/install/pack-release.ts';

/** Returns the path of its command. A clone is built into `folder`. */
export async function buildPackage(root: string, folder: string): Promise<string> {
  const built = await buildIfClone(root, folder);
  if (built === folder)
    for (const entry of ['node_modules', 'deploy']) symlinkSync(join(root, entry), join(folder, entry));
  return join(built, 'cli/ampmesh.js');
}
