/** The `ampmesh` command of this installation, for starting it as another process. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const commandFile = fileURLToPath(new URL('../../cli/ampmesh.js', import.meta.url));

/** The Node.js flags from the command's shebang line, so that a spawned node runs as it does for users. */
export function commandFlags(): readonly string[] {
  const [first = ''] = readFileSync(commandFile, 'utf8').split(/\r?\n/, 1);
  return first.split(' ').filter((word) => word.startsWith('--'));
}

/** The arguments of Node.js that run `ampmesh` with these words. */
export function commandArguments(...words: readonly string[]): string[] {
  return [...commandFlags(), commandFile, ...words];
}
